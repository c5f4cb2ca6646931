"""Handlers for /sso/providers: the identity providers of single sign-on, and their rules."""

from __future__ import annotations

import ssl
from typing import Annotated, Final, cast

import msgspec
from msgspec import Meta

from actors.core.security.url_policy import parse_url
from actors.core.spec.quantity import DURATION_PATTERN, duration_text
from actors.core.sso.claims import texts_of
from actors.core.sso.rule_checks import check_rules, rule_warnings
from actors.core.store.view import View
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.ids import NAME_RE
from actors.model.notice import Notice
from actors.model.provider import ClientAuth, Provider, Rule
from actors.model.scopes import in_effect
from jobd.api.access.invites import check_name, ttl_ms_of
from jobd.api.access.permissions import Grants, Scopes, grant_notices, permissions_of
from jobd.api.gateway.sso import missing_extra
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.notice_views import NoticeView, messages_of
from jobd.api.views.page import Page
from jobd.discovery import is_loopback

ROUTES: Final = Routes()


class RuleBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """Gives `scopes`, or the grants in `only`, if each of the `claims` has one of its values."""

    claims: dict[str, str | int | bool | list[str | int]] = {}
    scopes: Scopes = []
    only: Grants = []


class SecretName(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The name of a stored secret."""

    secret: Annotated[str, Meta(pattern=f"^{NAME_RE.pattern}$")]


class ProviderBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """An OpenID Connect provider, with a `client_id` for people or an `audience` for a CI system.

    `ttl` is how long a sign-in lasts, and `ca` is the certificate of a private CA in PEM.
    `request_scopes` are requested besides `openid`, and `client_auth` is how the secret is sent.
    `name_claim` names a person, and `trust_email` accepts an address without `email_verified`.
    """

    issuer: str
    rules: list[RuleBody]
    client_id: str = ""
    client_secret: SecretName | None = None
    audience: str = ""
    ttl: Annotated[str, Meta(extra_json_schema={"pattern": DURATION_PATTERN})] | None = None
    ca: str = ""
    request_scopes: list[Annotated[str, Meta(pattern="^[!-~]+$")]] | None = None
    client_auth: ClientAuth | None = None
    name_claim: str = ""
    trust_email: bool = False


class ProviderView(msgspec.Struct, frozen=True):
    """A stored provider. Its `spec` can be sent again as it is."""

    name: str
    spec: ProviderBody
    warnings: list[str] = []
    notices: list[NoticeView] = []


class ProviderPage(Page[ProviderView], frozen=True):
    """The identity providers."""


@ROUTES.add("GET", "/sso/providers", "admin", "List identity providers", returns=ProviderPage)
async def list_providers(call: Call[ReadQuery, None]) -> Reply:
    """List the identity providers with their rules."""
    entries = call.gateway.view.scan(keys.PROVIDERS)
    items = [
        _view(
            keys.last(key),
            entry.record,
            [NoticeView(*each) for each in rule_warnings(entry.record)],
        )
        for key, entry in entries
    ]
    return Reply(ProviderPage(items, None))


@ROUTES.add(
    "PUT",
    "/sso/providers/{name}",
    "admin",
    "Create or replace an identity provider",
    example={
        "issuer": "https://id.example.org",
        "client_id": "jobd",
        "rules": [{"claims": {"groups": "developers"}, "scopes": ["read", "run"]}],
    },
    returns=ProviderView,
    errors=("conflict", "invalid_spec"),
    body_limit="SSO_BODY_BYTES",
)
async def put_provider(call: Call[ChangeQuery, ProviderBody]) -> Reply:
    """Create or replace an identity provider. Sign-ins that its rules no longer allow end."""
    name, provider = call.path("name"), _provider(call.gateway.view, call.body)
    check_name(name)
    check_rules(provider)
    in_doubt = await call.gateway.sso.put(name, provider)
    grants = sorted({grant for rule in provider.rules for grant in rule.only})
    notices = grant_notices(call.gateway.view, tuple(grants))
    if in_doubt:
        notice = Notice(
            "doubtful_sign_ins",
            "a new rule may give these sign-ins less access, but JobD hasn't stored the claims to "
            f"tell: {', '.join(in_doubt)}",
            "they keep their access until you run `jobctl sso revoke`",
        )
        notices.append(NoticeView(*notice))
    if error := missing_extra():
        notices.append(NoticeView(*Notice("unusable_provider", error.message, error.remedy)))
    return Reply(_view(name, provider, notices))


def _view(name: str, provider: Provider, notices: list[NoticeView]) -> ProviderView:
    return ProviderView(name, _spec(provider), messages_of(notices), notices)


@ROUTES.add("DELETE", "/sso/providers/{name}", "admin", "Delete an identity provider", status=204)
async def delete_provider(call: Call[ChangeQuery, None]) -> Reply:
    """Delete an identity provider, and end all of its sign-ins."""
    await call.gateway.sso.delete(call.path("name"))
    return Reply()


def _check_provider(body: ProviderBody) -> None:
    url = parse_url(body.issuer)
    is_secure = url.scheme == "https" or is_loopback(url.host)
    if not is_secure or "?" in url.text or "/.well-known/" in url.text:
        raise InvalidInput(
            "the issuer must be an https:// URL without a query or /.well-known/",
            remedy="Copy `issuer` from the provider's discovery document.",
        )
    is_for_people, is_for_ci = bool(body.client_id), bool(body.audience)
    if is_for_people == is_for_ci or (is_for_ci and body.client_secret):
        raise InvalidInput(
            "a provider needs either `client_id` or `audience`, and only a client has a secret",
            remedy="Use `client_id` for people, and `audience` for a CI system.",
        )
    if body.request_scopes is not None and not is_for_people:
        raise InvalidInput("`request_scopes` needs a `client_id`", remedy="Remove it for CI.")
    if body.client_auth and not body.client_secret:
        raise InvalidInput("`client_auth` needs a `client_secret`")
    if body.ca:
        _check_ca(body.ca)


def _provider(view: View, body: ProviderBody) -> Provider:
    _check_provider(body)
    is_for_people = bool(body.client_id)
    default_ttl = "12h" if is_for_people else "1h"  # a working day, or one run of a workflow
    return Provider(
        issuer=body.issuer,
        audience=body.client_id or body.audience,
        for_people=is_for_people,
        rules=tuple(_rule(view, rule) for rule in body.rules),
        ttl_ms=ttl_ms_of(body.ttl or default_ttl),
        secret=body.client_secret.secret if body.client_secret else "",
        ca=body.ca,
        request_scopes=None if body.request_scopes is None else tuple(body.request_scopes),
        client_auth=body.client_auth,
        name_claim=body.name_claim,
        trust_email=body.trust_email,
    )


def _rule(view: View, body: RuleBody) -> Rule:
    claims = {claim: texts_of(value) for claim, value in body.claims.items()}
    return Rule(claims, *permissions_of(view, body.scopes, body.only))


def _check_ca(pem: str) -> None:
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=pem)
    except (ssl.SSLError, TypeError, ValueError):
        raise InvalidInput(
            "`ca` is not a certificate", remedy="Give the text of the CA's PEM file, not its path."
        ) from None


def _spec(provider: Provider) -> ProviderBody:
    rules = [
        RuleBody(
            {claim: [*values] for claim, values in rule.claims.items()},
            cast(Scopes, list(in_effect(rule.scopes))),
            list(rule.only),
        )
        for rule in provider.rules
    ]
    return ProviderBody(
        issuer=provider.issuer,
        rules=rules,
        client_id=provider.audience if provider.for_people else "",
        client_secret=SecretName(provider.secret) if provider.secret else None,
        audience="" if provider.for_people else provider.audience,
        ttl=duration_text(provider.ttl_ms),
        ca=provider.ca,
        request_scopes=None if provider.request_scopes is None else list(provider.request_scopes),
        client_auth=provider.client_auth,
        name_claim=provider.name_claim,
        trust_email=provider.trust_email,
    )
