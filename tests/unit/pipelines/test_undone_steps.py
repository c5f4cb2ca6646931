"""A plain rerun doesn't reuse steps that a `finally` may have undone."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core.dag.rerun import start_to_confirm
from actors.errors import Conflict
from tests.unit.pipelines.world import JOB, World

COLD = {"stop": JOB, "copy": JOB | {"needs": "stop"}}
RESTARTS = {"finally": {"start": JOB}}


def played(jobs: dict[str, Any], failing: set[str], **more: Any) -> World:
    world = World(jobs, **more)
    world.play(failing)
    return world


def test_the_refusal_has_a_line_for_each_choice_and_both_work() -> None:
    for since, repeated in (("start", {"stop"}), ("copy", set()), ("failed", set())):
        world = played(COLD, {"copy"}, **RESTARTS)
        old = world.run_id
        with pytest.raises(Conflict, match="may have undone") as refused:
            world.run_again(None, latest=True)
        assert refused.value.remedy.splitlines() == [
            f"To repeat every step, use `jobctl retry {old} --from start --latest`.",
            f"To reuse the successful steps, use `jobctl retry {old} --from copy --latest`.",
        ]
        world.run_id = old
        world.run_again(since)
        assert world.play() == {"copy", "start", *repeated}


@pytest.mark.parametrize(
    ("jobs", "failing", "more"),
    [
        (COLD, {"copy"}, {}),
        (COLD, {"stop"}, RESTARTS),
        (COLD, {"copy"}, {"finally": {"start": JOB | {"if": "false"}}}),
        ({"a": JOB | {"if": "false"}, "b": JOB}, {"b"}, RESTARTS),
    ],
)
def test_nothing_is_asked_unless_work_is_reused_after_a_finally(jobs, failing, more) -> None:
    world = played(jobs, failing, **more)
    world.run_again(None)
    assert failing <= world.play()


def test_nothing_is_asked_if_the_latest_definition_repeats_every_step() -> None:
    world = played(COLD, {"copy"}, **RESTARTS)
    world.define("p", COLD | {"stop": JOB | {"args": ["now"]}}, **RESTARTS)
    world.run_again(None, latest=True)
    assert world.play() == {"stop", "copy", "start"}


def test_the_finally_of_an_earlier_run_counts_too() -> None:
    final = {"finally": {"start": JOB | {"if": "steps.more.state == 'omitted'"}}}
    world = played(COLD | {"more": JOB | {"needs": "copy"}}, {"copy"}, **final)
    world.run_again("copy")
    assert world.play({"more"}) == {"copy", "more"}
    assert start_to_confirm(world.state, world.run_id) == "more"


@pytest.mark.parametrize(("first", "expected"), [("succeeded", "failed"), ("failed", "")])
def test_the_items_of_a_map_are_reused_steps(first: str, expected: str) -> None:
    world = World({"each": JOB | {"map": {"over": [1, 2]}}}, **RESTARTS)
    world.go_on()
    world.end_job("each", first, 0)
    world.end_job("each", "failed", 1)
    world.play()
    assert start_to_confirm(world.state, world.run_id) == expected


@pytest.mark.parametrize(
    ("outer", "inner", "failing", "expected"),
    [
        ({}, RESTARTS, "copy", "failed"),
        (RESTARTS, {}, "copy", "failed"),
        ({}, {}, "copy", ""),
        (RESTARTS, RESTARTS, "stop", ""),
    ],
)
def test_the_steps_of_a_sub_run_are_reused_steps(outer, inner, failing, expected) -> None:
    world = World({"backup": {"pipeline": "cold"}}, **outer)
    world.define("cold", COLD, **inner)
    world.go_on()
    parent, world.run_id = world.run_id, world.step("backup").run
    world.play({failing})
    world.run_id = parent
    world.play()
    assert start_to_confirm(world.state, parent) == expected


def test_the_offered_step_is_the_one_that_failed_the_run() -> None:
    jobs = {"lint": JOB | {"continue_on_failure": True}} | COLD
    world = played(jobs, {"lint", "copy"}, **RESTARTS)
    assert start_to_confirm(world.state, world.run_id) == "copy"
