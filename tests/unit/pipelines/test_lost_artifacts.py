"""Reruns keep the artifacts that they need, and repeat the steps whose artifacts are gone."""

from __future__ import annotations

import pytest

from actors.core import dag
from actors.core.dag.reused_steps import repeated_for_artifacts
from actors.core.dag.reuses import Reuses
from actors.core.job.files.artifact_records import delete_artifacts
from actors.core.retention.artifacts import expire
from actors.model import keys
from tests.unit.jobs.file_sets import A, leave, store
from tests.unit.pipelines.world import JOB, World

MAKES = JOB | {"artifacts": ["out"]}
DAYS_MS = 8 * 24 * 3_600_000


def uses(step: str) -> dict:
    return MAKES | {"files": [{"step": step}]}


def failed_at_the_end(**steps: dict) -> World:
    world = World(steps)
    for name, step in steps.items():
        world.go_on()
        for index in range(2) if "map" in step else [None]:
            outcome = "failed" if name == list(steps)[-1] else "succeeded"
            leave(world, world.step(name, index).job, A, outcome)
    world.go_on()
    return world


def artifacts_of(world: World, name: str, index: int | None = None):
    return keys.artifacts(world.step(name, index).job, 0)


def rerun(world: World) -> list[str]:
    old, world.run_id = world.run_id, world.new_id()
    world.commit(dag.rerun(world.state, old, run_id=world.run_id, since="failed", now_ms=world.now))
    world.go_on()
    return repeated_for_artifacts(world.state, world.run_id)


@pytest.mark.parametrize(
    ("gone", "named", "reused"), [("a", "", "abc"), ("b", "b", "a"), ("abc", "ab", "")]
)
def test_a_step_runs_again_only_if_its_artifacts_are_needed(gone, named, reused) -> None:
    world = failed_at_the_end(a=MAKES, b=uses("a"), c=MAKES | {"needs": ["b"]}, d=uses("b"))
    world.commit(
        delete_artifacts(world.state, [artifacts_of(world, name) for name in gone], world.now)
    )
    assert rerun(world) == list(named)
    assert [name for name in "abc" if world.step(name) and world.step(name).reused] == list(reused)


def test_artifacts_are_gone_with_their_last_holder() -> None:
    world = failed_at_the_end(a=MAKES, b=uses("a"))
    store(world, A, holders=())
    assert rerun(world) == ["a"]


def test_a_map_repeats_only_the_items_whose_artifacts_are_gone() -> None:
    world = failed_at_the_end(a=MAKES | {"map": {"over": [1, 2]}}, b=uses("a"))
    world.commit(delete_artifacts(world.state, [artifacts_of(world, "a", 1)], world.now))
    assert rerun(world) == ["a"]
    assert [world.step("a", index).state for index in (0, 1)] == ["succeeded", "running"]


def test_an_expiry_loses_against_a_rerun_that_it_has_not_seen() -> None:
    world = failed_at_the_end(a=JOB | {"artifacts": {"paths": ["out"], "keep": "7d"}}, b=uses("a"))
    state, key, reuses, before = (
        world.state,
        artifacts_of(world, "a"),
        Reuses(),
        world.state.revision,
    )
    world.now += DAYS_MS
    late = expire(state, key, reuses, before, world.now)
    assert rerun(world) == []
    assert world.conflicts(late)
    assert expire(state, key, reuses, before, world.now) is None
    reuses.update(world.run_id, state.get(keys.run(world.run_id)).record)
    assert expire(state, key, reuses, state.revision, world.now) is None
    world.end_job("b", "failed")
    world.go_on()
    world.commit(expire(state, key, reuses, state.revision, world.now))
