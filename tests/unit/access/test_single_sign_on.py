"""Which ID tokens and codes get a token, and what becomes of that token."""

import asyncio
import os

import msgspec
import pytest

from actors import limits
from actors.core.sso.claims import check_claims
from actors.core.store.state import State
from actors.errors import Busy, Conflict, Forbidden, InvalidInput, NotFound, Unauthenticated
from actors.model import keys
from actors.model.codec import decode
from actors.model.provider import Provider
from actors.model.scopes import apart_from_host
from tests.support.identity_providers import DEVELOPER, RULES
from tests.unit.access.sign_ins import play, principal, put, redirect
from tests.unit.http.facade import facade


async def exchange(node, idp, **claims):
    body = {"id_token": idp.id_token(**claims), "key": os.urandom(32).hex()}
    return (await node.ask("sign_in", body)).value


@pytest.fixture(autouse=True)
def no_pause_between_strangers(monkeypatch):
    monkeypatch.setattr(limits, "STRANGER_CATCH_UP_MS", 0)


@pytest.mark.slow
@pytest.mark.limits("SSO_CLOCK_SKEW_S")
@pytest.mark.parametrize(
    ("claims", "why"),
    [
        ({"iss": "other"}, "has the issuer"),
        ({"aud": "ci-jobd"}, "another audience"),
        ({"aud": ["ci", "jobd"]}, "azp"),
        ({"aud": ["ci", "jobd"], "azp": "other"}, "azp"),
        ({"nonce": "other"}, "nonce|person's sign-in"),
        ({"exp": -limits.SSO_CLOCK_SKEW_S - 1}, "has expired"),
        ({"iat": 2 * limits.SSO_CLOCK_SKEW_S}, "not valid yet"),
        ({"nbf": 2 * limits.SSO_CLOCK_SKEW_S}, "not valid yet"),
        ({"exp": None}, "invalid claims"),
        ({"sub": ""}, "invalid claims"),
    ],
)
def test_wrong_claims_are_rejected_on_both_paths(claims, why):
    @play
    async def _(node, _, idp):
        for body in ({"id_token": idp.id_token(**claims)}, await redirect(node, idp, **claims)):
            with pytest.raises(Unauthenticated, match=why):
                await node.ask("sign_in", body)
        assert node.state.count("token") == 0


def test_the_habits_of_real_providers_are_accepted():
    @play
    async def _(node, _, idp):
        idp.discovery = {"issuer": f"{idp.issuer}/", "jwks_uri": f"{idp.issuer}/keys"}
        for claims in ({"azp": "a workload"}, {"aud": ["ci", "x"], "azp": "ci"}, {"iat": 30}):
            scopes = principal(node, await exchange(node, idp, **claims)).scopes
            assert apart_from_host(scopes) == ("read", "run")
        with pytest.raises(Conflict, match="no page"):
            await redirect(node, idp)

    google = Provider("https://accounts.google.com", "jobd", True, (), 1)
    claims = {"iss": "accounts.google.com", "sub": "1", "aud": "jobd", "exp": 1, "iat": 0}
    check_claims(
        State(), google, claims | {"nonce": "n"}, issuer=google.issuer, nonce="n", now_ms=0
    )


def test_a_persons_id_token_cannot_bypass_the_nonce():
    @play
    async def _(node, _, idp):
        for claims in ({"nonce": None}, {"azp": "other"}):
            with pytest.raises(Unauthenticated, match=next(iter(claims))):
                await node.ask("sign_in", await redirect(node, idp, **claims))
        with pytest.raises(NotFound):
            await node.ask("sign_in", {"provider": "team", "id_token": idp.id_token(aud="jobd")})
        await put(node, idp, audience="jobd")
        with pytest.raises(Unauthenticated, match="person's sign-in"):
            await exchange(node, idp, aud="jobd")


