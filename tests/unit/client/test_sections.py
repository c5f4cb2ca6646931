"""The library's methods for modules, servers, sources and access, against a node."""

from __future__ import annotations

import pytest

from actors.errors import NotFound, PreconditionFailed
from actors.model.codec import SCHEMA
from jobd.client import Client
from tests.unit.http.members import set_level
from tests.unit.pipelines.over_http import DEMO

JOB = {"name": "a", "type": "command", "cmd": "true"}


def test_modules(client: Client) -> None:
    stored = client.modules.put("a.js", "import './b.js'", {"b.js": "1"})
    assert client.modules.get("a.js")["modules"] == {"b.js": "1"}
    assert [each.revision for each in client.modules.list()] == [stored.revision]
    with pytest.raises(PreconditionFailed):
        client.modules.put("a.js", "2", if_match=stored.revision + 1)
    client.modules.delete("a.js", if_match=stored.revision)
    assert not list(client.modules.list())


def test_a_server_is_paused_and_resumed(client: Client) -> None:
    client.submit(JOB | {"trigger": {"serve": {}}})
    client.triggers.pause("a")
    assert [each.state for each in client.triggers.list_servers()] == ["paused"]
    client.triggers.resume("a")
    assert client.triggers.get_server("a").state != "paused"


@pytest.mark.slow
def test_a_source_can_be_sent_again(client: Client) -> None:
    job = client.submit(JOB)
    client.submit(client.job_source(job).source)
    assert [(each.key, each.total) for each in client.summarize_jobs().groups] == [("a", 2)]
    assert {each.subject for each in client.job_events(job)} == {f"job/{job.id}"}
    client.schedules.put(JOB | {"trigger": {"every": "1h"}})
    assert "every" in client.schedules.source("a").source
    client.pipelines.put("demo", DEMO)
    written = client.pipelines.source("demo")
    client.pipelines.put("demo", written.source, if_match=written.revision)
    run = client.pipelines.trigger("demo")
    assert next(client.runs.events(run)).subject == f"run/{run.run_id}"


def test_the_audit_trail_names_the_token(client: Client) -> None:
    client.kv.put("space", "key", b"")
    assert [(each.name, each.keys) for each in client.kv.namespaces()] == [("space", 1)]
    token_id = client.tokens.current().token_id
    for actor in (token_id, token_id[-6:]):
        assert {each.operation for each in client.audit.list(actor=actor)} == {"put_value"}
    assert client.audit.verify().whole


def test_identity_providers(client: Client) -> None:
    rules = [{"claims": {"sub": "a"}, "scopes": ["read"]}]
    client.sso.put("ci", {"issuer": "http://127.0.0.1:1", "audience": "ci", "rules": rules})
    assert [each["spec"]["audience"] for each in client.sso.list()] == ["ci"]
    client.sso.delete("ci")
    assert client.sso.list() == []


def test_a_token_gets_and_loses_host(door, client: Client) -> None:
    set_level(door, SCHEMA)
    client.tokens.create("bob", ["run"])
    for host in (True, False):
        client.tokens.update("bob", host=host)
        (bob,) = (each for each in client.tokens.list() if each.name == "bob")
        assert ("host" in bob.scopes) == host


def test_a_login_link_is_revoked(client: Client) -> None:
    code = client.tokens.create_login_link().code
    client.tokens.revoke_login_link(code)
    with pytest.raises(NotFound):
        client.tokens.revoke_login_link(code)
