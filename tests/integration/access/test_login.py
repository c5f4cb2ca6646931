"""A person logs in with an invite, and every client then works from that machine."""

from __future__ import annotations

import os
import signal
import socket
import ssl
import subprocess
import sys
import textwrap

import pytest
from msgspec.structs import replace

from actors.core.security.invite_text import parse_node_invite, parse_person_invite
from actors.errors import ActorUnavailable
from jobd.cli.base.client import Client as HttpClient
from jobd.client import Client
from jobd.dev.free_port import free_port
from jobd.discovery.contexts import read_contexts
from jobd.transport import http_connection
from tests.integration.access.conftest import invite_of, public_node, public_url
from tests.integration.access.https import fetch
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl


@pytest.fixture(scope="module")
def cloud(tmp_path_factory):
    node = public_node(tmp_path_factory.mktemp("login") / "cloud", "--http=0.0.0.0:0")
    try:
        yield node.start()
    finally:
        node.end()


def ids(node, path, key="id"):
    return {item[key] for item in node.call("GET", path)["items"]}


def test_after_a_login_every_client_works(cloud, jobctl, laptop):
    assert cloud.url.startswith("http://127.0.0.1:")  # although it listens on all addresses
    invited = jobctl("--data", str(cloud.data), "invite", "guest")
    [text] = invited.text.splitlines()
    assert "jobctl login" in invited.err
    assert "guest" in jobctl("--data", str(cloud.data), "invite", "--list").text
    jobctl("login", *textwrap.wrap(text, 72), code=0)
    assert [(file.name, file.stat().st_mode & 0o777) for file in laptop.iterdir()] == [
        ("config.toml", 0o600)
    ]
    assert jobctl("run", "--", "echo", "over TLS", code=0).text == "over TLS\n"
    assert "lacks the scope admin" in jobctl("invite", "eve").err
    with Client() as client:
        assert client.status().name == "cloud"
    program = "print(client.status().name)\nimport actors\nclient.connect_actors()"
    command = [sys.executable, "-m", "jobd", "repl"]
    repl = subprocess.run(command, input=program, capture_output=True, text=True, check=False)
    assert (repl.returncode, repl.stdout) == (0, "cloud\n"), repl.stderr


def test_a_login_is_safe_to_repeat_but_works_for_one_machine(cloud, jobctl, laptop, monkeypatch):
    text = invite_of(cloud)
    invite_id, send = parse_person_invite(text).id, HttpClient.call

    def lose_the_response(client, *args, **more):
        send(client, *args, **more)
        raise ActorUnavailable("the connection broke", maybe_executed=True)

    with monkeypatch.context() as patch:
        patch.setattr(HttpClient, "call", lose_the_response)
        assert "Run the same command again" in jobctl("login", text).err
    assert invite_id in ids(cloud, "/tokens")
    jobctl("login", text, code=0)
    saved = (laptop / "config.toml").read_text()
    jobctl("login", text, code=0)
    assert (laptop / "config.toml").read_text() == saved
    jobctl("status", code=0)

    monkeypatch.setenv("XDG_CONFIG_HOME", str(laptop.parent / "another"))
    refused = jobctl("login", text, code=77)
    assert "has already been used" in refused.err
    assert f"jobctl token revoke {invite_id}" in refused.err
    assert not list((laptop.parent / "another").rglob("*.*"))


def test_a_new_login_prints_the_command_that_keeps_the_old_work(cloud, jobctl):
    jobctl("login", invite_of(cloud))
    with Client() as client:
        old, later = client.tokens.current().token_id, {"trigger": {"delay": "1h"}}
        job = client.submit({"name": "later", "type": "command", "cmd": "true"} | later)
    command = jobctl("login", invite_of(cloud)).err.splitlines()[-1].split()
    assert command[:5] == ["jobctl", "token", "revoke", old, "--replace-with"]
    assert f"job/{job.id}" in jobctl(*command[1:]).err
    with Client() as client:
        assert client.tokens.dependents(client.tokens.current().token_id)[0].names == [job.id]


def test_revoking_the_token_revokes_the_key_or_the_unused_invite(cloud, jobctl):
    used, unused = invite_of(cloud), invite_of(cloud)
    used_id, unused_id = (parse_person_invite(text).id for text in (used, unused))
    jobctl("login", used)
    assert used_id in ids(cloud, "/cluster/keys", "name")
    assert jobctl("token", "revoke", unused_id).code == jobctl("token", "revoke", used_id).code == 0
    assert used_id not in ids(cloud, "/cluster/keys", "name")
    for text in (used, unused):
        assert "has been withdrawn" in jobctl("login", text).err


