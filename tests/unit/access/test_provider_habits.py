"""Providers differ in their claims, scopes and errors."""

from urllib.parse import parse_qs

import msgspec
import pytest

from actors import limits
from actors.core.sso.rules import admit
from actors.errors import Forbidden, InvalidInput, Unauthenticated, Unavailable
from actors.model import keys
from actors.model.codec import decode
from actors.model.provider import Provider, Rule
from tests.support.identity_providers import RULES
from tests.unit.access.sign_ins import play, principal, put, redirect

BY_EMAIL = [{"claims": {"email": "dev@example.com"}, "scopes": ["read"]}]
GITHUB, GITLAB = "https://token.actions.githubusercontent.com", "https://gitlab.com"

pytestmark = pytest.mark.limits(STRANGER_CATCH_UP_MS=0)


async def team(node, idp, **fields):
    return (await put(node, idp, "team", audience="", client_id="jobd", **fields)).value


async def sign_in(node, idp, **claims):
    return (await node.ask("sign_in", await redirect(node, idp, **claims))).value


def test_entra_vouches_only_for_the_address_in_its_id_token():
    @play
    async def _(node, _, idp):
        idp.discovery["userinfo_endpoint"] = f"{idp.issuer}/userinfo"
        idp.userinfo = {"sub": "dev", "email": "dev@example.com"}
        await team(node, idp, rules=RULES + BY_EMAIL)
        entra = {"email_verified": None, "groups": None, "xms_edov": True}
        for same in ({}, {"xms_edov": "1"}):
            assert (await sign_in(node, idp, **entra | same)).name == "team:dev@example.com"
        for other in ({"xms_edov": False}, {"email": None}, {"email_verified": False}):
            with pytest.raises(Forbidden):
                await sign_in(node, idp, **entra | other)
        with pytest.raises(Forbidden, match="too many groups"):
            await sign_in(node, idp, email=None, groups=None, _claim_names={"groups": "src1"})


def test_an_unverified_address_counts_only_while_the_provider_is_trusted():
    @play
    async def _(node, _, idp):
        await team(node, idp, rules=BY_EMAIL, trust_email=True)
        made = [await sign_in(node, idp, email_verified=each) for each in (None, True)]
        with pytest.raises(Forbidden):
            await sign_in(node, idp, email_verified=False)
        await team(node, idp, rules=BY_EMAIL + RULES, trust_email=True)
        assert all(principal(node, each) for each in made)
        await team(node, idp, rules=BY_EMAIL)
        assert [bool(principal(node, each)) for each in made] == [False, True]


def test_a_chosen_claim_names_a_person_but_cannot_pose_as_an_address():
    @play
    async def _(node, _, idp):
        await team(node, idp, name_claim="name")
        for name, shown in {"Ada": "Ada", "a@b.io": "~a@b.io", None: "dev@example.com"}.items():
            assert (await sign_in(node, idp, name=name)).name == f"team:{shown}"


def test_the_keys_of_an_object_are_its_values():
    @play
    async def _(node, _, idp):
        await sign_in(node, idp, groups={"developers": {"1": "example.com"}})
        with pytest.raises(Forbidden):
            await sign_in(node, idp, groups={"developers": False})


def test_the_given_scopes_replace_the_guessed_scopes():
    @play
    async def _(node, _, idp):
        idp.discovery["scopes_supported"] = ["groups"]
        for given, sent in {None: " email profile groups", ("roles",): " roles", (): ""}.items():
            await team(node, idp, request_scopes=given)
            started = await node.ask("start_sign_in", query=(("redirect_uri", "back"),))
            assert parse_qs(started.value.url)["scope"] == [f"openid{sent}"]


def test_an_outage_of_userinfo_matters_only_if_it_could_change_the_rule():
    @play
    async def _(node, _, idp):
        idp.discovery["userinfo_endpoint"] = f"{idp.issuer}/userinfo"
        idp.raw["/userinfo"] = b"HTTP/1.0 500 -\r\n\r\n"
        await team(node, idp, rules=RULES + BY_EMAIL)
        assert (await sign_in(node, idp, email=None)).name == "team:dev"
        with pytest.raises(Unavailable):
            await sign_in(node, idp, groups=None)


