"""Inputs and outputs that are larger than a record go through a run whole, and go with it."""

from __future__ import annotations

import hashlib
import random
import string
from collections import OrderedDict
from typing import Any

import msgspec
import pytest

from actors import limits
from actors.core import dag, job
from actors.core.consensus.group import check_bounds
from actors.core.dag import definition
from actors.core.records.buckets import HOUR_MS
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.job import Output
from actors.model.level import Level
from tests.support.payloads import github_push, stripe_invoice
from tests.unit.pipelines.world import JOB, World

PUSH, INVOICE = github_push(), stripe_invoice()
ANY: dict[str, Any] = {"properties": {"push": {}}}


def world(jobs: dict[str, Any], given: Any, **more: Any) -> World:
    run = World(jobs, given=given, **more)
    run.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    run.go_on()
    return run


def input_of(run: World, step: str, index: int | None = None) -> Any:
    return job.whole(run.state, run.spec_of(step, index)).input


def end_with(run: World, step: str, value: Any) -> None:
    """End the job of a step with an output that is a file."""
    data = msgspec.json.encode(value)
    output = Output(None, len(data), hashlib.sha256(data).hexdigest())
    run.finish(run.claim(run.step(step).job), output=output, data=data)
    run.go_on()


def evict(run: World, *run_ids: str) -> None:
    """Let finished runs and all jobs leave the store."""
    run.now += HOUR_MS
    jobs = [keys.last(key) for key, _ in run.state.scan("job/")]
    while (txn := dag.evict_runs(run.state, run_ids, now_ms=run.now)) is not None:
        run.commit(txn)
    while (txn := job.evict(run.state, jobs, now_ms=run.now)) is not None:
        run.commit(txn)


def test_they_are_handed_from_step_to_step() -> None:
    steps = {
        "a": {**JOB, "input": "${inputs.push}"},
        "b": {**JOB, "input_from": {"invoice": {"job": "a"}}},
    }
    outputs = {"of_a": "${steps.a.output}", "push": "${inputs.push}"}
    run = world(steps, {"push": PUSH}, inputs=ANY, outputs=outputs)
    assert input_of(run, "a") == PUSH
    end_with(run, "a", INVOICE)
    assert input_of(run, "b") == {"invoice": INVOICE}
    end_with(run, "b", None)
    assert dag.whole_run(run.state, run.run).outputs == {"of_a": INVOICE, "push": PUSH}
    summary = dag.summary_of(run.state, run.run_id)
    assert summary is not None
    assert summary.run.inputs == {"push": PUSH}

    earlier = run.run_again("start")
    assert input_of(run, "a") == PUSH
    run.commit(dag.stop(run.state, run.run_id, "test", run.now))
    run.go_on()
    evict(run, earlier, run.run_id)
    assert [run.state.count(kind) for kind in ("run", "job", "content", "reference")] == [0] * 4


@pytest.mark.limits("CONTENTS_RESERVE_BYTES")
def test_a_run_under_way_has_a_reserve(monkeypatch: pytest.MonkeyPatch) -> None:
    steps = {"a": JOB, "b": {**JOB, "input_from": {"job": "a"}}}
    run = world(steps, {}, outputs={"of_a": "${steps.a.output}"})
    monkeypatch.setattr(limits, "CONTENTS_BYTES", 0)
    end_with(run, "a", INVOICE)
    assert input_of(run, "b") == INVOICE
    end_with(run, "b", PUSH)
    assert dag.whole_run(run.state, run.run).outputs == {"of_a": INVOICE}

    monkeypatch.setattr(limits, "CONTENTS_RESERVE_BYTES", 0)
    run = world(steps, {})
    end_with(run, "a", INVOICE)
    assert run.step("b").state == "failed"
    assert run.step("b").detail.endswith("the store was too full to hold it (CONTENTS_BYTES)")


@pytest.mark.limits("CONTENTS_RESERVE_BYTES")
def test_the_reserve_returns_when_runs_leave_the_store(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "CONTENTS_BYTES", 0)
    monkeypatch.setattr(limits, "CONTENTS_RESERVE_BYTES", 1)  # room for one value
    run = world({"a": JOB, "b": {**JOB, "input_from": {"job": "a"}}}, {})
    end_with(run, "a", PUSH)
    end_with(run, "b", None)
    first = run.run_again("start")
    end_with(run, "a", INVOICE)
    assert run.step("b").state == "failed"

    second = run.run_again("start")
    evict(run, first, second)
    end_with(run, "a", INVOICE)
    assert input_of(run, "b") == INVOICE


@pytest.mark.slow
def test_those_that_fill_a_transaction_are_started_by_several() -> None:
    letters = [letter for letter in string.printable[:94] if letter not in '"\\']
    text = "".join(random.Random(1).choices(letters, k=900_000))
    steps = {f"s{n}": {**JOB, "input": {"n": n, "push": "${inputs.push}"}} for n in range(3)}
    run = World(steps, given={"push": text}, inputs=ANY)
    commits = 0
    while (txn := run.advance()) is not None:
        check_bounds(txn)
        run.commit(txn)
        commits += 1
    assert commits == len(steps)
    for n in range(len(steps)):
        assert input_of(run, f"s{n}") == {"n": n, "push": text}


@pytest.mark.slow
def test_a_definition_of_almost_a_mebibyte_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    steps = {f"s{n}": {**JOB, "args": [f"{n:03}" * 330]} for n in range(900)}
    run = World(steps)
    digest = run.run.definition
    monkeypatch.setattr(definition, "_plans", OrderedDict())
    plan = dag.plan_of(run.state, digest)
    assert plan is not None
    assert len(plan.spec.steps) == len(steps)
    head = run.state.get(keys.definition(digest))
    assert head is not None
    assert limits.PIPELINE_BYTES > head.record.size_bytes > 900_000