@pytest.mark.parametrize(
    ("change", "code", "cause", "remedy"),
    [
        ("cut", 64, "cut short", "Copy the whole invite"),
        ("expired", 77, "this invite has expired", "a new invite"),
        ("secret", 77, "has expired or has been withdrawn", "a new invite"),
        (
            "fingerprint",
            77,
            "doesn't match the fingerprint",
            "Another server may have this address",
        ),
        ("closed", 69, "connection refused", "firewall or router"),
        ("plain", 69, "it doesn't speak TLS", "http.public"),
    ],
)
def test_a_bad_invite_is_explained_and_changes_nothing(
    cloud, jobctl, laptop, change, code, cause, remedy
):
    good = parse_person_invite(invite_of(cloud, ttl="1ms" if change == "expired" else "1h"))
    text = {
        "cut": good.text()[:72],
        "secret": replace(good, secret=bytes(32)).text(),
        "fingerprint": replace(good, fingerprint=bytes(32)).text(),
        "closed": replace(good, addresses=(f"127.0.0.1:{free_port()}",)).text(),
        "plain": replace(good, addresses=(cloud.url.removeprefix("http://"),)).text(),
    }.get(change, good.text())
    ran = jobctl("login", text)
    first, second = ran.err.splitlines()
    assert (ran.code, ran.text) == (code, "")
    assert cause in first
    assert remedy in second
    assert not list(laptop.glob("*"))
    assert good.id not in ids(cloud, "/tokens")
    assert (jobctl("login", good.text()).code == 0) == (change != "expired")


def test_a_context_moves_only_to_a_node_of_its_cluster(cloud, jobctl):
    jobctl("login", invite_of(cloud), "--name", "home")
    before = read_contexts(os.environ)
    jobctl("context", "move", "home", f"127.0.0.1:{free_port()}", code=69)
    assert read_contexts(os.environ) == before
    jobctl("context", "move", "home", "localhost", code=0)
    moved = read_contexts(os.environ)[1]["home"]
    assert moved.urls == (public_url(cloud).replace("127.0.0.1", "localhost"),)
    jobctl("status", code=0)
    with Client() as client:
        assert parse_person_invite(client.tokens.invite("bob", ["read"]).invite).addresses
        assert parse_node_invite(client.members.invite_node().invite).is_encrypted
        assert "@localhost:" in client.address


def test_exported_variables_are_all_that_ci_needs(cloud, jobctl, laptop, monkeypatch):
    jobctl("login", invite_of(cloud))
    lines = jobctl("context", "export", "--scope", "read").text.splitlines()
    own = (laptop / "config.toml").read_text()
    (laptop / "config.toml").unlink()
    for name, value in (line.split("=", 1) for line in lines):
        assert name not in ("JOBD_TOKEN", "JOBD_KEY") or value not in own
        monkeypatch.setenv(name, value)
    jobctl("status", code=0)
    assert "lacks the scope run" in jobctl("run", "--", "true").err
    with Client() as client:
        assert client.status().name == "cloud"


def test_other_programs_check_the_host_name_with_the_exported_ca(cloud, jobctl):
    context = ssl.create_default_context(
        cadata=jobctl("--data", str(cloud.data), "cluster", "ca").text
    )
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    url = f"{public_url(cloud)}/api/v1/status"
    assert fetch(url, cloud.token, context=context)[0] == 200
    assert fetch(url, context=context)[0] == 401
    assert fetch(url, cloud.token, context=context, Host="other.example")[0] == 403
    assert "jobctl login" in jobctl("--url", public_url(cloud), "status").err


def test_the_ui_is_forwarded_without_a_credential_and_its_session_ends(cloud, jobctl):
    jobctl("login", invite_of(cloud), code=0)
    with Jobctl(os.environ).start("ui", "--print", text=True) as ui:
        try:
            base, _, code = ui.stdout.readline().strip().partition("/#login=")
            assert base.startswith("http://127.0.0.1:")
            assert fetch(f"{base}/api/v1/status")[0] == 401
            session = fetch(f"{base}/api/v1/sessions", body={"code": code}, Origin=base)[1]["token"]
            assert fetch(f"{base}/api/v1/status", session)[0] == 200
            assert fetch(f"{base}/api/v1/status", session, Origin="http://other.example")[0] == 403
            with socket.create_connection(("127.0.0.1", int(base.rpartition(":")[2]))):
                ui.send_signal(signal.SIGINT)
                assert ui.wait(60) == 0
            assert "Traceback" not in ui.stderr.read()
        finally:
            ui.kill()
    assert until(lambda: fetch(f"{cloud.url}/api/v1/status", session)[0] == 401)


def test_a_token_in_clear_to_another_machine_gets_one_warning(cloud, jobctl, monkeypatch):
    given = ("--url", cloud.url.replace("127.0.0.1", "127.0.0.2"), "--token", cloud.token)
    assert "unencrypted" not in jobctl(*given, "status").err
    monkeypatch.setattr(http_connection, "is_loopback", lambda host: host == "127.0.0.1")
    assert jobctl(*given, "run", "--", "true").err.count("[unencrypted_token]") == 1
    assert "unencrypted" not in jobctl(*given[:2], "status").err

    invite = jobctl("--data", str(cloud.data), "invite", "remote", code=0).text.strip()
    monkeypatch.setattr(http_connection, "is_loopback", lambda host: False)
    assert "warning" not in jobctl("login", invite, code=0).err
    assert "warning" not in jobctl("run", "--", "true", code=0).err
