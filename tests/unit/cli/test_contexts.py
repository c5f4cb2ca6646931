"""Contexts, and clusters of which any node will do."""

from __future__ import annotations

import json
import socket
import threading
import time
import tomllib
from collections.abc import Iterator
from copy import copy
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors.errors import ActorUnavailable, JobdError, NoQuorum, OutcomeUnknown, ReadOnly
from jobd.cli.base.client import Client
from jobd.cli.base.suggestions import suggest_options, with_options
from jobd.client.endpoints import Ops
from jobd.discovery.choice import Found
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade, facade
from tests.unit.http.members import populate

DEAD = "http://127.0.0.1:9"


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, jobctl: InProcess) -> Path:
    """A user without a node: what is found comes from contexts alone."""
    monkeypatch.chdir(tmp_path)
    for name in ("JOBD_URL", "JOBD_TOKEN", "JOBD_DATA", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr("jobd.discovery.choice.DEFAULT_URL", DEAD)
    monkeypatch.setattr("jobd.discovery.choice.DEFAULT_URL", DEAD)  # a node may be at the real one
    return tmp_path / ".config" / "jobd" / "config.toml"


@pytest.fixture
def other() -> Iterator[Facade]:
    with facade() as one:
        yield one


def test_a_context_is_added_used_shown_and_deleted(
    served: Facade, jobctl: InProcess, home: Path
) -> None:
    token_file = home.parents[2] / "token"
    token_file.write_text(served.token + "\n")
    added = ("context", "add", "prod", f"{DEAD},{served.url}", "--token-file", str(token_file))
    jobctl(*added, code=0)
    jobctl("status", code=69)
    jobctl("--context", "prod", "status", code=0)
    jobctl("context", "use", "prod", code=0)
    jobctl("status", code=0)
    assert home.stat().st_mode & 0o777 == 0o600
    assert tomllib.loads(home.read_text()) == {
        "current": "prod",
        "contexts": {"prod": {"urls": [DEAD, served.url], "token": served.token}},
    }
    shown = jobctl("context", "show", "-o", "json")
    assert json.loads(shown.out)["source"] == "context prod"
    listed = jobctl("context", "list", "-o", "json")
    assert [item["name"] for item in json.loads(listed.out)["items"] if item["current"]] == ["prod"]
    secret = served.token.rpartition("_")[2].encode()
    assert secret not in shown.out + listed.out + jobctl("context", "show", "prod").out
    jobctl("context", "delete", "prod", code=0)
    assert jobctl("context", "list", "-o", "name").out == b"context/local\n"
    jobctl("status", code=69)


def test_the_token_of_a_context_gives_way_to_one_that_is_given(
    served: Facade, jobctl: InProcess, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    jobctl("--token", "jobd_x_y", "context", "add", "c", served.url, "--use", code=0)
    jobctl("status", code=77)
    jobctl("--token", served.token, "status", code=0)
    monkeypatch.setenv("JOBD_CONTEXT", "local")
    jobctl("status", code=69)
    jobctl("--context", "c", "--token", served.token, "status", code=0)


@pytest.mark.parametrize("name", ["local", "a b", "", "-x", "a.b"])
def test_names_that_no_context_can_have(jobctl: InProcess, home: Path, name: str) -> None:
    jobctl("context", "add", "--", name, DEAD, code=64)
    assert not home.exists()


@pytest.mark.parametrize(
    "text",
    [
        "current =",
        'current = "gone"',
        'url = "x"',
        "contexts = 1",
        "[contexts.a]\nurls = []",
        '[contexts.a]\nurls = "x"',
        '[contexts.a]\nurls = ["x"]\ntoken = 1',
    ],
)
def test_a_file_that_makes_no_sense_is_named(jobctl: InProcess, home: Path, text: str) -> None:
    home.parent.mkdir(parents=True)
    home.write_text(text)
    ran = jobctl("status", code=64)
    assert ran.err.startswith(f"jobctl: {home}: ")
    assert home.read_text() == text


def test_unknown_context_is_66(jobctl: InProcess, home: Path) -> None:
    for args in (["use", "x"], ["delete", "x"], ["show", "x"]):
        ran = jobctl("context", *args, code=66)
        assert "jobctl context list" in ran.err
    jobctl("--context", "x", "status", code=66)


# -- fail-over


def client(*urls: str, token: str = "") -> Client:
    return Client(lambda: Found("test", urls, token), timeout_s=5)


def test_a_node_that_is_gone_is_passed_over(served: Facade) -> None:
    ours = client(DEAD, served.url, token=served.token)
    assert ours.call(Ops.get_status())["name"] == "n1"
    assert ours.url == served.url
    body = {"name": "j", "type": "command", "cmd": "x"}
    made = client(DEAD, served.url, token=served.token).call(Ops.submit_job(body=body))
    assert served.api("GET", f"/jobs/{made['id']}").status == 200
    put = client(DEAD, served.url, token=served.token)
    headers = {"Content-Type": "application/octet-stream"}
    assert put.request("PUT", "/kv/a/b", body=b"1", headers=headers).status == 200
    with pytest.raises(ActorUnavailable):
        client(DEAD, "http://127.0.0.1:10").call(Ops.get_status())


def test_a_node_that_cannot_just_now_is_passed_over_with_the_same_key(
    served: Facade, other: Facade
) -> None:
    served.node.replica.broken = ReadOnly("the disk is full")
    token = served.token
    assert token == other.token
    body = {"name": "j", "type": "command", "cmd": "x"}
    ours = client(served.url, other.url, token=token)
    key = ours.call(Ops.submit_job(body=body))["id"]
    assert other.api("GET", f"/jobs/{key}").json["name"] == "j"
    other.node.replica.broken = ReadOnly("the disk is full")
    with pytest.raises(JobdError, match="full"):
        client(served.url, other.url, token=token).call(Ops.submit_job(body=body))


def test_what_is_told_at_last_is_what_a_node_said_and_first_that_it_may_hold(
    served: Facade, other: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A cluster without a majority: one node answers, another is gone."""
    body = {"name": "j", "type": "command", "cmd": "x"}
    no_majority = NoQuorum("no majority: the write was not submitted")
    monkeypatch.setattr("jobd.cli.base.client.PATIENCE_S", 0)
    served.node.replica.broken = no_majority
    with pytest.raises(JobdError, match="no majority"):
        client(served.url, DEAD, token=served.token).call(Ops.submit_job(body=body))

    unknown = OutcomeUnknown("it may still hold", idempotency_key="k", job_id="k")
    served.node.replica.broken, other.node.replica.broken = unknown, no_majority
    with pytest.raises(JobdError, match="may still hold"):
        client(served.url, other.url, token=served.token).call(Ops.submit_job(body=body))

    def pause(_: float) -> None:
        served.node.replica.broken = no_majority
        time.sleep(0.2)

    monkeypatch.setattr("jobd.cli.base.client.PATIENCE_S", 0.1)
    monkeypatch.setattr("jobd.client.runner.time", SimpleNamespace(sleep=pause))
    with pytest.raises(JobdError, match="may still hold"):
        client(served.url, token=served.token).call(Ops.submit_job(body=body))


def test_who_waits_for_long_is_told_why_once(
    served: Facade, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    pauses = iter(range(3))

    def pause(_: float) -> None:
        if next(pauses) == 2:
            served.node.replica.broken = None

    monkeypatch.setattr("jobd.cli.base.client.QUIET_S", 0)
    monkeypatch.setattr("jobd.client.runner.time", SimpleNamespace(sleep=pause))
    served.node.replica.broken = NoQuorum("no majority")
    client(served.url, token=served.token).call(
        Ops.submit_job(body={"name": "j", "type": "command", "cmd": "x"})
    )
    assert capsys.readouterr().err == "jobctl: no majority; trying again for up to 60 s\n"


def test_the_other_nodes_are_asked_for_by_who_knows_one(served: Facade) -> None:
    """Two doors of one cluster, the first of which closes while a job is submitted."""
    other = copy(served)
    other.serve(0)
    served.do(populate, served.node, "n2", f"127.0.0.1:{other.port}")
    ours = client(served.url, token=served.token)
    body = {"name": "j", "type": "command", "cmd": "x"}
    ours.call(Ops.submit_job(body=body))
    served.stop_serving()
    try:
        ours.call(Ops.submit_job(body=body))
        assert ours.url == other.url
        assert len(other.api("GET", "/jobs").json["items"]) == 2
    finally:
        other.stop_serving()
        served.serve(0)


def test_a_frozen_node_is_not_waited_for_while_there_are_others(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("jobd.client.retry.HURRY_S", 0.2)
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        url = f"http://127.0.0.1:{frozen.getsockname()[1]}"
        assert client(url, served.url, token=served.token).call(Ops.get_status())["name"] == "n1"


def test_several_urls_stand_in_one_variable(
    served: Facade, jobctl: InProcess, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JOBD_URL", f"{DEAD}, {served.url}")
    assert jobctl("status", "-o", "name").out == b"node/n1\n"


def test_a_stream_goes_on_at_another_node(served: Facade) -> None:
    emitted = served.api("POST", "/events", {"type": "x"}).json["id"]
    ours = client(DEAD, served.url, token=served.token)
    name, id_, _ = next(ours.stream(Ops.stream_events(after="0-0", types="x")))
    assert (name, id_) == ("event", emitted)


def test_what_may_have_been_received_is_not_sent_twice(served: Facade) -> None:
    """A node that takes a request and ends before it answers: only reads are repeated."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(5)
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"

        def take() -> None:
            for _ in range(2):
                accepted, _ = silent.accept()
                accepted.recv(65536)
                accepted.close()

        taking = threading.Thread(target=take)
        taking.start()
        ours = client(url, served.url, token=served.token)
        with pytest.raises(ActorUnavailable):
            ours.request("POST", "/events", body=b'{"type": "twice"}')
        assert served.api("GET", "/events?types=twice").json["items"] == []
        assert client(url, served.url, token=served.token).call(Ops.get_status())["name"] == "n1"
        taking.join()


def test_suggested_commands_name_the_chosen_context(served: Facade, jobctl: InProcess, home: Path):
    jobctl("context", "add", "prod", served.url)
    missing = ("--token", served.token, "job", "get", "missing")
    assert "`jobctl --context prod job list" in jobctl("--context", "prod", *missing).err
    suggest_options(context="prod")
    assert with_options("  jobctl job files 1") == "  jobctl --context prod job files 1"
    assert "--context" not in with_options("jobctl has no token; run `jobctl login`")
    jobctl("context", "use", "prod")
    assert "`jobctl job list" in jobctl(*missing).err


def test_suggested_commands_keep_the_url_and_data_but_no_token(served: Facade, jobctl: InProcess):
    given = ("--url", served.url, "--data", "my data", "--token", served.token)
    suggested = f"`jobctl --url {served.url} --data 'my data' job list"
    assert suggested in jobctl(*given, "job", "get", "missing").err
