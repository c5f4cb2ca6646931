"""The sizes of requests. A request at a limit succeeds, and a larger one is told that limit."""

from __future__ import annotations

import json
import random
from collections.abc import Callable
from typing import Any

import pytest

from actors import limits
from tests.integration.node_process import until
from tests.unit.limits.node import JOB, STEP
from tests.unit.limits.reaching import refused, states

Request = tuple[str, str, Any]
WEBHOOK = {"path": "in", "auth": {"scheme": "none"}}


def size(
    name: str, request: Callable[[int], Request], *, lowered: int = 0, overhead: int = 0
) -> Any:
    """Describe a limit. `request(n)` has the size n, or up to `overhead` more."""
    mark = pytest.mark.limits(**{name: lowered}) if lowered else pytest.mark.limits(name)
    return pytest.param(name, request, overhead, id=name, marks=mark)


def job(**keys: Any) -> Request:
    return "POST", "/jobs", JOB | keys


def pipeline(**steps: Any) -> Request:
    return "PUT", "/pipelines/p", {"name": "p", "jobs": steps}


def hook(**webhook: Any) -> Request:
    return "PUT", "/hooks/h", {"on": ["a:b"], "webhook": {"url": "https://a.example/", **webhook}}


def stream_job(**stream: Any) -> Request:
    return job(trigger={"stream": {"topic": "t", **stream}})


def nested(depth: int) -> Any:
    return json.loads('{"a":' * depth + "1" + "}" * depth)


def padded(request: Request, size_bytes: int) -> Request:
    method, path, body = request
    return method, path, json.dumps(body).ljust(size_bytes)


def many(prefix: str, count: int) -> list[str]:
    return [f"{prefix}{n}" for n in range(count)]