@pytest.mark.limits("SSO_SIGN_IN_S")
def test_a_code_works_once_and_only_for_the_client_that_asked(monkeypatch):
    @play
    async def _(a, b, idp):
        revision = a.state.revision
        body, other = await redirect(a, idp), await redirect(a, idp)
        assert a.state.revision == revision
        for change in ({"verifier": other["redirect"]["verifier"]}, {"iss": "other"}):
            with pytest.raises(Unauthenticated):
                await a.ask("sign_in", {"redirect": body["redirect"] | change})
        made = (await b.ask("sign_in", body)).value
        assert (made.name, b.audit.records[-1].actor) == ("team:dev@example.com", made.token_id)
        with pytest.raises(Unauthenticated, match="already been used"):
            await a.ask("sign_in", body)
        monkeypatch.setattr(limits, "SSO_SIGN_IN_S", 0)
        with pytest.raises(Unauthenticated, match="took more than"):
            await a.ask("sign_in", other)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rule", "matching", "other"),
    [
        ({"groups": ["a", "b"]}, {"groups": ["c", "b"]}, {"groups": "ab"}),
        ({"email": "dev@example.com"}, {"email_verified": "true"}, {"email_verified": "false"}),
        ({"email": "dev@example.com"}, {}, {"email_verified": None}),
        ({"realm_access.roles": "a"}, {"realm_access": {"roles": ["a"]}}, {"realm_access": "a"}),
        ({"a.io.b.c": True}, {"a.io": {"b.c": "true"}}, {"a.io": {"b.c": 1}}),
        ({"id": 7, "ref": "main"}, {"id": "7", "ref": "main"}, {"id": "8", "ref": "main"}),
    ],
)
def test_the_first_matching_rule_counts_and_no_match_means_no_access(rule, matching, other):
    @play
    async def _(node, _, idp):
        rules = [{"claims": rule, "only": ["pipeline/p"]}, {"claims": rule, "scopes": ["admin"]}]
        await put(node, idp, rules=rules)
        made = await exchange(node, idp, **matching)
        assert (made.scopes, made.only) == ((), ("pipeline/p",))
        with pytest.raises(Forbidden, match="no rule gives ci:dev"):
            await exchange(node, idp, **other)
        assert node.audit.records[-1].actor == ""


@pytest.mark.slow
def test_claims_that_the_id_token_lacks_come_from_the_userinfo_endpoint():
    @play
    async def _(node, _, idp):
        async def name(userinfo, **claims):
            idp.userinfo = {"sub": "dev"} | DEVELOPER | userinfo
            return (await node.ask("sign_in", await redirect(node, idp, **claims))).value.name

        idp.discovery["userinfo_endpoint"] = f"{idp.issuer}/userinfo"
        await name({})
        assert idp.requests[-1][0] == "/token"
        for missing in (DEVELOPER, ["groups"], ["email"]):
            assert await name({}, **dict.fromkeys(missing)) == "team:dev@example.com"
        assert idp.requests[-1][1]["Authorization"] == "Bearer access-token"
        unverified = {"email": "ops@example.com", "email_verified": None}
        assert await name({}, groups=None, **unverified) == "team:dev@example.com"
        assert await name(unverified, email=None) == "team:dev"
        with pytest.raises(Forbidden):
            await name({}, email=None, groups=["guests"])
        with pytest.raises(Unauthenticated, match="another account"):
            await name({"sub": "ops"}, groups=None)


def test_a_redirect_must_name_its_issuer_if_the_provider_promises_that():
    @play
    async def _(node, _, idp):
        idp.discovery["authorization_response_iss_parameter_supported"] = True
        body = await redirect(node, idp)
        with pytest.raises(Unauthenticated, match="issuer"):
            await node.ask("sign_in", body)
        await node.ask("sign_in", {"redirect": body["redirect"] | {"iss": idp.issuer}})


@pytest.mark.limits("SSO_PER_ADDRESS")
def test_one_address_cannot_crowd_out_other_sign_ins(monkeypatch):
    @play
    async def _(node, _, idp):
        monkeypatch.setattr(limits, "SSO_WAITING", limits.SSO_PER_ADDRESS + 1)
        body = await redirect(node, idp)
        wrong = {"redirect": body["redirect"] | {"code": "wrong"}}
        crowd = [node.ask("sign_in", wrong, remote="a") for _ in range(limits.SSO_WAITING + 1)]
        person = node.ask("sign_in", body, remote="b")
        *refusals, made = await asyncio.gather(*crowd, person, return_exceptions=True)
        assert set(map(type, refusals)) == {Unauthenticated}
        assert made.value.name == "team:dev@example.com"
        monkeypatch.setattr(limits, "SSO_PER_ADDRESS", 0)
        monkeypatch.setattr(limits, "SSO_REQUEST_S", 0)
        with pytest.raises(Busy, match="SSO_PER_ADDRESS"):
            await node.ask("sign_in", wrong, remote="c")


def test_a_user_name_cannot_pose_as_a_verified_address():
    @play
    async def _(node, _, idp):
        made = await exchange(node, idp, email=None, preferred_username="ops@example.com\n")
        assert made.name == "ci:~ops@example.com?"


