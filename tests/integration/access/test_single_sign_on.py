"""`jobctl login --sso` against a real node, for a person and for a CI system."""

from __future__ import annotations

import http.client
import json
import os
import re
import urllib.request
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest

from actors.errors import Unauthenticated
from jobd.cli.access import redirect
from jobd.client import Client
from jobd.dev.free_port import free_port
from jobd.discovery.contexts import read_contexts
from tests.integration.access.conftest import public_node, public_url
from tests.integration.node_process import until
from tests.support.glewlwyd import SECRET, glewlwyd
from tests.support.identity_providers import RULES, ScriptedProvider, independent_provider
from tests.support.jobctl import Jobctl

# oidc-provider-mock uses deprecated parts of Authlib.
pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    node = public_node(tmp_path_factory.mktemp("sso") / "cloud")
    try:
        node.start().call("POST", "/invites", {"name": "awaits-tls", "scopes": ["read"]})
        yield node
    finally:
        node.end()


@pytest.fixture
def owner(cloud, jobctl):
    def call(*args):
        return jobctl("--data", str(cloud.data), *args, code=0).both

    return call


def authorize(url, form="sub=dev"):
    """Submit the provider's form, and return the address to which it redirects."""
    parts, headers = urlsplit(url), {"Content-Type": "application/x-www-form-urlencoded"}
    with closing(http.client.HTTPConnection(parts.netloc)) as link:
        link.request("POST", f"{parts.path}?{parts.query}", form, headers)
        return link.getresponse().headers["Location"]


@pytest.fixture
def paste(jobctl, monkeypatch, capfdbinary):
    """Sign in without a browser, and paste the address that `answer` gives for the link."""

    def sign_in(answer, *arguments):
        def readline():
            words = capfdbinary.readouterr().err.decode().split()
            return answer(next(w for w in words if "nonce=" in w))

        monkeypatch.setattr(redirect, "has_browser", lambda: False)
        monkeypatch.setattr("sys.stdin", SimpleNamespace(readline=readline))
        return jobctl("login", "--sso", *arguments)

    return sign_in


def test_a_person_signs_in_with_and_without_a_browser(cloud, owner, jobctl, monkeypatch, paste):
    monkeypatch.setattr(redirect, "PORT", free_port())
    monkeypatch.setattr(redirect, "has_browser", lambda: True)
    monkeypatch.setattr("webbrowser.open", lambda u: urllib.request.urlopen(authorize(u)).close())
    Path("ca.pem").write_text(owner("cluster", "ca"))
    Path("secret").write_text("open-sesame\n")
    owner("secret", "put", "sso", "--from-file", "secret")
    with independent_provider() as issuer:
        spec = f"issuer: {issuer}\nclient_id: 0123\nclient_secret: {{secret: sso}}\nrules: {RULES}"
        Path("team.yaml").write_text(spec)
        owner("sso", "put", "team", "team.yaml")
        assert "JOBD_CA" in jobctl("login", "--sso", public_url(cloud)).err
        monkeypatch.setenv("JOBD_CA", "ca.pem")
        signed_in = jobctl("login", "--sso", public_url(cloud), "--name", "work")
        assert "Signed in as team:dev@example.com (read, run)" in signed_in.err
        monkeypatch.delenv("JOBD_CA")
        assert "no rule gives team:" in paste(lambda url: authorize(url, "sub=guest")).err
        assert (
            "doesn't belong" in paste(lambda url: authorize(url).replace("state=", "state=x")).err
        )
        assert "context/work is in use" in paste(authorize).err

    assert jobctl("run", "--", "echo", "hello").text == "hello\n"  # the provider is down
    with Client() as client:
        assert client.status().name == "cloud"
    until(lambda: "submit_job" in owner("audit", "--actor", "team:dev@example.com"))
    assert "sign_in" in owner("audit", "--actor", "team:dev@example.com")
    assert issuer in owner("sso", "list")
    assert "open-sesame" not in owner("sso", "list", "-o", "yaml") + cloud.log()

    owner("sso", "delete", "team")
    assert "sign-in of team:dev@example.com has expired" in jobctl("status").err
    with pytest.raises(Unauthenticated, match="sign-in of"), Client() as client:
        client.status()


