"""`trigger: {stream: …}`: its defaults, and what a job of batches can't have."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core.pipeline_spec import parse_pipeline
from actors.core.spec import job_from_mapping
from actors.errors import InvalidSpec
from actors.model.spec import JobSpec, NodeLost
from actors.model.topic import Start
from actors.model.trigger import StreamSource


def read(stream: Any, **more: Any) -> JobSpec:
    job = {"name": "c", "type": "command", "cmd": "true", "trigger": {"stream": stream}}
    return job_from_mapping(job | more, now_ms=0)


def test_the_defaults() -> None:
    spec = read({"topic": "t"})
    assert spec.trigger.stream == StreamSource("t", "c", Start("latest"), 10, 5_000, 1)
    assert (spec.retry.max_attempts, spec.node_lost) == (3, NodeLost(0, "requeue"))
    assert read({"topic": "t"}, retry={"max_attempts": 1}).retry.max_attempts == 1


@pytest.mark.parametrize(
    ("stream", "more", "path"),
    [
        ("t", {}, "trigger.stream"),
        ({}, {}, "trigger.stream.topic"),
        ({"topic": "a/b"}, {}, "trigger.stream.topic"),
        ({"topic": "t", "group": "a/b"}, {}, "trigger.stream.group"),
        ({"topic": "t" * 200}, {}, "trigger.stream.group"),
        ({"topic": "t", "batch_size": 0}, {}, "trigger.stream.batch_size"),
        ({"topic": "t", "start_from": "first"}, {}, "trigger.stream.start_from"),
        ({"topic": "t"}, {"input": {}}, "input"),
        ({"topic": "t"}, {"tasks": 2}, "tasks"),
        ({"topic": "t"}, {"idempotent": False}, "idempotent"),
        ({"topic": "t"}, {"idempotency": {"key": "k"}}, "idempotency"),
        ({"topic": "t"}, {"name": "Not a name"}, "name"),
        (None, {"trigger": {"stream": {"topic": "t"}, "every": "1h"}}, "trigger.every"),
    ],
)
def test_what_is_refused(stream: Any, more: dict[str, Any], path: str) -> None:
    with pytest.raises(InvalidSpec) as refused:
        read(stream, **more)
    assert [problem.path for problem in refused.value.problems] == [f"$.{path}"]


def test_a_stream_starts_no_pipeline() -> None:
    text = b"{name: p, trigger: {stream: {topic: t}}, jobs: {a: {type: command, cmd: a}}}"
    with pytest.raises(InvalidSpec, match="not pipelines"):
        parse_pipeline(text, now_ms=0)
