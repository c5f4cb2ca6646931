"""Turn a container job's keys into its spec and its launch."""

from __future__ import annotations

from typing import Any

from actors.core.job.attempt.launch import launch
from actors.core.spec import job_from_mapping
from actors.core.supervisor.launch import Launch
from actors.model.spec import JobSpec
from actors.model.trace import SpanContext


def spec_of(keys: dict[str, Any]) -> JobSpec:
    return job_from_mapping({"name": "a", "type": "container", "image": "b", **keys}, now_ms=0)


def launch_of(keys: dict[str, Any]) -> Launch:
    attempt = {"job_id": "j", "task_index": 0, "n": 1, "fence": 1, "node": "n"}
    trace = SpanContext("0" * 32, "0" * 16)
    return launch(spec_of(keys), str, may_wait=True, trace=trace, **attempt)