@pytest.mark.limits("SSO_PROVIDERS")
def test_invalid_providers_are_rejected():
    @play
    async def _(node, _, idp):
        for why, fields in {
            "admit everybody": {"rules": [{"scopes": ["read"]}]},
            "identifies": {"rules": [{"claims": {"ref": "main"}, "scopes": ["read"]}]},
            "your repository": {
                "rules": [{"claims": {"runner_environment": "self-hosted"}, "scopes": ["read"]}]
            },
            "wildcard": {"rules": [{"claims": {"email": "*@example.com"}, "scopes": ["read"]}]},
            "`scopes` or `only`": {"rules": [{"claims": {"sub": "dev"}}]},
            "https://": {"issuer": "http://id.invalid"},
            "either `client_id`": {"client_id": "jobd"},
            "Expected `object": {"client_secret": "open-sesame"},
            "no secret": {"audience": "", "client_id": "jobd", "client_secret": {"secret": "s"}},
            "not a certificate": {"ca": "ca.pem"},
        }.items():
            with pytest.raises(InvalidInput, match=why):
                await put(node, idp, **fields)
        for i in range(limits.SSO_PROVIDERS - 2):
            await put(node, idp, f"ci{i}")
        with pytest.raises(Busy):
            await put(node, idp, "more")
        with pytest.raises(InvalidInput, match="several"):
            await exchange(node, idp)


@pytest.mark.limits("SSO_BODY_BYTES")
def test_a_huge_id_token_is_rejected():
    with facade() as node:
        body = {"id_token": "x" * limits.SSO_BODY_BYTES}
        assert node.api("POST", "/sso/token", body).status == 413


def test_a_change_ends_only_the_sign_ins_that_lose_their_rule():
    @play
    async def _(node, _, idp):
        def rules(*subjects, scopes=("read", "run")):
            return [{"claims": {"sub": subjects}, "scopes": scopes}]

        await put(node, idp, rules=rules("a", "b"))
        made = [await exchange(node, idp, sub=sub) for sub in "ab"]
        made.append((await node.ask("sign_in", await redirect(node, idp))).value)
        await put(node, idp, rules=RULES + rules("b", "c", scopes=["admin"]))
        assert [bool(principal(node, each)) for each in made] == [False, True, True]
        await put(node, idp, rules=rules("a", "b", scopes=["read"]))
        assert [bool(principal(node, each)) for each in made] == [False, False, True]
        await node.ask("delete_provider", name="team")
        assert not principal(node, made[2])


@pytest.mark.parametrize("claims", [{"email": "a@example.com"}, {"sub": "a"}])
def test_a_rule_that_demotes_one_person_ends_only_their_sign_in(claims):
    @play
    async def _(node, _, idp):
        made = [await exchange(node, idp, sub=sub, email=f"{sub}@example.com") for sub in "ab"]
        stored = await put(node, idp, rules=[{"claims": claims, "scopes": ["read"]}, *RULES])
        assert [bool(principal(node, each)) for each in made] == [False, True]
        assert stored.value.warnings == []


def test_a_new_rule_that_may_demote_a_sign_in_is_warned_about():
    @play
    async def _(node, _, idp):
        async def warnings(*rules):
            return (await put(node, idp, rules=rules)).value.warnings

        made = await exchange(node, idp)
        interns = {"claims": {"groups": "interns"}, "scopes": ["read"]}
        assert await warnings(interns | {"scopes": ["admin"]}, *RULES) == []
        assert made.name in (await warnings(interns, *RULES))[0]
        assert await warnings(interns, *RULES) == []
        assert await warnings(*RULES, interns) == []
        assert made.name in (await warnings(interns, *RULES))[0]
        assert principal(node, made)


@pytest.mark.slow
@pytest.mark.limits("SSO_TOKENS", "SSO_TOKENS_PER_NAME")
@pytest.mark.parametrize("limit", ["SSO_TOKENS", "SSO_TOKENS_PER_NAME"])
def test_expired_sign_ins_make_room_unless_a_token_comes_from_them(monkeypatch, limit):
    @play
    async def _(node, _, idp):
        monkeypatch.setattr(limits, limit, 3)
        creator = await exchange(node, idp)
        body = {"name": "kept", "scopes": ["read"]}
        await node.ask("create_token", body, principal=principal(node, creator))
        for _ in range(5):
            await put(node, idp, rules=[])
            await put(node, idp)
            await exchange(node, idp)
        assert (node.state.count("token"), node.state.count("clientkey")) == (4, 1)
        assert node.state.get(keys.token(creator.token_id))
        for _ in range(2):
            await exchange(node, idp)
        with pytest.raises(Busy, match=rf"\({limit}\)"):
            await exchange(node, idp)


def test_old_tokens_open():
    old = decode("token", b"\1" + msgspec.msgpack.encode(["ci", b"hash", ["read"], 1, 0]))
    assert old.identity is None
