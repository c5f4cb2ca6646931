"""Reject the rules that would admit strangers, or nobody."""

from __future__ import annotations

from typing import Final

from actors.errors import InvalidInput
from actors.model.notice import Notice
from actors.model.provider import Provider, Rule

# Every account at Google, or every repository on GitHub or GitLab, can have these values.
_SHARED_CLAIMS: Final = {
    *("acr", "amr", "aud", "azp", "email_verified", "iss", "xms_edov"),
    *("base_ref", "head_ref", "ref", "ref_path", "ref_protected", "ref_type", "sha"),
    *("deployment_tier", "environment", "environment_protected", "runner_environment"),
    *("event_name", "pipeline_source", "project_visibility", "repository_visibility", "workflow"),
    *("environment_action", "user_access_level"),
}
# Anybody can get an ID token from these services. Only these claims name its project or its owner.
_PROJECT_CLAIMS: Final = {
    "https://token.actions.githubusercontent.com": (
        *("repository_id", "repository", "repository_owner_id", "repository_owner"),
        *("enterprise_id", "enterprise", "workflow_ref", "sub"),
    ),
    "https://gitlab.com": (
        *("project_id", "project_path", "namespace_id", "namespace_path"),
        *("job_project_id", "job_project_path", "job_namespace_id", "job_namespace_path", "sub"),
    ),
}


def check_rules(provider: Provider) -> None:
    """Raise InvalidInput for the first such rule of a provider."""
    projects = _PROJECT_CLAIMS.get(provider.issuer.removesuffix("/"))
    for rule in provider.rules:
        if projects and not provider.for_people and rule.claims.keys().isdisjoint(projects):
            raise InvalidInput(
                "a rule needs a claim that identifies your repository, or it would admit other "
                f"people's repositories at {provider.issuer}",
                remedy=f"Add one of these claims: {', '.join(projects)}.",
            )
        _check_rule(rule)


def admits_strangers(provider: Provider, rule: Rule) -> bool:
    """Return whether anybody can match a rule. An earlier release may have stored such a rule."""
    is_public = provider.issuer.removesuffix("/") in _PROJECT_CLAIMS
    return is_public and rule.claims.keys() <= _SHARED_CLAIMS


def rule_warnings(provider: Provider) -> list[Notice]:
    """Return a warning if an earlier release has stored a rule that this release would reject."""
    try:
        check_rules(provider)
    except InvalidInput as error:
        return [Notice("unusable_provider", error.message, error.remedy)]
    return []


def _check_rule(rule: Rule) -> None:
    if rule.claims.keys() <= _SHARED_CLAIMS:
        raise InvalidInput(
            "a rule needs a claim that identifies your people or your repository, or it would "
            "admit everybody who has an account at the provider",
            remedy="Add a claim such as groups, email, hd or repository_id.",
        )
    for claim, values in rule.claims.items():
        if not values or any(not value or "*" in value for value in values):
            raise InvalidInput(
                f"the claim {claim[:200]!r} has an empty value or a wildcard",
                remedy="Give an exact value, or a list of exact values.",
            )
