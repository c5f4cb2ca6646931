"""Match the claims of an ID token against a provider's rules. The first matching rule counts."""

from __future__ import annotations

from itertools import takewhile
from typing import Any, Final

from actors.core.sso.claims import is_email_verified, is_same_issuer, texts_of
from actors.core.sso.rule_checks import admits_strangers
from actors.errors import Forbidden
from actors.model.provider import Provider, Rule
from actors.model.scopes import in_effect
from actors.model.token import Identity, Token

_NAME_CHARS: Final = 200


def needs_userinfo(provider: Provider, claims: dict[str, Any]) -> bool:
    """Return whether an ID token lacks the person's name, or a claim that a rule uses."""
    usable = _usable(provider, claims)
    names = [provider.name_claim] if provider.name_claim else ["email", "preferred_username"]
    return not any(_values(usable, name) for name in names) or bool(_missing(provider, usable))


def is_rule_certain(provider: Provider, claims: dict[str, Any]) -> bool:
    """Return whether a rule matches, and no further claim could make an earlier rule match."""
    usable = _usable(provider, claims)
    for rule in provider.rules:
        unmatched = rule.claims.keys() - _matched(rule, usable)
        if not any(_values(usable, claim) for claim in unmatched):
            return not unmatched
    return False


def admit(
    name: str, provider: Provider, claims: dict[str, Any], secret_hash: bytes, now_ms: int
) -> Token:
    """Return the token that the provider `name` gives for these claims. Raises Forbidden."""
    usable = _usable(provider, claims)
    who = f"{name}:{_name_in(provider, claims)}"
    needs_trust = bool(usable.get("email")) and not is_email_verified(claims)
    for rule in provider.rules:
        matched = _matched(rule, usable)
        if len(matched) == len(rule.claims):
            if admits_strangers(provider, rule):
                raise Forbidden(
                    f"the rule for {who} would admit anybody's repository at {provider.issuer}",
                    remedy="Ask an administrator to name your repository in that rule, with "
                    "`jobctl sso put`.",
                )
            identity = Identity(name, provider.issuer, claims["sub"], matched, needs_trust)
            until_ms = now_ms + provider.ttl_ms
            return Token(
                who, secret_hash, rule.scopes, now_ms, until_ms, only=rule.only, identity=identity
            )
    raise _no_rule(who, provider, usable)


def _no_rule(who: str, provider: Provider, claims: dict[str, Any]) -> Forbidden:
    missing = ["verified email" if c == "email" else c for c in _missing(provider, claims)]
    hint = f"; the provider sent no {' or '.join(missing)}" if missing else ""
    remedy = "Ask an administrator to add a rule with `jobctl sso put`."
    if "groups" in missing and _values(claims, "_claim_names.groups"):
        hint += " (the account has too many groups for an ID token)"
        remedy = "Ask an administrator to use roles, or to send only the application's groups."
    return Forbidden(
        f"no rule gives {who} access to this cluster{hint}",
        remedy=f"{remedy} The node's log has the claims that arrived.",
    )


def still_admits(provider: Provider, token: Token, identity: Identity) -> bool:
    """Return whether a sign-in's known claims still get at least the token's permissions."""
    known = _known_claims(provider, token, identity)
    for rule in provider.rules:
        if _matches(rule, known):
            return _covers(rule, token) and is_same_issuer(provider.issuer, identity.issuer)
    return False


def may_demote(before: Provider, after: Provider, token: Token, identity: Identity) -> bool:
    """Return whether a change may give a sign-in less, depending on claims that weren't stored."""
    known = _known_claims(after, token, identity)

    def doubts(provider: Provider) -> list[dict[str, tuple[str, ...]]]:
        earlier = takewhile(lambda rule: not _matches(rule, known), provider.rules)
        return [
            rule.claims for rule in earlier if _may_match(rule, known) and not _covers(rule, token)
        ]

    old = doubts(before)
    return still_admits(after, token, identity) and any(each not in old for each in doubts(after))


def _known_claims(provider: Provider, token: Token, identity: Identity) -> dict[str, str]:
    """Return the claims that once matched, the subject, and an email address from `_name_in`."""
    name = token.name.partition(":")[2]
    is_unchanged = len(name) < _NAME_CHARS and "?" not in name and not name.startswith("~")
    is_email = is_unchanged and "@" in name and name != identity.subject
    known = ({"email": name} if is_email else {}) | {"sub": identity.subject} | identity.matched
    if identity.needs_trust and not provider.trust_email:
        known.pop("email", None)
    return known


def _matches(rule: Rule, known: dict[str, str]) -> bool:
    return all(known.get(claim) in values for claim, values in rule.claims.items())


def _may_match(rule: Rule, known: dict[str, str]) -> bool:
    """Any claim but these two may be a list, which has further values."""
    single = {"email", "sub"}.intersection(known, rule.claims)
    return all(known[claim] in rule.claims[claim] for claim in single)


def _covers(rule: Rule, token: Token) -> bool:
    given = {*in_effect(rule.scopes), *rule.only}
    return "admin" in given or {*in_effect(token.scopes), *token.only} <= given


def _usable(provider: Provider, claims: dict[str, Any]) -> dict[str, Any]:
    """Return the claims without an email address for which nobody vouches."""
    is_verified = is_email_verified(claims)
    counts = provider.trust_email if is_verified is None else is_verified
    return claims if counts else claims | {"email": None}


def _matched(rule: Rule, claims: dict[str, Any]) -> dict[str, str]:
    return {
        claim: min(common)
        for claim, values in rule.claims.items()
        if (common := set(values).intersection(_values(claims, claim)))
    }


def _missing(provider: Provider, claims: dict[str, Any]) -> list[str]:
    wanted = {claim for rule in provider.rules for claim in rule.claims}
    return sorted(claim for claim in wanted if not _values(claims, claim))


def _values(claims: dict[str, Any], path: str) -> tuple[str, ...]:
    """Return the values at a dotted path. The names along the path may contain dots too."""
    if path in claims:
        return texts_of(claims[path])
    for name, inner in claims.items():
        if isinstance(inner, dict) and path.startswith(f"{name}."):
            return _values(inner, path.removeprefix(f"{name}."))
    return ()


def _name_in(provider: Provider, claims: dict[str, Any]) -> str:
    email = _usable(provider, claims).get("email")
    names = (
        *_values(claims, provider.name_claim),
        email,
        claims.get("preferred_username"),
        claims["sub"],
    )
    name = next(each for each in names if each and isinstance(each, str))
    shown = "".join(char if char.isprintable() else "?" for char in name[:_NAME_CHARS])
    is_self_chosen = name not in (email, claims["sub"])
    return f"~{shown}" if is_self_chosen and "@" in name else shown
