"""How long a job waits for the lost node of its checkpoint, and what it says afterwards."""

import pytest

from actors.core import job
from actors.core.cluster import session
from actors.core.job import task_set
from actors.core.job.checkpoint_wait import checkpoint_warning
from actors.core.job.work import put
from actors.core.scheduling.explain import explain
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.node import NodeRecord
from actors.model.spec import Checkpoint, NodeLost
from tests.unit.jobs.given import NODE, Given


@pytest.mark.parametrize(
    ("spec", "wait_ms", "setting"),
    [
        ({}, 600_000, "checkpoint.wait"),
        ({"checkpoint": Checkpoint(wait_ms=5)}, 120_000, "node_lost.wait"),
        ({"idempotent": True, "node_lost": NodeLost(0, "requeue")}, 0, "node_lost.wait"),
        ({"node_lost": NodeLost(5, "fail")}, 5, "node_lost.wait"),
    ],
)
def test_the_wait_for_a_lost_node(spec, wait_ms, setting):
    given = Given()
    given.commit(Txn((), (put(keys.node(NODE), NodeRecord("first")),)))
    attempt = given.claim(job_id := given.accept(**{"checkpoint": Checkpoint()} | spec))
    given.lose_node()
    assert job.loss_due_at(given.state, attempt) == given.now + wait_ms
    assert setting in explain(given.state, job_id, [], given.now)["reasons"][0]["message"]


def moved(level, tasks):
    given = Given()
    given.set_level(level)
    job_id = given.accept(checkpoint=Checkpoint(), tasks=tasks)
    while txn := task_set.advance(given.state, job_id, given.now):
        given.commit(txn)
    given.finish(given.claim(job_id), "preempted", "drained")
    given.lose_node()
    given.commit(session.open_session(given.state, "n1", 1, "second", given.now))
    given.finish(given.claim(job_id, node="n1", session_revision=given.state.revision))
    return given.job(job_id)


@pytest.mark.parametrize(("tasks", "attempt"), [(1, "attempt 2"), (2, "attempt 2 of task 0")])
def test_the_warning_outlasts_the_attempt(tasks, attempt):
    expected = f"{attempt} started from scratch on node second, because node first,"
    assert checkpoint_warning(moved(8, tasks)).startswith(expected)


def test_a_cluster_with_an_older_node_can_store_the_claim():
    assert encode(moved(7, 1))[0] <= 7
