"""A pipeline never goes on with a value that it knows is wrong, unless it ignores the code."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core import dag
from actors.core.job.origin.input import with_input
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.spec.job import job_from_mapping, with_other_input
from actors.errors import InvalidInput, InvalidSpec
from tests.unit.pipelines.world import JOB, World, after

SKIPPED = JOB | {"if": "false", "artifacts": ["out"]}
REMOVE = JOB | {"args": ["/data/${inputs.customer}"]}
CUSTOMER = {"properties": {"customer": {}}}
DAY = {"properties": {"day": {"format": "date"}}}
TAKES_DAY = {"input_from": {"job": "a"}, "input_schema": DAY}
PATH = "/data/${steps.a.output.dir}"
NIGHTLY = {"schedule": "0 3 * * *"}

# The output of `a`, the keys of `b`, the code, and the state of `b` if that code is ignored.
ROWS = [
    ("1", REMOVE, "missing_value", "running"),
    ("1", {"input": {"paths": ["-${inputs.customer}"]}}, "missing_value", "running"),
    ("1", {"map": {"over": ["-${inputs.customer}"]}}, "missing_value", "running"),
    ("1", {"trigger": {"event": "paid${inputs.customer}"}}, "missing_value", "waiting"),
    ('{"dir": null}', {"environment": {"DIR": PATH}}, "missing_value", "running"),
    ("", {"map": {"over": "${steps.a.output}"}}, "empty_output", "succeeded"),
    ("", {"input_from": {"job": "a"}}, "empty_output", "running"),
    ("", {"args": ["-${steps.a.output}"]}, "empty_output", "running"),
    ("", {"if": "!steps.a.output.dirty"}, "empty_output", "running"),
    ("true", {"if": "steps.a.output != 'true'"}, "mismatched_types", "running"),
    ('"3"', {"if": "steps.a.output < 5"}, "mismatched_types", "skipped"),
    ("[]", {"if": "steps.a.output == 1 || steps.a.output == ''"}, "mismatched_types", "skipped"),
    ('{"day": "31.12.2026"}', TAKES_DAY, "malformed_date", "running"),
]


@pytest.mark.parametrize("section", ["jobs", "finally"])
@pytest.mark.parametrize(("output", "keys", "code", "old_state"), ROWS)
def test_a_wrong_value_fails_its_step(output, keys, code, old_state, section) -> None:
    def step_b(of_step: list[str], of_pipeline: list[str]) -> Any:
        steps = {"jobs": {"a": JOB}, "finally": {}}
        steps[section]["b"] = JOB | keys | {"needs": "a", "ignore": of_step}
        world = World(**steps, inputs=CUSTOMER, ignore=of_pipeline).upgraded()
        world.go_on()
        world.end_job("a", output=output)
        world.go_on()
        return world.step("b")

    failed = step_b([], ["unused_gpu"])
    assert (failed.state, failed.job, failed.warnings) == ("failed", "", ())
    assert failed.detail.endswith(f"`ignore: [{code}]`")
    assert step_b([code], []).state == step_b([], [code]).state == old_state


@pytest.mark.parametrize(
    ("output", "keys"),
    [
        ("null", {"args": ["${steps.a.output}"]}),
        ('""', {"args": ["/data/${steps.a.output}"]}),
        ("{}", {"if": "steps.a.output.n != 1"}),
        ("", {"if": "steps.a.output == null"}),
        ("true", {"if": "steps.a.output == 'true' || steps.a.output == true"}),
        ("1.10", {"if": "steps.a.output == 1.1"}),
    ],
)
def test_a_correct_value_passes(output: str, keys: dict[str, Any]) -> None:
    assert after(output, **keys).step("b").state == "running"


def test_only_the_item_with_a_gap_fails() -> None:
    world = World({"b": JOB | {"map": {"over": ["x", None]}, "args": ["/data/${item}"]}})
    world.go_on()
    assert [world.step("b", index).state for index in range(2)] == ["running", "failed"]


def test_an_optional_step_may_pass_null_on_but_not_put_it_into_text() -> None:
    optional = JOB | {"depends": "a.succeeded || a.skipped"}
    whole = optional | {"input": "${steps.a.output.dir}"}
    world = World({"a": SKIPPED, "b": whole, "c": optional | {"args": [PATH]}})
    assert (world.play(), world.step("c").state) == ({"b"}, "failed")


def test_a_skip_leaves_out_the_clean_ups_and_outputs_that_need_its_results() -> None:
    final = {
        "remove": JOB | {"args": [PATH]},
        "upload": JOB | {"files": [{"step": "a"}]},
        "tell": JOB | {"needs": "a", "args": ["a: ${steps.a.state}", "${steps.a.output}"]},
    }
    outputs = {"paths": [PATH, "${steps.b.job}/log"], "state": "is ${steps.a.state}"}
    world = World({"a": SKIPPED, "b": JOB | {"needs": "a"}}, outputs=outputs, **{"finally": final})
    assert (world.play(), world.run.state) == ({"tell"}, "succeeded")
    assert world.run.outputs == {"paths": [None, None], "state": "is skipped"}


def test_a_clean_up_fails_if_a_failure_has_prevented_its_value() -> None:
    jobs = {"first": JOB, "a": JOB | {"needs": "first"}}
    world = World(jobs, **{"finally": {"remove": JOB | {"args": [PATH]}}})
    assert (world.play({"first"}), world.step("remove").state) == ({"first"}, "failed")


def test_a_gap_in_its_outputs_fails_a_run() -> None:
    world = World({"a": JOB}, inputs=CUSTOMER, outputs={"dir": "/data/${inputs.customer}"})
    world.play()
    assert (world.run.state, world.run.reason) == ("failed", "outputs")


def test_a_malformed_date_starts_no_run() -> None:
    def start(day: str, schema: Any = DAY, **more: Any) -> Any:
        world = World({"a": JOB}, inputs=schema, **more)
        return dag.trigger(world.state, "p", run_id=world.new_id(), inputs={"day": day}, now_ms=0)

    assert start("31.12.2026").detail.startswith('$.day: "31.12.2026" is not a date')
    assert start("${x}").reason == start("").reason == "inputs"
    optional = {"properties": {"day": {"format": "date", "default": ""}}}
    for begun in (
        start("2026-12-31"),
        start("", optional),
        start("1.2.", ignore=["malformed_date"]),
    ):
        assert not isinstance(begun, dag.NotBegun)


def test_a_malformed_date_starts_no_job() -> None:
    job, wrong = JOB | {"name": "j", "input_schema": DAY, "input": {}}, {"day": "31.12.2026"}
    with pytest.raises(InvalidSpec, match="is not a date"):
        job_from_mapping(job | {"input": wrong}, now_ms=0)
    with pytest.raises(InvalidInput, match="is not a date"):
        with_input(job_from_mapping(job, now_ms=0), wrong)
    assert with_other_input(job_from_mapping(job, now_ms=0), b'{"day": "1.2."}') is None
    assert job_from_mapping(job | {"input": wrong}, now_ms=0, is_stored=True)
    allowed = job | {"input": wrong, "ignore": ["malformed_date"]}
    assert with_input(job_from_mapping(allowed, now_ms=0), wrong).input == wrong


def saved(step: dict[str, Any], first: Any = None, **more: Any) -> Any:
    jobs = {"a": JOB | (first or {}), "b": JOB | step}
    return pipeline_from_mapping({"name": "p", "jobs": jobs, "inputs": CUSTOMER} | more, now_ms=0)


FLAG = {"properties": {"dry": {"type": "boolean"}}}
CERTAIN = [
    ("missing_value", REMOVE, NIGHTLY),
    ("missing_value", REMOVE | {"needs": "a"}, {"trigger": {"event": "order:paid"}}),
    ("mismatched_types", {"if": "inputs.dry != 'true'"}, {"inputs": FLAG}),
    ("mismatched_types", {"if": "steps.a.output > 1"}, {"first": {"output_format": "text"}}),
    ("mismatched_types", {"if": "steps.a.output.dry == 1"}, {"first": {"output_schema": FLAG}}),
    ("mismatched_types", {"if": "steps.a.output == 1"}, {"first": {"map": {"over": [1]}}}),
    ("malformed_date", {"input_schema": DAY, "input": {"day": "1.2."}}, {}),
    ("malformed_date", {}, {"inputs": {"properties": {"day": {"format": "date", "default": "1"}}}}),
    ("malformed_date", {}, {"inputs": DAY, "schedule": {"cron": "@daily", "inputs": {"day": "x"}}}),
]


@pytest.mark.parametrize(("code", "step", "more"), CERTAIN)
def test_a_certain_failure_is_refused_when_it_is_saved(code, step, more) -> None:
    with pytest.raises(InvalidSpec, match=rf"`ignore: \[{code}\]`"):
        saved(step, **more)
    assert saved(step, **more, ignore=[code])
    assert not step or saved(step | {"ignore": [code]}, **more)


@pytest.mark.parametrize(
    ("step", "more"),
    [
        (REMOVE, {}),
        (REMOVE | {"if": "inputs.customer"}, NIGHTLY),
        (REMOVE | {"depends": "a.failed"}, NIGHTLY),
        (REMOVE | {"needs": "a"}, NIGHTLY | {"first": {"if": "inputs.customer"}}),
        (REMOVE, NIGHTLY | {"inputs": {"properties": {"customer": {"default": ""}}}}),
        (REMOVE, {"schedule": {"cron": "@daily", "inputs": {"customer": "x"}}}),
        ({"args": ["${inputs.customer}"]}, NIGHTLY),
        (
            {"args": ["-${inputs.event.id}"]},
            {"trigger": {"event": "order:paid"}, "inputs": {"properties": {"event": {}}}},
        ),
        ({"if": "inputs.dry == 'true' || inputs.dry == true"}, {"inputs": FLAG}),
        ({"if": "steps.a.output.length > 1"}, {"first": {"output_format": "text"}}),
        ({"if": "steps.a.output.dry == 1"}, {"first": {"output_schema": FLAG, "tasks": 2}}),
    ],
)
def test_a_pipeline_that_may_work_is_saved(step: dict[str, Any], more: dict[str, Any]) -> None:
    assert saved(step, **more)


def test_a_mismatch_with_quoted_text_names_the_quotes() -> None:
    step = after("true", **{"if": "steps.a.output != 'true'"}).step("b")
    assert "put quotes around text, but not around" in step.detail
