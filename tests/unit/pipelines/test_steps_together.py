"""The steps that name their machine share a node, also in a rerun."""

import pytest

from actors.core.cluster import session
from actors.core.store.txn import Txn
from tests.unit.pipelines.world import JOB, World

LOCAL = JOB | {"cwd": "/srv"}


def claim_elsewhere(world, name, index=None):
    world.commit(session.open_session(world.state, "n1", 1, "second", world.now))
    job_id = world.step(name, index).job
    return world.try_claim(job_id, node="n1", session_revision=world.state.revision)


def test_two_nodes_cannot_each_claim_a_first_step():
    world = World({"a": LOCAL, "b": LOCAL}).upgraded()
    world.go_on()
    late = claim_elsewhere(world, "b")
    world.claim(world.step("a").job)
    assert world.conflicts(late)


@pytest.mark.parametrize(("other", "index"), [(JOB, None), (LOCAL | {"map": {"over": [1]}}, 0)])
def test_other_steps_and_items_run_anywhere(other, index):
    world = World({"a": LOCAL, "b": other}).upgraded()
    world.go_on()
    world.end_job("a")
    world.commit(claim_elsewhere(world, "b", index))


@pytest.mark.parametrize(
    ("since", "step", "may_move"), [("failed", "upload", False), ("dump", "dump", True)]
)
def test_a_rerun_stays_with_the_steps_that_it_reuses(since, step, may_move):
    world = World({"dump": LOCAL, "upload": LOCAL | {"needs": ["dump"]}}).upgraded()
    for name, outcome in (("dump", "succeeded"), ("upload", "failed")):
        world.go_on()
        world.end_job(name, outcome)
    world.go_on()
    world.run_again(since)
    assert isinstance(claim_elsewhere(world, step), Txn) == may_move
