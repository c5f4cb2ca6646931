"""Two nodes decide for one run at once: of what excludes one another, one commits."""

from __future__ import annotations

import json
import re
from typing import Any

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core import dag
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.store.txn import Txn
from actors.errors import InvalidSpec
from actors.model import keys
from actors.model.codec import encode
from actors.model.pipeline import Pipeline
from tests.unit.pipelines.world import JOB, World


def test_what_another_node_has_started_is_not_started_again() -> None:
    run = World({"a": JOB})
    behind = run.standing
    run.commit(run.advance())
    job_id = run.step("a").job
    assert run.conflicts(run.advance(behind))  # the view has the step, what was told of it has not
    assert run.step("a").job == job_id


def test_a_stop_does_not_pass_over_what_another_node_has_started() -> None:
    run = World({"a": JOB})
    behind = run.standing
    run.commit(run.advance())
    run.commit(dag.stop(run.state, run.run_id, "test", run.now))
    assert run.conflicts(run.advance(behind))
    assert run.step("a").state == "running"


def test_an_answer_is_not_undone_by_a_timeout() -> None:
    run = World({"a": {"gate": {"timeout": "10s", "on_timeout": "reject"}}})
    run.commit(run.advance())
    behind = run.standing
    answer = dag.answer_gate(
        run.state, run.run_id, "a", approve=True, by="me", comment="", now_ms=run.now
    )
    run.commit(answer)
    run.now += 10_000
    assert run.conflicts(run.advance(behind))
    assert run.step("a").state == "succeeded"


@pytest.mark.parametrize("asked", ["", "timeout"], ids=["late", "by a person"])
def test_the_time_of_a_run_is_not_that_of_a_run_within(asked: str) -> None:
    run = World({"a": {"pipeline": "child"}}, timeout="10s")
    run.define("child", {"b": JOB})
    run.go_on()
    parent, child = run.run_id, run.step("a").run
    if asked:
        run.commit(dag.stop(run.state, parent, asked, run.now))
    else:
        run.now += 10_000
    for run.run_id in (child, parent, child, parent):
        run.go_on()
    assert run.step("a").state == "cancelled"
    assert run.step("a").detail == f"run {parent}: timeout"
    assert (run.run.state, run.run.reason) == (
        ("cancelled", "cancelled") if asked else ("failed", "timeout")
    )
    assert run.run.detail == (asked or "the run exceeded its timeout of 10s")


def test_the_time_of_a_run_is_not_that_of_its_last_steps() -> None:
    run = World({"a": JOB}, timeout="10s", **{"finally": {"x": JOB}})
    run.go_on()
    run.end_job("a")
    run.go_on()
    run.now += 20_000
    assert run.advance() is None
    run.commit(dag.stop(run.state, run.run_id, "enough", run.now, again=True))
    run.go_on()
    assert not run.run.stop_finally  # it was the first who asked


def test_a_map_says_what_failed_in_it() -> None:
    over = [{"x": 1}, {"y": 2}, {"z": 3}]
    run = World({"a": {**JOB, "args": ["${item.x}"], "map": {"over": over}}})
    run.go_on()
    run.end_job("a", index=0)
    run.go_on()
    told = "1 of 3 items succeeded, 3 needed; item 1: template: item 1 has no .x"
    assert run.step("a").detail == told


def test_a_map_does_not_repeat_the_reason_of_an_item() -> None:
    run = World({"a": {**JOB, "map": {"over": [1]}}})
    run.go_on()
    run.finish(run.claim(run.step("a", 0).job), "failed", exit_code=7)
    run.go_on()
    assert run.step("a").detail.endswith("; item 0: exit code 7")


def test_a_run_says_with_what_its_step_failed() -> None:
    run = World({"a": JOB})
    run.go_on()
    run.finish(run.claim(run.step("a").job), "failed", exit_code=7)
    run.go_on()
    assert (run.step("a").detail, run.run.detail) == ("exit code 7", "a failed (exit code 7)")


def test_a_gate_that_time_approved_has_an_output_of_the_same_form() -> None:
    asked = {**JOB, "args": ["${steps.a.output.approved_by}", "${steps.a.output.comment}"]}
    run = World({"a": {"gate": {"timeout": "10s", "on_timeout": "approve"}}, "b": asked})
    run.go_on()
    run.now += 10_000
    run.go_on()
    assert run.spec_of("b").argv[1:] == ("", "the gate timed out: approve")


@pytest.mark.parametrize("end_first", [False, True])
def test_a_map_does_not_end_while_a_member_of_it_is_made(
    end_first: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "ADVANCE_OPS", 1)
    run = World({"a": {**JOB, "map": {"over": [1, 2, 3]}}, "b": JOB})
    for _ in range(3):  # the run begins, its step, the first member
        run.commit(run.advance())
    second = run.advance()
    run.end_job("a", "failed", 0)
    monkeypatch.setattr(limits, "ADVANCE_OPS", 400)
    end = run.advance()
    for txn, holds in zip(
        (end, second) if end_first else (second, end), (True, False), strict=True
    ):
        assert run.conflicts(txn) is not holds
    assert run.step("a").state == ("failed" if end_first else "running")
    assert (run.step("a", 1) is None) is end_first


