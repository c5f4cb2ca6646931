"""Which checkpoints outlive their jobs, and where a resumed job runs."""

import msgspec
import pytest

from actors import limits
from actors.core.cluster import session
from actors.core.job.files.checkpoint import is_kept, saved
from actors.core.job.files.checkpoint_wait import bound_to
from actors.core.job.task_set import advance
from actors.core.records.retention_policy import default_policy
from actors.core.retention.kept import Kept
from actors.core.retention.room import DeletionRules
from actors.core.retention.unit import Unit, measure_job
from actors.core.scheduling.explain import explain
from actors.core.store.txn import Txn
from actors.errors import Conflict
from actors.model import keys
from actors.model.job_files import FileSource
from actors.model.spec import Checkpoint, Placement
from tests.unit.jobs.file_sets import A, store
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.gpu_node import GpuNode
from tests.unit.jobs.resuming import NEWEST, failed, resume

REBOOT = {"outcome": "lost", "reason": "node_lost", "cause": "vanished"}


@pytest.fixture
def given():
    made = Given()
    made.commit(NEWEST)
    return made


@pytest.mark.parametrize("outcome", ["failed", "lost", "cancelled", "succeeded"])
def test_only_a_success_ends_a_checkpoint(given, outcome):
    assert is_kept(given.state, NODE, failed(given, outcome), 0) == (outcome != "succeeded")


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"checkpoint": None}, "no `checkpoint`"),
        ({"tasks": 2}, "number of tasks"),
        (
            {"placement": Placement(node="b"), "checkpoint": Checkpoint(folder=True), "cwd": "/a"},
            "can't move to node b",
        ),
    ],
)
def test_a_changed_spec_must_reach_the_checkpoint(given, change, cause):
    with pytest.raises(Conflict, match=cause):
        resume(given, failed(given), **change)


def test_a_resume_keeps_the_updates_of_its_job(given):
    old = failed(given, timeout_ms=1000)
    given.put_job(old, timeout_ms=9000, priority=70)
    spec = given.state.get(keys.spec(resume(given, old))).record
    assert (spec.timeout_ms, spec.priority) == (9000, 70)


def test_a_fan_out_hands_over_its_unfinished_tasks_even_before_they_exist(given):
    old = given.accept(checkpoint=Checkpoint(), tasks=3)
    given.commit(advance(given.state, old, given.now))
    for index, outcome in enumerate(["failed", "succeeded", "failed"]):
        given.finish(given.claim(old, index), outcome)
    given.commit(advance(given.state, old, given.now))
    assert saved(given.state, resume(given, old)) == {NODE: (0, 2)}
    assert [is_kept(given.state, NODE, old, index) for index in range(3)] == [True, False, True]


def test_a_resumed_job_waits_for_its_node_until_that_is_removed():
    node = GpuNode()
    given = node.given
    given.commit(session.open_session(given.state, "n1", 1, "second", given.now))
    there = {"node": "n1", "session_revision": given.state.revision}
    old, other = (given.accept(checkpoint=Checkpoint(wait_ms=1000)) for _ in range(2))
    for each in (old, other):
        given.finish(given.claim(each, **there), "failed")
    given.commit(session.end_session(given.state, "n1", "lost", given.now))
    new = resume(given, old)
    node.settle(60)
    node.restart()
    assert not node.running()
    why = explain(given.state, new, node.scheduler.rooms, given.now)
    assert "waiting for node second" in why["reasons"][0]["message"]
    given.commit(Txn((), ((keys.session("n1"), None),)))
    node.settle()
    assert new in node.running(), "its slot finds no checkpoint, and fails it"
    with pytest.raises(Conflict, match="no longer in the cluster"):
        resume(given, other)


def test_a_job_with_a_checkpoint_is_evicted_last(given):
    units = []
    for job_id in [failed(given), *(failed(given, checkpoint=None) for _ in range(2))]:
        unit = Unit(job_id, "work", len(units), is_failure=True)
        list(measure_job(given.state, job_id, unit, 0))
        units.append(msgspec.structs.replace(unit, size_bytes=40))
    kept = Kept(msgspec.structs.replace(default_policy(), finished_ms=100, budget_bytes=100))
    assert all(kept.add(unit, 0) for unit in units)
    assert kept.surplus() == units[1].key
    assert kept.due(0) is None
    kept.resumed(units[0].key)
    assert kept.due(0) == units[0]


@pytest.mark.parametrize("checkpoint", [None, Checkpoint()])
def test_no_checkpoint_is_lost_to_free_the_files_of_its_job(given, checkpoint):
    store(given, A)
    failed(given, checkpoint=checkpoint, files=(FileSource(set=A),))
    room = DeletionRules(given.state, NODE, given.now + 15 * 86_400_000)
    assert room.is_old_input(A) == (checkpoint is None)


def test_a_reboot_costs_no_retry_unless_it_keeps_happening(given):
    job_id = given.accept(checkpoint=Checkpoint())
    for _ in range(limits.REQUEUES):
        given.finish(given.claim(job_id), **REBOOT)
        record, spec = given.job(job_id), given.state.get(keys.spec(job_id)).record
        assert (record.state, record.fails) == ("pending", 0)
        assert bound_to(given.state, job_id, record, 0, record, spec).node == NODE
    given.finish(given.claim(job_id), **REBOOT)
    assert given.job(job_id).state == "failed" and saved(given.state, job_id)
