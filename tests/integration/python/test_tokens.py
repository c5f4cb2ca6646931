"""A Python job uses the API as its submitter, with a token that ends with its attempt."""

from __future__ import annotations

import contextlib
import copy
from pathlib import Path

import pytest

from actors.core.python import groups
from actors.errors import Forbidden, Unauthenticated
from jobd.client import Client
from tests.integration.node_process import Refused, until
from tests.integration.python import functions

_SHOWS_TOKEN = """
import os, pathlib, sys, time
print(os.environ["JOBD_TOKEN"])
told = [os.environ[f"JOBD_{name}"] for name in ("ADDRESS", "URL", "TOKEN")]
pathlib.Path("part").write_text(" ".join(told))
os.rename("part", sys.argv[1])
time.sleep(600)
"""


def _as(node, token):
    other = copy.copy(node)
    other.token = token
    return other


def _token(node, *scopes):
    return node.call("POST", "/tokens", {"name": "test", "scopes": scopes})


@contextlib.contextmanager
def _job_of(submitter, file: Path):
    """Run a job, and yield its id, its node's address and its token."""
    job_id = submitter.submit(type="python", code=_SHOWS_TOKEN, args=[str(file)])
    until(file.exists)
    address, url, token = file.read_text().split()
    assert url == submitter.url
    try:
        yield job_id, address, token
    finally:
        with contextlib.suppress(Refused, OSError):  # the test may have restarted the node
            submitter.call("POST", f"/jobs/{job_id}/cancel")


def _status(caller, method, path, body=None):
    try:
        caller.call(method, path, body)
    except Refused as refused:
        return refused.status
    return 200


@pytest.mark.parametrize(
    ("given", "held"), [(["admin"], ["read", "run", "write"]), (["run", "host"], ["run"])]
)
def test_a_job_has_the_scopes_of_its_submitter_except_admin(node, tmp_path, given, held):
    submitter = _as(node, _token(node, *given)["token"])
    with _job_of(submitter, tmp_path / "told") as (_, address, token):
        with Client(address, token=token) as client:
            assert client.submit({"name": "child", "type": "command", "cmd": "true"}).id
            with pytest.raises(Forbidden):
                client.tokens.create("more", ["admin"])
        caller = _as(node, token)
        assert _status(caller, "GET", "/jobs") == (200 if "read" in held else 403)
        assert _status(caller, "DELETE", "/kv/a/b") == (404 if "write" in held else 403)


def test_the_token_is_masked_and_can_not_outlive_its_attempt(node, tmp_path):
    with _job_of(node, tmp_path / "told") as (job_id, address, token):
        client, caller = Client(address, token=token), _as(node, token)
        assert until(lambda: node.logs(job_id))[0]["text"].endswith("_***\n")
        assert _status(caller, "POST", "/sessions/links") == 403
        with pytest.raises(Forbidden, match="a job can't create login links"):
            client.api("create_login_link")
        for forged in (token[:-1] + "x", token.replace(".0.1_", ".0.2_"), token[:-1] + "\xe9"):
            assert _status(_as(node, forged), "GET", "/jobs") == 401
    node.ended(job_id)
    assert _status(caller, "GET", "/jobs") == 401
    with client, pytest.raises(Unauthenticated):
        client.list_nodes()


def test_the_token_survives_a_restart_and_ends_with_that_of_the_submitter(node, tmp_path):
    made = _token(node, "read", "run", "host")
    with _job_of(_as(node, made["token"]), tmp_path / "told") as (job_id, _, token):
        node.kill()
        node.start()
        assert _status(_as(node, token), "GET", "/jobs") == 200
        node.call("DELETE", f"/tokens/{made['id']}")
        assert _status(_as(node, token), "GET", "/jobs") == 401
        node.call("POST", f"/jobs/{job_id}/cancel")


def test_a_job_finds_its_node_again_at_another_port(node, tmp_path):
    code = """
import os, sys, time
from jobd.client import Client
early = Client()
early.list_nodes()
print("connected")
while not os.path.exists(sys.argv[1]):
    time.sleep(0.05)
early.list_nodes(), Client().list_nodes()
os.environ["JOBD_ADDRESS"] = "127.0.0.1:1"
assert Client()._runner.nodes.places == ["127.0.0.1:1"], "another address takes precedence"
"""
    job_id = node.submit(type="python", code=code, args=[str(tmp_path / "restarted")])
    until(lambda: node.logs(job_id))
    node.kill()
    node.start()
    (tmp_path / "restarted").touch()
    assert node.ended(job_id)["state"] == "succeeded", node.logs(job_id)


def test_a_function_submits_functions_and_uses_the_store(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    code = "from jobd.client import Client\nClient().kv.put('a', 'seen', b'yes')"
    with Client() as client:
        writer = client.submit({"name": "writer", "type": "python", "code": code})
        call = functions.factorial.options(client=client).submit(2)
        assert call.result() == 2
        (child,) = [job for job in client.list_jobs(name="factorial") if job.id != call.id]
        assert call.id in repr(child.cause)
        assert client.wait(writer).state == "succeeded"
        assert client.kv.get("a", "seen").value == b"yes"


def test_the_token_is_masked_in_errors(node):
    code = "import os\ndef main(*_): raise ValueError(os.environ['JOBD_TOKEN'])"
    group = {groups.ITEMS: [1], groups.SECONDS: 60, groups.RAISES: False}
    single = node.submit(type="python", code=code, function="main")
    mapped = node.submit(
        type="python", code=code, function="main", input=group, labels={"map": "0" * 26}
    )
    assert node.ended(single)["detail"].endswith("_***")
    assert node.ended(mapped)["state"] == "succeeded"
    assert "_***" in str(node.call("GET", f"/jobs/{mapped}/output"))


def test_a_job_can_not_end_the_sessions_of_its_submitter(node, tmp_path):
    code = node.call("POST", "/sessions/links")["code"]
    session = node.call("POST", "/sessions", {"code": code})
    with _job_of(node, tmp_path / "told") as (_, _, token):
        assert _status(_as(node, token), "DELETE", f"/sessions/{session['id']}") == 403
    assert _status(_as(node, session["token"]), "GET", "/sessions/self") == 200


@pytest.mark.parametrize("reason", ["node_lost", "cancelled", "oom", "é"])
def test_a_job_can_not_choose_its_reason(node, reason):
    record = f'jobd-failure ["x", "{reason}"]'
    code = f"import os; open(os.environ['JOBD_OUTPUT'], 'w').write({record!r}); raise SystemExit(1)"
    assert node.ended(node.submit(type="python", code=code))["reason"] == "exit"
