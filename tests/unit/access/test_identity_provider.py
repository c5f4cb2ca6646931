"""A node's requests to an identity provider are cached and bounded."""

import asyncio
import base64

import pytest
from joserfc.jwk import ECKey, OctKey

from actors import limits
from actors.backends.fetch.identity_provider import IdentityProvider
from actors.errors import Busy, Unauthenticated, Unavailable
from tests.support.identity_providers import DISCOVERY, ScriptedProvider
from tests.support.own_certificate import server_context

FORM = {"client_id": "jobd", "code": "c", "code_verifier": "v"}


class Client(IdentityProvider):
    def __init__(self, provider, ca=""):
        self.time_s = 0
        super().__init__(provider.issuer, ca, lambda: self.time_s)

    def accepts(self, token):
        assert asyncio.run(self.verify(token))["sub"] == "dev"

    def rejects(self, token, why, error=Unauthenticated):
        with pytest.raises(error, match=why):
            asyncio.run(self.verify(token))


@pytest.fixture
def idp():
    with ScriptedProvider() as provider:
        yield provider


def test_only_the_providers_asymmetric_keys_count(idp):
    client, claims = Client(idp), idp.id_token().split(".")[1]

    def with_header(header):
        return f"{base64.urlsafe_b64encode(header).decode().rstrip('=')}.{claims}."

    client.rejects(idp.id_token(ECKey.generate_key()), "not signed by a key")
    client.rejects(idp.id_token(OctKey.generate_key(), "HS256"), "'HS256'")
    client.rejects(with_header(b'{"alg": "none"}'), "'none'")
    odd = (b'["alg"]', b"7", b'{"alg": {}}', b'{"alg": "ES256", "crit": 1}', b'{"alg": "RS256"}')
    for text in ("", "é.é.é", "a.b.c.d.e", *map(with_header, odd)):
        client.rejects(text, "the ID token")


@pytest.mark.limits("SSO_REFETCH_S", "SSO_CACHE_S")
def test_keys_rotate_and_are_fetched_at_a_bounded_rate(idp):
    client = Client(idp)
    client.accepts(idp.id_token())
    idp.key = ECKey.generate_key(auto_kid=True)
    token = idp.id_token()
    client.time_s = limits.SSO_REFETCH_S - 1
    client.rejects(token, "not signed")
    assert len(idp.requests) == 2
    client.time_s += 1
    client.accepts(token)
    idp.key = ECKey.generate_key(auto_kid=True)
    client.time_s += limits.SSO_CACHE_S - 1
    client.accepts(token)
    client.time_s += 1
    client.rejects(token, "not signed")


@pytest.mark.limits("SSO_RESPONSE_BYTES")
@pytest.mark.parametrize(
    ("why", "response"),
    [
        ("status 302", b"302 -\r\nLocation: /keys\r\n\r\n"),
        ("not valid", b"200 -\r\n\r\n<html>"),
        ("SSO_RESPONSE_BYTES", b"200 -\r\n\r\n" + b" " * (limits.SSO_RESPONSE_BYTES + 1)),
        ("calls itself", b'200 -\r\n\r\n{"issuer": "other", "jwks_uri": ""}'),
    ],
    ids=range(4),
)
def test_a_failed_fetch_keeps_the_known_keys_and_is_not_repeated_at_once(idp, why, response):
    client = Client(idp)
    client.accepts(idp.id_token())
    client.time_s, idp.raw[DISCOVERY] = limits.SSO_REFETCH_S, b"HTTP/1.0 " + response
    for _ in range(2):
        client.rejects(idp.id_token(ECKey.generate_key()), why, Unavailable)
    client.accepts(idp.id_token())
    assert len(idp.requests) == 3


@pytest.mark.limits("SSO_WAITING", "SSO_REQUEST_S")
def test_sign_ins_share_one_request_to_a_slow_provider(idp, monkeypatch):
    async def crowd():
        calls = (client.discover() for _ in range(limits.SSO_WAITING + 1))
        return await asyncio.gather(*calls, return_exceptions=True)

    monkeypatch.setattr(limits, "SSO_REQUEST_S", 0.05)
    client = Client(idp)
    idp.responds.clear()
    assert list(map(type, asyncio.run(crowd()))) == [Unavailable] * limits.SSO_WAITING + [Busy]
    assert len(idp.requests) <= 1


@pytest.mark.slow
def test_a_private_ca_is_trusted_only_if_it_is_given(tmp_path):
    with ScriptedProvider(server_context(tmp_path)) as idp:
        ca = (tmp_path / "ca.pem").read_text()
        Client(idp).rejects(idp.id_token(), "certificate verify failed", Unavailable)
        Client(idp, ca).accepts(idp.id_token())
        idp.discovery["jwks_uri"] = idp.discovery["jwks_uri"].replace("https", "http")
        Client(idp, ca).rejects(idp.id_token(), "doesn't use HTTPS", Unavailable)


def test_a_browser_is_sent_only_to_a_web_page(idp):
    idp.discovery["authorization_endpoint"] = "javascript:alert(1)"
    Client(idp).rejects(idp.id_token(), "only http and https", Unavailable)


@pytest.mark.parametrize(
    ("method", "field", "sent"),
    [
        ("client_secret_basic", "Authorization", "Basic am9iZDpvcGVuJTJCc2VzYW1l"),
        ("client_secret_post", "client_secret", "open+sesame"),
    ],
)
def test_the_client_secret_goes_to_the_provider_and_into_no_error(idp, caplog, method, field, sent):
    idp.discovery["token_endpoint_auth_methods_supported"] = [method]
    for echo in (f"{sent}\r\n\r\n", f'HTTP/1.0 401 -\r\n\r\n{{"error": "{sent}"}}'):
        idp.raw["/token"] = echo.encode()
        with pytest.raises((Unavailable, Unauthenticated)) as raised:
            asyncio.run(Client(idp).redeem(FORM, "open+sesame"))
        assert idp.requests[-1][1][field] == sent
        assert sent[-8:] not in raised.value.message + caplog.text