@pytest.mark.parametrize("status", [200, 400, 403, 500])
def test_only_the_log_has_the_providers_reason(caplog, status):
    @play
    async def _(node, _, idp):
        body = '{"error": "invalid_grant", "error_description": "AADSTS53003"}'
        idp.raw["/token"] = f"HTTP/1.0 {status} -\r\n\r\n{body}".encode()
        with pytest.raises(Unavailable if status == 500 else Unauthenticated) as raised:
            await sign_in(node, idp)
        assert "AADSTS" not in raised.value.message
        assert "AADSTS53003" in caplog.text


@pytest.mark.limits("SSO_LOGGED_CHARS")
def test_the_log_has_the_claims_of_a_rejected_person(caplog):
    @play
    async def _(node, _, idp):
        sources = {"src1": {"access_token": "sesame"}}
        with pytest.raises(Forbidden):
            await sign_in(node, idp, groups=["x" * 9_000], roles=["a"], _claim_sources=sources)
        assert "'roles': ['a']" in caplog.text
        assert "sesame" not in caplog.text
        assert "x" * limits.SSO_LOGGED_CHARS not in caplog.text


def test_a_rule_for_a_public_ci_service_must_name_the_project():
    @play
    async def _(node, _, idp):
        for issuer, claims, project in (
            ("https://git.example.org", {"user_access_level": "owner"}, "project_id"),
            (f"{GITLAB}/", {"runner_id": 1}, "namespace_path"),
            (GITHUB, {"actor": "ada"}, "repository_id"),
        ):
            rule = {"claims": claims, "scopes": ["read"]}
            with pytest.raises(InvalidInput, match="a rule needs a claim"):
                await put(node, idp, issuer=issuer, rules=[rule])
            claims[project] = "7"
            await put(node, idp, issuer=issuer, rules=[rule])
        await team(node, idp, issuer=GITLAB)


def test_the_records_of_0_3_open_and_a_rule_that_is_too_wide_gets_a_warning():
    def opened(kind, *fields):
        return decode(kind, b"\6" + msgspec.msgpack.encode(fields))

    rules = [[{"user_access_level": ["owner"]}, ["read"], []]]
    old = opened("provider", GITLAB, "ci", False, rules, 1_000, "", "")

    @play
    async def _(node, _, idp):
        token = node.state.get(keys.token((await sign_in(node, idp)).token_id)).record
        identity = ["team", idp.issuer, "dev", {"groups": "developers"}]
        fields = msgspec.structs.asdict(token) | {"identity": identity}
        assert opened("token", *fields.values()) == token
        await node.gateway.sso.put("ci", old)
        listed = (await node.ask("list_providers")).value.items
        assert [len(each.warnings) for each in listed] == [1, 0]


def test_the_settings_need_a_provider_that_uses_them():
    @play
    async def _(node, _, idp):
        settings = {"request_scopes": [], "name_claim": "a", "trust_email": True}
        for key, value in settings.items():
            assert getattr((await team(node, idp, **{key: value})).spec, key) == value
        for key, value in {"request_scopes": ["a"], "client_auth": "post"}.items():
            with pytest.raises(InvalidInput, match=f"`{key}` needs"):
                await put(node, idp, **{key: value})


def stored_earlier(issuer, claim):
    return Provider(
        issuer, "ci", False, (Rule({claim: ("owner",)}, ("read",), ()),), 60_000, "", ""
    )


def test_a_stored_rule_that_anybody_can_match_admits_nobody():
    claims = {"sub": "a", "user_access_level": "owner", "user_login": "owner"}
    with pytest.raises(Forbidden, match="anybody's repository"):
        admit("ci", stored_earlier(GITLAB, "user_access_level"), claims, b"", 0)
    assert admit("ci", stored_earlier(GITLAB, "user_login"), claims, b"", 0).name == "ci:a"


def test_a_wide_rule_of_a_private_provider_is_logged_at_each_sign_in(caplog):
    @play
    async def _(node, _, idp):
        await node.gateway.sso.put("ci", stored_earlier(idp.issuer, "user_access_level"))
        await node.ask("sign_in", {"id_token": idp.id_token(user_access_level="owner")})
        assert "a rule needs a claim" in caplog.text