def test_a_script_calls_the_api_after_its_sign_in_has_ended(cloud, owner, jobctl):
    def allow(*scopes):
        rules = [{"claims": {"sub": "dev"}, "scopes": scopes}]
        spec = {"issuer": idp.issuer, "audience": "ci", "rules": rules}
        cloud.call("PUT", "/sso/providers/ci", spec)

    with ScriptedProvider() as idp:
        allow("admin")
        Path("id-token").write_text(idp.id_token())
        jobctl("login", "--sso", cloud.url, "--id-token", "id-token", code=0)
    Path("m.js").write_text('export async function run() { while(!await jobd.store.get("a/b")); }')
    jobctl("job", "create", "script", "-t", "js", "--module", "m.js", code=0)
    allow("read", "run", "write")
    assert "has expired" in jobctl("status").err
    owner("kv", "put", "a/b", "1")
    owner("job", "wait", "script")


def test_a_sign_in_ignores_a_stray_path_once_the_node_has_responded_at_the_root(cloud, jobctl):
    Path("id-token").write_text("a.b.c")
    ran = jobctl("login", "--sso", f"{cloud.url}/jobd/", "--id-token", "id-token")
    assert "not a signed JWT" in ran.err or "no identity provider" in ran.err  # the route responded


def test_a_ci_system_signs_in_and_is_revoked_with_its_tokens(cloud, owner, jobctl):
    with ScriptedProvider() as idp:
        rules = [{"claims": {"sub": "dev"}, "scopes": ["admin"]}]
        spec = {"issuer": idp.issuer, "audience": "ci", "rules": rules}
        Path("ci.json").write_text(json.dumps(spec))
        owner("sso", "put", "ci", "ci.json")
        for email in ("earlier@example.com", None):
            Path("id-token").write_text(f"{idp.id_token(email=email)}\n")
            jobctl("login", "--sso", cloud.url, "--id-token", "id-token", code=0)
    [context] = read_contexts(os.environ)[1].values()
    assert context.urls == (cloud.url,)  # as behind a reverse proxy
    with Client() as client:
        assert client.status().name == "cloud"
    jobctl("token", "create", "leftover", "--scope", "read", code=0)
    assert "(leftover: read) revoked" in owner("sso", "revoke", "ci:dev", "--recursive")
    assert "ci:" not in owner("token", "list")
    assert "jobctl login --sso" in jobctl("status").err


def test_a_doubtful_sign_in_keeps_its_access_until_it_is_revoked(cloud, owner, jobctl):
    def put(*rules):
        Path("ci.json").write_text(
            json.dumps({"issuer": idp.issuer, "audience": "ci", "rules": rules})
        )
        return " ".join(Jobctl(cloud.data)("sso", "put", "ci", "ci.json", code=0).both.split())

    wide = {"claims": {"sub": "dev"}, "scopes": ["admin"]}
    with ScriptedProvider() as idp:
        put(wide)
        Path("id-token").write_text(idp.id_token())
        jobctl("login", "--sso", cloud.url, "--id-token", "id-token", code=0)
        said = put({"claims": {"groups": "interns"}, "scopes": ["read"]}, wide)
    name = re.search(r"to tell: (\S+); .* `jobctl sso revoke` \[doubtful_sign_ins\]", said)[1]
    jobctl("token", "list", code=0)
    owner("sso", "revoke", name)
    assert "jobctl login --sso" in jobctl("status").err


def test_a_person_signs_in_at_glewlwyd(cloud, owner, paste, tmp_path_factory):
    def sign_in(**changes):
        spec.update(changes)
        cloud.call("PUT", "/sso/providers/co", spec)
        return paste(idp.authorize, cloud.url, "--provider", "co").err

    Path("secret").write_text(SECRET)
    owner("secret", "put", "co", "--from-file", "secret")
    rules = [
        {"claims": {"email": "ada@example.com"}, "scopes": ["admin"]},
        {"claims": {"roles": "dev"}, "scopes": ["read"]},
    ]
    with glewlwyd(tmp_path_factory.mktemp("glewlwyd")) as idp:
        spec = {"issuer": idp.issuer, "client_secret": {"secret": "co"}, "rules": rules}
        for client, method in {"basic": "basic_unencoded", "post": "post"}.items():
            assert "client_auth" in sign_in(client_id=client)
            assert "sent no verified email or roles" in sign_in(client_auth=method)
        assert "as co:Ada (read)" in sign_in(request_scopes=["roles"], name_claim="name")
        assert "as co:ada@example.com (admin)" in sign_in(trust_email=True, name_claim="")
    owner("sso", "delete", "co")
    assert "unauthorized_client" in cloud.log()
    assert "sesame" not in cloud.log()
