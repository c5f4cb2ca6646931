"""Which ID tokens count, and what a provider's rules give for their claims."""

from __future__ import annotations

from msgspec.structs import replace

from actors import limits
from actors.core.sso import claims, rules
from actors.errors import Forbidden, Unauthenticated
from actors.model import keys
from actors.model.provider import Provider, Rule
from tests.unit.tables import Fails, cases, outcome, stored

ISSUER, NOW_S, SKEW_S = "https://id.example.com", 1_800_000_000, limits.SSO_CLOCK_SKEW_S
OPS = Rule({"groups": ("ops",)}, ("read",), ())
TEAM = Provider(ISSUER, "jobd", for_people=True, rules=(OPS,), ttl_ms=1000)
CI = replace(TEAM, audience="ci", for_people=False)
ANN = {"email": "ann@example.com", "email_verified": True}


def refused(words):
    return Fails(Unauthenticated, words)


@cases(
    {
        "a person": (TEAM, {}, None),
        "a workload": (CI, {}, None),
        "no subject": (TEAM, {"sub": ""}, refused("invalid claims")),
        "another issuer": (TEAM, {"iss": f"{ISSUER}/x"}, refused("issuer")),
        "another audience": (TEAM, {"aud": "shop"}, refused("another audience")),
        "two audiences": (CI, {"aud": ["ci", "shop"]}, refused("azp")),
        "two, with JobD as the party": (TEAM, {"aud": ["jobd", "shop"], "azp": "jobd"}, None),
        "another party": (TEAM, {"azp": "shop"}, refused("azp")),
        "a workload is its own party": (CI, {"azp": "runner"}, None),
        "a person's token by its party": (CI, {"azp": "jobd"}, refused("person's sign-in")),
        "a person's token by its nonce": (CI, {"nonce": "n"}, refused("person's sign-in")),
        "another nonce": (TEAM, {"nonce": "other"}, refused("nonce")),
        "expired within the skew": (TEAM, {"exp": NOW_S - SKEW_S + 1}, None),
        "expired": (TEAM, {"exp": NOW_S - SKEW_S}, refused("expired")),
        "early within the skew": (TEAM, {"iat": NOW_S + SKEW_S}, None),
        "issued in the future": (TEAM, {"iat": NOW_S + SKEW_S + 1}, refused("not valid yet")),
        "valid in the future": (TEAM, {"nbf": NOW_S + SKEW_S + 1}, refused("not valid yet")),
    }
)
def test_an_id_token(provider, change, expected):
    view = stored({f"{keys.PROVIDERS}team": TEAM, f"{keys.PROVIDERS}ci": CI})
    nonce = "n" if provider.for_people else ""
    token = {"iss": ISSUER, "sub": "1", "aud": provider.audience, "nonce": nonce}
    token |= {"iat": NOW_S, "exp": NOW_S + 60} | change
    asked = {"issuer": ISSUER, "nonce": nonce, "now_ms": NOW_S * 1000}
    assert outcome(claims.check_claims, view, provider, token, **asked) == expected


@cases(
    {
        "the token has no address": ({}, ANN, ("ann@example.com", True)),
        "only a verification": ({"email_verified": True}, {"email": "b"}, ("b", None)),
        "it has a judged one": ({"email": "b", "email_verified": False}, ANN, ("b", False)),
        "it has an unjudged one": ({"email": "b"}, ANN, ("ann@example.com", True)),
        "userinfo vouches for no other": ({"email": "b"}, {"email_verified": True}, ("b", None)),
    }
)
def test_an_address_and_its_verification_have_one_source(token, userinfo, expected):
    found = claims.with_userinfo({"sub": "1"} | token, {"sub": "1"} | userinfo)
    assert (found["email"], found["email_verified"]) == expected


def test_the_userinfo_of_another_account_is_refused():
    assert outcome(claims.with_userinfo, {"sub": "1"}, {"sub": "2"}) == refused("another account")


def test_the_log_omits_the_sources_of_claims():
    assert claims.claims_for_log({"sub": "1", "_claim_sources": "secret"}) == "'sub': '1'"


def admitted(provider, given):
    return outcome(rules.admit, "p", provider, {"sub": "1", "groups": ["ops"]} | given, b"", 0)


@cases(
    {
        "a verified address": (TEAM, ANN, "p:ann@example.com", False),
        "an unverified one": (
            replace(TEAM, trust_email=True),
            ANN | {"email_verified": False},
            "p:1",
            False,
        ),
        "an unjudged one": (TEAM, {"email": "a@b"}, "p:1", False),
        "from a trusted provider": (
            replace(TEAM, trust_email=True),
            {"email": "a@b"},
            "p:a@b",
            True,
        ),
        "a chosen name like an address": (TEAM, {"preferred_username": "a@b"}, "p:~a@b", False),
        "an empty name": (TEAM, {"preferred_username": ""}, "p:1", False),
        "a name that is no text": (TEAM, {"preferred_username": 5}, "p:1", False),
        "roles as a mapping": (TEAM, {"groups": {"ops": True}}, "p:1", False),
        "roles with details": (TEAM, {"groups": {"ops": {}}}, "p:1", False),
    }
)
def test_who_signs_in(provider, given, name, needs_trust):
    token = admitted(provider, given)
    assert (token.name, token.identity.needs_trust) == (name, needs_trust)


@cases(
    {
        "no groups": ({"groups": None}, "add a rule"),
        "too many groups": (
            {"groups": None, "x": {}, "_claim_names": {"groups": "s"}},
            "use roles",
        ),
        "other groups": ({"groups": ["x"], "_claim_names": {"groups": "s"}}, "add a rule"),
    }
)
def test_who_gets_no_access(given, words):
    assert admitted(TEAM, given) == Fails(Forbidden, words)


@cases(
    {
        "a name and all claims": (ANN | {"groups": ["x"]}, False),
        "no name": ({"groups": ["x"]}, True),
        "no groups": (ANN, True),
    }
)
def test_when_userinfo_is_needed(given, expected):
    assert rules.needs_userinfo(TEAM, given) == expected


def ruled(**wanted):
    return replace(TEAM, rules=(replace(OPS, claims={k: (v,) for k, v in wanted.items()}),))


@cases(
    {
        "the same rule": (ANN, TEAM, True),
        "another issuer": (ANN, replace(TEAM, issuer="https://other.example.com"), False),
        "fewer scopes": (ANN, replace(TEAM, rules=(replace(OPS, scopes=()),)), False),
        "a further claim": (ANN, ruled(groups="ops", team="a"), False),
        "its address": (ANN, ruled(email="ann@example.com"), True),
        "a chosen name is no address": ({"preferred_username": "a@b"}, ruled(email="~a@b"), False),
        "nor is a plain name": ({"preferred_username": "ann"}, ruled(email="ann"), False),
        "nor a subject": ({"sub": "a@b"}, ruled(email="a@b"), False),
        "nor an altered address": (ANN | {"email": "a\n@b"}, ruled(email="a?@b"), False),
        "nor a shortened one": (ANN | {"email": "@" * 201}, ruled(email="@" * 200), False),
    }
)
def test_whether_a_sign_in_outlasts_a_change(given, changed, expected):
    token = admitted(TEAM, given)
    assert rules.still_admits(changed, token, token.identity) == expected