@pytest.mark.parametrize(("steps", "jobs"), [(10_000, [5]), (1, [1, 1, 1, 1, 1])])
def test_items_that_take_long_to_check_are_parted(
    steps: int, jobs: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Ten thousand of them would hold the node up for minutes."""
    monkeypatch.setattr(limits, "ADVANCE_STEPS", steps)
    schema = {"allOf": [{"type": "integer"}] * 20}
    run = World({"a": {**JOB, "map": {"over": [1, 2, 3, 4, 5]}, "input_schema": schema}})
    made = []
    while (txn := run.advance()) is not None:
        run.commit(txn)
        made.append(sum(key.startswith("job/") for key, _ in txn.ops))
    assert [count for count in made if count] == jobs


def test_data_never_names_a_secret() -> None:
    given = {"secret": "prod"}
    step = {**JOB, "environment": {"A": "${inputs.x}", "B": {"secret": "mine"}}}
    whole = {**JOB, "environment": "${inputs.y}"}
    inputs: dict[str, Any] = {"properties": {"x": {}, "y": {}}}
    run = World({"a": step, "b": whole}, inputs=inputs, given={"x": given, "y": {"A": given}})
    run.go_on()
    assert run.spec_of("a").secrets == {"B": "mine"}
    assert run.spec_of("b").secrets == {}
    assert run.spec_of("a").environment == {"A": '{"secret":"prod"}'}
    assert run.spec_of("b").environment == {"A": '{"secret":"prod"}'}


def test_a_relative_directory_is_refused_where_it_is_written_and_where_it_is_filled_in() -> None:
    with pytest.raises(InvalidSpec, match="expected an absolute path"):
        World({"a": {**JOB, "cwd": "srv"}})
    inputs = {"properties": {"x": {"type": "string"}}}
    run = World({"a": {**JOB, "cwd": "${inputs.x}"}}, inputs=inputs, given={"x": "srv"})
    run.go_on()
    assert (run.step("a").state, run.step("a").reason) == ("failed", "spec")
    run.begin({"x": "/srv"})
    run.go_on()
    assert run.spec_of("a").cwd == "/srv"


def test_a_relative_directory_of_a_stored_definition_still_starts_at_the_root() -> None:
    run = World({"a": JOB})
    spec = pipeline_from_mapping({"name": "p", "jobs": {"a": JOB}}, now_ms=0).spec
    (step,) = spec.steps
    run.store(replace(spec, steps=(replace(step, job={**step.job, "cwd": "srv"}),)))
    run.begin()
    run.go_on()
    assert run.spec_of("a").cwd == "/srv"


@pytest.mark.parametrize(
    ("output", "why"),
    [
        ("99999999999999999999", "does not fit in 64 bits"),
        ("1e999", "expected JSON, got Infinity"),
        ("[" * 40 + "]" * 40, "SPEC_DEPTH"),
        ("[" * 970 + "]" * 970, "recursion|SPEC_DEPTH"),  # Python 3.11 runs out of stack first
    ],
)
def test_a_run_ends_whatever_it_puts_out(output: str, why: str) -> None:
    run = World(
        {"a": JOB, "b": {**JOB, "args": ["x ${steps.a.output}"], "continue_on_failure": True}},
        inputs={"properties": {"x": {}}},
        outputs={"n": "${steps.a.output}"},
        given={"x": "x" * 40_000},
    )
    run.go_on()
    run.end_job("a", output=output)
    run.go_on()
    if run.step("b").state == "running":
        run.end_job("b")
        run.go_on()
    assert (run.run.state, run.run.reason) == ("failed", "outputs")
    assert re.search(why, run.run.detail)
    assert len(encode(run.run)) <= limits.VALUE_BYTES


def test_a_run_has_room_left_for_its_end() -> None:
    labels = {f"k{i:03}": "v" * 194 for i in range(320)}
    run = World({"a": JOB})
    spec = pipeline_from_mapping({"name": "q", "jobs": {"a": JOB}, "labels": labels}, now_ms=0).spec
    digest, ops = dag.define(spec)
    record = Pipeline(definition=digest, steps=1, updated_ms=0)
    run.commit(Txn((), (*ops, (keys.pipeline("q"), encode(record)))))
    begun = dag.trigger(run.state, "q", run_id=run.new_id(), inputs=None, now_ms=run.now)
    assert isinstance(begun, dag.NotBegun)
    assert "VALUE_BYTES" in begun.detail


@pytest.mark.parametrize("given", ["99999999999999999999", "[" * 40 + "]" * 40])
def test_inputs_that_no_run_can_carry_begin_none(given: str) -> None:
    run = World({"a": JOB}, inputs={"properties": {"x": {}}})
    inputs = {"x": json.loads(given)}
    begun = dag.trigger(run.state, "p", run_id=run.new_id(), inputs=inputs, now_ms=run.now)
    assert isinstance(begun, dag.NotBegun)
    assert begun.reason == "inputs"


@pytest.mark.parametrize(
    ("outcome", "stop", "state"),
    [
        ("succeeded", "late", "succeeded"),  # nothing is left that a stop could end
        ("succeeded", "early", "cancelled"),
        ("failed", "late", "failed"),
        ("passed over", "", "succeeded_with_warnings"),
    ],
)
def test_the_last_steps_are_told_what_the_run_comes_to(outcome: str, stop: str, state: str) -> None:
    told = {**JOB, "args": ["${run.state}"]}
    run = World(
        {"a": {**JOB, "continue_on_failure": outcome == "passed over"}, "b": {**JOB, "needs": "a"}},
        **{"finally": {"x": JOB, "y": {**told, "needs": "x"}, "z": {**told, "map": {"over": [1]}}}},
    )
    run.go_on()
    if stop == "early":
        run.commit(dag.stop(run.state, run.run_id, "enough", run.now))
    run.end_job("a", "succeeded" if outcome == "succeeded" else "failed")
    run.go_on()
    if run.step("b").state == "running":
        run.end_job("b")
        run.go_on()
    if stop == "late":
        run.commit(dag.stop(run.state, run.run_id, "enough", run.now))
        run.go_on()
    run.end_job("x")
    run.go_on()
    assert run.spec_of("y").argv[1:] == run.spec_of("z", 0).argv[1:] == (state,)
    run.end_job("y")
    run.end_job("z", index=0)
    run.go_on()
    assert run.run.state == state


def test_a_rerun_takes_over_what_lies_behind_an_omitted_step() -> None:
    run = World(
        {
            "build": JOB,
            "undo": {**JOB, "depends": "build.failed"},
            "tell": {**JOB, "depends": "build.ended && undo.ended"},
            "ship": {**JOB, "needs": "tell"},
        }
    )
    run.go_on()
    for name, outcome in (("build", "succeeded"), ("tell", "succeeded"), ("ship", "failed")):
        run.end_job(name, outcome)
        run.go_on()
    earlier = run.run_again()
    states = {name: run.step(name).state for name in ("build", "undo", "tell", "ship")}
    assert states == {
        "build": "succeeded",
        "undo": "omitted",
        "tell": "succeeded",
        "ship": "running",
    }
    assert run.step("tell").reused == earlier


def test_a_rerun_runs_the_items_again_that_did_not_succeed() -> None:
    items = {**JOB, "map": {"over": "${steps.list.output}", "parallelism": 2}}
    run = World({"list": JOB, "each": items, "sum": {**JOB, "input_from": {"job": "each"}}})
    run.go_on()
    run.end_job("list", output="[1, 2, 3]")
    run.go_on()
    for index, outcome in ((0, "succeeded"), (1, "succeeded"), (2, "failed")):
        run.end_job(
            "each", outcome, index, output=f"{index + 1}0" if outcome == "succeeded" else ""
        )
        run.go_on()
    first = run.run_again()
    assert [run.step("each", index).reused for index in range(3)] == [first, first, ""]
    run.end_job("each", "failed", 2)
    run.go_on()
    run.run_again()
    assert [run.step("each", index).reused for index in range(3)] == [first, first, ""]
    run.end_job("each", "succeeded", 2, output="30")
    run.go_on()
    assert run.spec_of("sum").input == [10, 20, 30]
    run.end_job("sum", "failed")
    run.go_on()
    run.run_again("each")
    assert [run.step("each", index).state for index in range(2)] == ["running", "running"]


def test_a_rerun_runs_all_items_again_where_their_list_may_be_another() -> None:
    items = {**JOB, "map": {"over": "${steps.list.output}"}, "depends": "list.ended"}
    run = World({"list": {**JOB, "continue_on_failure": True}, "each": items})
    run.go_on()
    run.end_job("list", output="[1, 2]")
    run.go_on()
    run.end_job("each", index=0)
    run.end_job("each", "failed", index=1)
    run.go_on()
    run.run_again("list")
    run.end_job("list", output="[3, 4]")
    run.go_on()
    assert [run.step("each", index).state for index in range(2)] == ["running", "running"]


def test_a_map_may_go_over_all_that_another_one_has_put_out() -> None:
    """That list is not a part of any record, so what a job can hold is not a bound for it."""
    each = {**JOB, "map": {"over": [0, 1, 2, 3, 4]}}
    run = World({"a": each, "b": {**JOB, "map": {"over": "${steps.a.output}"}}})
    run.go_on()
    for index in range(5):
        run.end_job("a", index=index, output=json.dumps("x" * 46_000))
    run.go_on()
    assert (run.step("b").state, run.step("b").members) == ("running", 5)
