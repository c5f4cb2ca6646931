"""A missing value never skips work in silence."""

from __future__ import annotations

from typing import Any

import pytest

from actors.model.codec import decode
from actors.model.run import Step
from tests.unit.pipelines.shop import Shop
from tests.unit.pipelines.world import JOB, World, after, messages


@pytest.mark.parametrize(
    ("output", "path"),
    [("[40, 80]", ""), ('"ab"', ""), ('{"length": 2}', ""), ('{"x": [1, 2]}', ".x")],
)
def test_lists_and_text_have_a_length(output: str, path: str) -> None:
    name = f"steps.a.output{path}.length"
    world = after(output, args=[f"${{{name}}}"], **{"if": f"{name} > 1"})
    assert (world.step("b").state, world.step("b").warnings) == ("running", ())
    assert world.spec_of("b").argv == ("true", "2")


def test_a_schema_allows_the_length_of_text() -> None:
    text = JOB | {"output_schema": {"type": "string"}}
    World({"a": text, "b": JOB | {"args": ["${steps.a.output.length}"]}})


def test_a_misspelled_field_warns_and_changes_no_state() -> None:
    world = after('{"count": 2}', **{"if": "steps.a.output.cuont > 0"})
    step = world.step("b")
    assert (step.state, world.run.state) == ("skipped", "succeeded")
    assert step.detail == "if: steps.a.output.cuont > 0 (steps.a.output.cuont is missing)"
    assert messages(step) == (
        "`>` can't compare steps.a.output.cuont (null) with 0, so it is false",
    )


def test_a_skipped_step_shows_the_values_that_it_saw() -> None:
    step = after("[]", **{"if": "steps.a.output.length > 0 || run.pipeline == 'x'"}).step("b")
    assert step.detail.endswith('(steps.a.output.length is 0, run.pipeline is "p")')
    assert not step.warnings


@pytest.mark.parametrize(
    "use",
    [
        {"map": {"over": "${steps.a.output}"}},
        {"args": ["/data/${steps.a.output}"]},
        {"args": ["${steps.a.output}"], "map": {"over": [1, 2]}},
        {"input_from": {"job": "a"}},
        {"if": "steps.a.output == 'yes'"},
        {"if": "steps.a.output.ok"},
    ],
)
def test_the_use_of_an_output_that_was_never_written_warns(use: dict[str, Any]) -> None:
    (warning,) = messages(after("", **use, ignore=["empty_output"]).step("b"))
    assert warning.startswith("steps.a.output is empty, because a succeeded without writing")
    assert warning not in messages(after("null", **use, ignore=["missing_value"]).step("b"))


@pytest.mark.parametrize(
    "condition",
    ["steps.a.output == null", "null != steps.a.output.n && steps.a.output.n > 3"],
)
def test_tests_for_null_stay_silent(condition: str) -> None:
    assert not after("", **{"if": condition}).step("b").warnings


def test_a_step_that_is_guarded_by_a_test_for_null_stays_silent() -> None:
    step = after("", args=["${steps.a.output}"], **{"if": "steps.a.output != null"}).step("b")
    assert (step.state, step.warnings) == ("skipped", ())


def test_a_step_passes_on_the_warnings_of_its_sub_run() -> None:
    world = World(
        {"sub": {"pipeline": "child"}, "b": JOB | {"input_from": {"job": "sub"}}},
        ignore=["empty_output"],
    )
    world.upgraded().define(
        "child", {"x": JOB | {"if": "run.id > 1", "ignore": ["mismatched_types"]}}
    )
    world.go_on()
    parent, world.run_id = world.run_id, world.step("sub").run
    world.go_on()
    world.run_id = parent
    world.go_on()
    assert messages(world.step("sub"))[0].startswith("in its step x: `>` can't compare run.id")
    assert "sub succeeded without writing an output" in messages(world.step("b"))[0]


def test_a_map_passes_on_the_warnings_of_its_sub_runs(node) -> None:
    shop = Shop(node)
    shop.define({"x": JOB | {"if": "run.id > 1", "ignore": ["mismatched_types"]}}, "child")
    shop.define({"b": {"pipeline": "child", "map": {"over": [{"order": 1}, {"order": 2}]}}})
    step = shop.step(shop.start())
    assert step["state"] == "succeeded"
    assert [each[:30] for each in step["warnings"]] == ["item 0: in its step x: `>` can"]


def test_a_step_of_0_5_0_opens() -> None:
    stored = bytes.fromhex("019da97375636365656465640100a0a0a0a000ffc2a0a000")
    assert decode("step", stored) == Step(state="succeeded", since_ms=1)
