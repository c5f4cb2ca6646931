"""A null in an `if`, or a wrong value whose code is ignored, gives only a warning."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core.spec.job import job_warnings
from tests.unit.pipelines.world import JOB, World, after, messages

SKIPPED = JOB | {"if": "false"}
GAPS = ["missing_value"]
PATH = "/data/${steps.a.output.dir}"
GAP = "steps.a.output.dir is missing, because a was skipped, so it adds nothing to "


def started(jobs: dict[str, Any], **more: Any) -> World:
    world = World(jobs, **more).upgraded()
    world.go_on()
    return world


@pytest.mark.parametrize(
    ("output", "condition", "state", "expected"),
    [
        ("true", "X == 'true'", "skipped", 'X (true) with "true", so it is false: a boolean'),
        ('"0"', "X != 0", "running", 'X ("0") with 0, so it is true: text never equals a number'),
        ("1", "true == X", "skipped", "a boolean never equals a number"),
        ("[]", "X != ''", "running", "a list never equals text"),
        ("1", "X != null && X == '1'", "skipped", "a number never equals text"),
        ('{"ok": true}', "X.okk == true", "skipped", "X.okk is missing"),
        ('{"ok": true}', "X.okk != false", "running", "X.okk is missing"),
        ('{"ok": true}', "X.okk == X.okk", "running", "X.okk is missing"),
        ('{"ok": true}', "X != null && X.okk == true", "skipped", "X.okk is missing"),
        ('{"ok": true}', "X.okk", "skipped", "X.okk is missing"),
        ("true", "X == true", "running", ""),
        ("1.0", "X == 1", "running", ""),
        ("1", "X == null", "skipped", ""),
        ("1", "X > null", "skipped", ""),
        ('{"n": null}', "X.n == 1", "skipped", ""),
        ("{}", "X.n == null", "running", ""),
        ("{}", "X.n == 1 || X.n == null", "running", ""),
        ("{}", "X.n > 1 || X.n == null", "running", ""),
        ("{}", "false && X.n == 1", "skipped", ""),
    ],
)
def test_conditions(output: str, condition: str, state: str, expected: str) -> None:
    asked = {"if": condition.replace("X", "steps.a.output"), "ignore": ["mismatched_types"]}
    step = after(output, **asked).step("b")
    assert step.state == state
    assert len(step.warnings) == (1 if expected else 0)
    assert expected.replace("X", "steps.a.output") in "".join(messages(step))


def test_a_comparison_with_the_output_of_a_skipped_step() -> None:
    world = started({"a": SKIPPED, "b": JOB | {"if": "steps.a.output.ok == true"}})
    assert "is missing, because a was skipped" in messages(world.step("b"))[0]


@pytest.mark.parametrize("source", ["a", "b"])
@pytest.mark.parametrize("comparison", ["== true", "> 0"])
def test_a_failure_is_not_repeated_as_a_missing_value(source: str, comparison: str) -> None:
    name = f"steps.{source}.output.n"
    last = JOB | {"depends": "a.failed && b.omitted", "if": f"{name} {comparison}"}
    world = started({"a": JOB, "b": JOB | {"needs": "a"}, "c": last})
    world.end_job("a", "failed")
    world.go_on()
    step = world.step("c")
    assert (step.state, messages(step)) == ("skipped", ())
    assert step.detail.endswith(f"({name} is null)")


def test_a_comparison_with_the_output_of_a_step_that_is_omitted_without_a_failure() -> None:
    last = JOB | {"depends": "b.omitted", "if": "steps.b.output.ok == true"}
    world = started({"a": SKIPPED, "b": JOB | {"depends": "a.failed"}, "c": last})
    assert "is missing, because b was omitted" in messages(world.step("c"))[0]


def test_an_optional_input_may_be_a_flag_but_no_operand() -> None:
    jobs = {"a": JOB | {"if": "inputs.env"}, "b": JOB | {"if": "inputs.env == 'prod'"}}
    world = started(jobs, inputs={"type": "object", "properties": {"env": {"type": "string"}}})
    assert not world.step("a").warnings
    assert "inputs.env is missing" in messages(world.step("b"))[0]


@pytest.mark.parametrize(
    "use",
    [
        {"args": [PATH]},
        {"environment": {"TARGET": PATH}},
        {"input": {"paths": [PATH]}},
        {"map": {"over": [PATH]}},
    ],
)
def test_a_missing_value_inside_text(use: dict[str, Any]) -> None:
    step = started({"a": SKIPPED, "b": JOB | use | {"depends": "a.ended"}}, ignore=GAPS).step("b")
    assert (step.state, messages(step)) == ("running", (f'{GAP}"{PATH}"',))


def test_a_missing_value_on_its_own_stays_silent() -> None:
    world = started({"a": SKIPPED, "b": JOB | {"input": {"dir": "${steps.a.output.dir}"}}})
    assert not world.step("b").warnings


def test_a_map_names_the_item_that_left_a_gap() -> None:
    world = started(
        {"b": JOB | {"map": {"over": ["x", None, ""]}, "args": ["/data/${item}"]}}, ignore=GAPS
    )
    for index in range(3):
        world.end_job("b", index=index)
    world.go_on()
    assert (world.run.state, world.spec_of("b", 1).argv) == ("succeeded", ("true", "/data/"))
    assert not world.step("b", 2).warnings
    (warning,) = messages(world.step("b"))
    assert warning == 'item 1: item is null, so it adds nothing to "/data/${item}"'


def test_a_gap_in_the_outputs_of_a_run() -> None:
    run = started({"a": SKIPPED}, outputs={"path": PATH}, ignore=GAPS).run
    assert (run.state, run.outputs) == ("succeeded", {"path": "/data/"})
    assert messages(run) == (f'{GAP}"{PATH}"',)


@pytest.mark.parametrize(
    ("name", "value", "count"),
    [
        ("date", "01.07.2024", 1),
        ("date", "2024-02-30", 1),
        ("date", "20240701", 1),
        ("date", "2024-07-01", 0),
        ("date-time", "2024-07-01", 1),
        ("date-time", "2024-07-01T08:00:00.5+02:00", 0),
        ("email", "x", 0),
    ],
)
def test_malformed_dates(name: str, value: str, count: int) -> None:
    schema, given = {"properties": {"days": {"items": {"format": name}}}}, {"days": [value]}
    world = started({"a": JOB}, inputs=schema, ignore=["malformed_date"])
    world.begin(given)
    assert [text.partition(":")[0] for text in messages(world.run)] == ["inputs.days[0]"] * count
    assert len(list(job_warnings(JOB | {"input_schema": schema, "input": given}))) == count
