"""`trigger: {serve: …}`: its defaults, what a server can't have, and its stored form."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest

from actors.core.pipeline_spec import parse_pipeline
from actors.core.spec import job_from_mapping
from actors.core.spec.job import job_warnings
from actors.errors import InvalidSpec
from actors.model.codec import decode, encode
from actors.model.job import Attempt
from actors.model.spec import JobSpec
from actors.model.trigger import ServeSource, TriggerRecord
from jobd.api.jobs.written_job import written_job

COMMAND = {"type": "command", "cmd": "true"}
CONTAINER = {"type": "container", "image": "ollama/ollama"}


def read(serve: Any, program: dict[str, Any] = COMMAND, **more: Any) -> JobSpec:
    return job_from_mapping({"name": "s", "trigger": {"serve": serve}} | program | more, now_ms=0)


def test_a_server_can_stay_for_a_year() -> None:
    assert read({"idle": "365d"}).trigger.serve.idle_ms == 365 * 86_400_000


def test_the_defaults() -> None:
    spec = read({})
    assert spec.trigger.serve == ServeSource(0, "/", 600_000, 120_000, 1_800_000, keep_ms=300_000)
    assert spec.trigger.defines
    assert not list(job_warnings({"trigger": {"serve": {}}, "retry": {"delay": "1s"}}))


@pytest.mark.parametrize(
    ("more", "published"),
    [
        ({}, ["80"]),
        ({"ports": ["8080:80"]}, ["8080:80"]),
        ({"ports": ["80:80/udp"]}, ["80:80/udp", "80"]),
        ({"network": "host"}, None),
    ],
)
def test_a_container_publishes_its_port(more: dict[str, Any], published: list[str] | None) -> None:
    assert read({"port": 80}, CONTAINER, **more).backend.get("ports") == published


@pytest.mark.parametrize(
    ("serve", "more", "path"),
    [
        (80, {}, "$.trigger.serve"),
        ({"port": 65536}, {}, "$.trigger.serve.port"),
        ({"ready": "health"}, {}, "$.trigger.serve.ready"),
        ({"ready": "/a\r\nHost: b"}, {}, "$.trigger.serve.ready"),
        ({"idle": "0s"}, {}, "$.trigger.serve.idle"),
        ({}, {"trigger": {"serve": {}, "cron": "* * * * *"}}, "$.trigger.cron"),
        ({}, {"program": CONTAINER}, "$.trigger.serve.port"),
        ({"port": 80}, {"program": CONTAINER, "network": "none"}, "$.network"),
        ({"port": 80}, {"program": CONTAINER, "ports": [None]}, "$.ports[0]"),
        ({}, {"program": {"type": "js", "code": "1"}}, "$.trigger.serve"),
        ({}, {"tasks": 2}, "$.tasks"),
        ({}, {"expires_secs": 5}, "$.expires_secs"),
        ({}, {"idempotent": True}, "$.idempotent"),
        ({}, {"idempotency": {"key": "k"}}, "$.idempotency"),
        ({}, {"retry": {"max_attempts": 3}}, "$.retry.max_attempts"),
        ({}, {"node_lost": {"then": "requeue"}}, "$.node_lost.then"),
        ({}, {"placement": {"pool": "ray"}}, "$.trigger.serve"),
    ],
)
def test_a_mistake_is_reported_at_its_place(serve: Any, more: dict[str, Any], path: str) -> None:
    with pytest.raises(InvalidSpec) as raised:
        read(serve, **more)
    assert [problem.path for problem in raised.value.problems] == [path]


def test_a_pipeline_is_no_server() -> None:
    text = b"{name: p, trigger: {serve: {}}, jobs: {a: {type: command, cmd: id}}}"
    with pytest.raises(InvalidSpec, match="only a job can be a server"):
        parse_pipeline(text, now_ms=0)


@pytest.mark.parametrize(
    ("kind", "plain", "added"),
    [
        ("trigger", TriggerRecord(principal="p", created_ms=1, updated_ms=1), "serve"),
        ("spec", JobSpec(name="s", type="js", backend={"code": "1"}), "server"),
        ("attempt", Attempt("n", 0, "s", 1), "port"),
    ],
)
def test_records_from_before_servers_open(kind: str, plain: Any, added: str) -> None:
    stored = encode(plain)
    older = msgspec.msgpack.decode(stored[1:])[: plain.__struct_fields__.index(added)]
    assert decode(kind, b"\x05" + msgspec.msgpack.encode(older)) == plain


def test_a_server_without_a_stored_yield_after_opens() -> None:
    usual = TriggerRecord(principal="p", created_ms=1, updated_ms=1, serve=ServeSource())
    older = msgspec.msgpack.decode(encode(usual)[1:])
    older[usual.__struct_fields__.index("serve")] = [0, "/", 600_000, 120_000, 1_800_000]
    assert decode("trigger", b"\x06" + msgspec.msgpack.encode(older)) == usual


@pytest.mark.parametrize(
    ("serve", "warm_s"), [({}, 300), ({"idle": "1m"}, 60), ({"yield_after": "10s"}, 10)]
)
def test_the_time_that_an_interrupted_job_waits_survives_an_export(serve, warm_s) -> None:
    spec = read(serve)
    assert spec.trigger.serve.warm_ms == warm_s * 1000
    assert job_from_mapping(written_job(spec), now_ms=0).trigger == spec.trigger