SPECS = [
    size(
        "SPEC_BYTES",
        lambda n: job(environment={"A": "x" * (n // 2)}, args=["x" * (n // 2)]),
        overhead=300,
    ),
    size("CONTENT_BYTES", lambda n: job(input="x" * (n - 2))),
    size("BODY_BYTES", lambda n: padded(job(), n), lowered=1000),
    size("SPEC_FILE_BYTES", lambda n: padded(job(), n), lowered=1000),
    size("SPEC_VALUES", lambda n: job(input=[1] * n), lowered=100, overhead=10),
    size("SPEC_DEPTH", lambda n: job(input=nested(n - 1))),
    size("TASKS", lambda n: job(tasks=n, parallelism=1, trigger={"delay": "1h"})),
    size("DURATION_MS", lambda n: job(timeout_ms=n)),
    size(
        "CONCURRENCY_KEYS", lambda n: job(concurrency=[{"key": k, "max": 1} for k in many("k", n)])
    ),
    size("RATE_STARTS", lambda n: job(concurrency={"key": "k", "max": n, "per": "1m"})),
    size("CRON_EXPRESSIONS", lambda n: job(trigger={"cron": [f"{m} 3 * * *" for m in range(n)]})),
    size(
        "CATCHUP_RUNS",
        lambda n: job(trigger={"every": "1h", "catchup": {"mode": "all", "max_runs": n}}),
    ),
    size(
        "EVENT_FILTERS",
        lambda n: job(trigger={"event": "a:b", "filter": dict.fromkeys(many("data.k", n), 1)}),
    ),
    size(
        "FILE_SOURCES",
        lambda n: job(
            files=[{"url": url, "sha256": "0" * 64} for url in many("https://a.example/f", n)]
        ),
    ),
    size("ARTIFACT_PATTERNS", lambda n: job(artifacts=many("f", n))),
    size(
        "PYTHON_DEPENDENCIES",
        lambda n: (
            "POST",
            "/jobs",
            {"name": "p", "type": "python", "code": "1", "dependencies": many("p", n)},
        ),
    ),
    size("CONSUMER_BATCH_RECORDS", lambda n: stream_job(batch_size=n)),
    size("CONSUMER_CONCURRENCY", lambda n: stream_job(concurrency=n)),
    size("PIPELINE_STEPS", lambda n: pipeline(**dict.fromkeys(many("s", n), STEP)), lowered=3),
    size(
        "PIPELINE_BYTES",
        lambda n: pipeline(a=STEP | {"input": "x" * n}),
        lowered=2000,
        overhead=500,
    ),
    size("EXPRESSION_BYTES", lambda n: pipeline(a=STEP | {"if": "1 == 1".ljust(n)})),
    size("EXPRESSION_DEPTH", lambda n: pipeline(a=STEP | {"if": "!" * n + "true"})),
    size(
        "BROADCAST_OPTIONS_BYTES",
        lambda n: (
            "POST",
            "/broadcast?wait=0",
            JOB | {"reduce": {"strategy": "sql", "query": "SELECT 1".ljust(n)}},
        ),
        lowered=1000,
        overhead=200,
    ),
    size("HOOK_BYTES", lambda n: padded(hook(), n)),
    size(
        "HOOK_BYTES",
        lambda n: padded(("PUT", "/triggers/in", {"webhook": WEBHOOK, "emit": "a:b"}), n),
    ),
    size("HOOK_HOLES", lambda n: hook(body="${event.id}" * n)),
    size("HOOK_TIMEOUT_MS", lambda n: hook(timeout=f"{n}ms")),
    size("WEBHOOK_WAIT_MS", lambda n: job(trigger={"webhook": WEBHOOK | {"wait": f"{n}ms"}})),
]
VALUES = [
    size("SECRET_BYTES", lambda n: ("PUT", "/secrets/s", b"x" * n)),
    size("VALUE_BYTES", lambda n: ("PUT", "/kv/a/b", b"x" * n), overhead=16),
    size(
        "TXN_BYTES",
        lambda n: ("POST", "/events", {"type": "a:b", "data": {"a": "x" * n}}),
        overhead=2000,
    ),
    size(
        "EVENT_DEPTH", lambda n: ("POST", "/events", {"type": "a:b", "data": nested(n)}), overhead=1
    ),
    size("TOPIC_PARTITIONS", lambda n: ("PUT", "/streams/t", {"partitions": n})),
]
QUERIES = [
    size("LIST_ITEMS", lambda n: ("GET", f"/jobs?limit={n}", None)),
    size("WAIT_S", lambda n: ("GET", f"/jobs/JOB?wait={n}s", None)),
    size("LOG_TAIL_LINES", lambda n: ("GET", f"/jobs/JOB/logs?tail={n}", None)),
    size("NODE_LOG_LINES", lambda n: ("GET", f"/nodes/n1/logs?limit={n}", None)),
    size("SUMMARY_STEPS", lambda n: ("GET", f"/jobs/summary?since={n}m&step=1m", None)),
    size("QUERY_S", lambda n: ("POST", "/query", {"sql": "SELECT 1", "timeout_s": n})),
    size("QUERY_ROWS", lambda n: ("POST", "/query", {"sql": "SELECT 1", "max_rows": n})),
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "request_of", "overhead"), SPECS + VALUES + QUERIES)
def test_a_size(node, name, request_of, overhead) -> None:
    def send(size: int) -> None:
        method, path, body = request_of(size)
        if "JOB" in path:
            node.run(job_id := node.submit())
            path = path.replace("JOB", job_id)
        node.call(method, path, body)

    most = getattr(limits, name)
    refusal = refused(name, lambda: send(most + 1))
    assert refusal.advice or refusal.code != "too_large", refusal.message
    send(most - overhead)


@pytest.mark.limits("ARGV_BYTES", "ENV_BYTES")
@pytest.mark.parametrize(
    "keys", [lambda text: {"args": [text]}, lambda text: {"environment": {"A": text}}]
)
def test_arguments_and_environment_are_told_the_limit_that_they_must_meet(node, keys) -> None:
    problem = node.api(*job(**keys("x" * max(limits.ARGV_BYTES, limits.ENV_BYTES)))).json
    assert states("SPEC_BYTES", problem["detail"])
    node.submit(**keys("x" * (limits.SPEC_BYTES - 300)))


@pytest.mark.limits(WEBHOOK_BYTES=100)
def test_a_webhook(node) -> None:
    node.call("PUT", "/triggers/in", {"webhook": WEBHOOK, "emit": "a:b"})
    refused("WEBHOOK_BYTES", lambda: node.call("POST", "/webhooks/in", b"x" * 101)).advises(
        "sender"
    )
    node.call("POST", "/webhooks/in", b"x" * 100)


def large(letter: str) -> str:
    return letter * limits.SPEC_BYTES


@pytest.mark.limits(CONTENTS_BYTES=1)
@pytest.mark.parametrize("deletes", [False, True])
def test_the_large_inputs_of_jobs(node, deletes) -> None:
    node.run(job_id := node.submit(input=large("a")))
    full = refused("CONTENTS_BYTES", lambda: node.submit(input=large("b")))
    node.submit(input="small")
    with full.remedy("delete finished jobs" if deletes else "Wait"):
        node.pass_time(10 if deletes else limits.FINISHED_KEEP_S)
        if deletes:
            node.call("DELETE", f"/jobs/{job_id}")


@pytest.mark.limits(CONTENTS_BYTES=1)
def test_modules_share_the_space_of_large_inputs(node) -> None:
    node.call("PUT", "/modules/m.js", {"code": "1"})
    with refused("CONTENTS_BYTES", lambda: node.submit(input=large("a"))).remedy("modules"):
        node.call("DELETE", "/modules/m.js")


@pytest.mark.limits(CONTENTS_BYTES=10_000)
def test_a_trigger_says_that_large_events_wait_for_space(node) -> None:
    def reasons() -> list[str | None]:
        return [node.call("GET", path)["waits"] for path in ("/triggers/test", "/hooks/h")]

    node.call("POST", "/jobs", JOB | {"trigger": {"event": "a:b"}})
    node.call("PUT", "/hooks/h", {"on": ["c:d"], "job": JOB | {"name": "hooked"}})
    node.call("PUT", "/modules/m.js", {"code": f"// {random.Random(1).randbytes(10_000).hex()}"})
    node.call("POST", "/events", {"type": "a:b", "data": {"text": large("a")}})
    node.pass_time(60)
    assert not node.stored("job")
    for reason in reasons():
        assert states("CONTENTS_BYTES", reason) and "stored modules" in reason
    node.call("DELETE", "/modules/m.js")
    until(lambda: node.pass_time(60) or node.stored("job"))
    assert reasons() == [None, None]
