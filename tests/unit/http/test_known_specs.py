"""Similar jobs share their parsed spec and their code, and nobody can tell the difference."""

from __future__ import annotations

import json
from typing import Any

import pytest

from actors import limits
from actors.core.history.history import EndedJob, Position, read_items
from actors.core.history.history_source import next_batch
from actors.model import keys
from jobd.client import Client
from jobd.client.repeated_spec import RepeatedSpec
from tests.unit.http.facade import Answer, Facade
from tests.unit.http.jobs import SPEC, evict_keys

TYPED = SPEC | {"input_schema": {"items": {"type": "integer"}}}
CALL = {"name": "f", "type": "python", "function": "f", "code": "def f(): ...".ljust(20_000)}


def post(served: Facade, body: Any, base: str = "", **more: Any) -> Answer:
    more["headers"] = {"Content-Type": "application/json", **more.get("headers", {})}
    return served.api("POST", f"/jobs?base={base}" if base else "/jobs", body, **more)


def base_of(served: Facade, spec: Any) -> str:
    return post(served, spec).headers["JobD-Base"]


def stored(served: Facade, answer: Answer) -> Any:
    return served.api("GET", f"/jobs/{answer.json['id']}").json["spec"]


@pytest.mark.slow
def test_a_known_base_changes_no_verdict(served):
    inputs = ["[2]", "null", '["a"]', '{"a":1,"a":2}', "1e999", "9" * 30, "[" * 40 + "]" * 40]
    for i, text in enumerate([*inputs, '"\\ud800"', '1, "input": 2', '1, "priority": 2']):
        spec = TYPED | {"name": f"job-{i}", "environment": {"A": "$B"}, "input": 0}
        body = (json.dumps(spec).removesuffix("0}") + text + "}").encode()
        first = post(served, body)
        base_of(served, spec)
        second = post(served, body)
        assert first.status == second.status, text
        for key in ("detail", "warnings"):
            assert first.json.get(key) == second.json.get(key)
        assert first.status != 202 or stored(served, first) == stored(served, second)


def test_each_input_fills_in_the_keys(served):
    limited = SPEC | {"concurrency": [{"key": "k-${input.n}", "max": 1}], "input": {"n": 1}}
    answer = post(served, {"input": {"n": 2}}, base_of(served, limited))
    assert stored(served, answer)["concurrency"][0]["key"] == "k-2"


def test_a_short_request_can_be_repeated_in_full(served):
    base, key = base_of(served, TYPED | {"input": [1]}), {"Idempotency-Key": "once"}
    short = post(served, {"input": [2]}, base, headers=key)
    assert stored(served, short)["input"] == [2]
    served.node.gateway.jobs.specs._bases.clear()
    assert post(served, TYPED | {"input": [2]}, headers=key).json["id"] == short.json["id"]
    assert post(served, {"input": [3]}, base, headers=key).json["type"].endswith("mismatch")
    assert post(served, {"input": ["a"]}, base).status == 422
    assert "the body must be" in post(served, {"input": [], "priority": 1}, base).json["detail"]


def test_a_base_belongs_to_its_token(served):
    base = base_of(served, SPEC)
    other = served.api("POST", "/tokens", {"name": "other", "scopes": ["run"]}).json["token"]
    assert post(served, {}, base, token=other).status == 404
    assert post(served, {}, base).status == 202


@pytest.mark.limits("KNOWN_SPECS")
def test_the_client_sends_a_spec_again_once_the_node_has_forgotten_it(served, monkeypatch):
    monkeypatch.setattr(limits, "KNOWN_SPECS", 1)
    repeated, labels = RepeatedSpec(), {"a": "1"}
    with Client(served.url, token=served.token) as client:

        def submit(value):
            job = client.run(repeated.submit(CALL | {"labels": labels, "input": value}))
            spec = client.get_job(job).spec
            assert (spec["input"], spec["labels"]) == (value, labels)

        submit(1)
        short = next(repeated.submit(CALL | {"labels": labels, "input": 2})).request
        assert short.body == b'{"input":2}'
        submit(2)
        base_of(served, SPEC)
        assert post(served, short.body, dict(short.query)["base"]).status == 404
        submit(3)
        labels["a"] = "2"
        submit(4)


@pytest.mark.limits("CODE_BYTES")
def test_code_may_exceed_a_spec(served):
    large = CALL | {"code": "pass".ljust(limits.CODE_BYTES - 2)}
    assert stored(served, post(served, large))["backend"]["code"] == large["code"]
    assert post(served, large | {"code": large["code"] + " "}).status == 413
    assert post(served, large | {"trigger": {"every": "1h"}}).status == 413


def test_the_history_keeps_shared_code(served):
    answer = post(served, CALL)
    job_id, state, before = answer.json["id"], served.node.state, stored(served, answer)
    served.api("POST", f"/jobs/{job_id}/cancel", {})
    finished = [(state.revision, keys.job(job_id))]
    (ended,) = read_items(next_batch(state, Position(), finished, [], state.revision + 1))
    assert isinstance(ended, EndedJob) and 0 < len(ended.code) < 1000
    served.node.past.jobs[job_id] = ended
    evict_keys(served, job_id, [keys.job(job_id)])
    assert stored(served, answer) == before
    assert "def f()" in served.api("GET", f"/jobs/{job_id}/source").json["source"]
