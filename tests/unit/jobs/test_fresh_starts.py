"""How long a job waits for the lost node of its checkpoint, and what it says afterwards."""

import msgspec
import pytest

from actors.core import job
from actors.core.cluster import session
from actors.core.files.holders import hold
from actors.core.files.listing import Summary
from actors.core.job import task_set
from actors.core.job.files.checkpoint_wait import bound_to, checkpoint_notices
from actors.core.job.files.copies import record_copy
from actors.core.job.work import put
from actors.core.scheduling.explain import explain
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.checkpoint import StateCopy
from actors.model.job import FreshStart
from actors.model.job import Summary as Ended
from actors.model.node import NodeProfile, NodeRecord
from actors.model.spec import Checkpoint, NodeLost, Resources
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


DAY_MS = 86_400_000


def training_beside_another_node(checkpoint, away_ms=DAY_MS):
    given = Given()
    given.commit(session.open_session(given.state, "n1", 1, "second", given.now))
    profile = NodeProfile(1, Resources(), ("command",), wait_ms=away_ms)
    for node, name in ((NODE, "first"), ("n1", "second")):
        given.commit(Txn((), (put(keys.node(node), NodeRecord(name, profile=profile)),)))
    job_id = given.accept(checkpoint=checkpoint)
    return given, job_id, given.claim(job_id)


def waits_until(given, job_id):
    record, spec = given.job(job_id), given.state.get(keys.spec(job_id)).record
    return bound_to(given.state, job_id, record, 0, record, spec).until_ms


@pytest.mark.parametrize("is_shut_down", [False, True])
@pytest.mark.parametrize(
    ("checkpoint", "away_ms", "copy_on", "wait_ms"),
    [
        (Checkpoint(), DAY_MS, None, DAY_MS),
        (Checkpoint(), 1000, None, 600_000),
        (Checkpoint(wait_ms=900_000), DAY_MS, None, 900_000),
        (Checkpoint(copy_every_ms=1000), DAY_MS, NODE, DAY_MS),
        (Checkpoint(copy_every_ms=1000), DAY_MS, "n1", 600_000),
    ],
)
def test_a_job_waits_for_its_only_checkpoint(checkpoint, away_ms, copy_on, wait_ms, is_shut_down):
    given, job_id, attempt = training_beside_another_node(checkpoint, away_ms)
    if copy_on:
        given.commit(hold(given.state, Summary("a" * 64, 1, 1), copy_on, given.now))
        copy = StateCopy("a" * 64, given.now, "")
        given.commit(record_copy(given.state, attempt, copy, given.now))
    if is_shut_down:
        given.finish(attempt, "preempted", "drained")
    given.lose_node()
    due_ms = waits_until(given, job_id) if is_shut_down else job.loss_due_at(given.state, attempt)
    assert due_ms == given.now + wait_ms
    reason = explain(given.state, job_id, [], given.now)["reasons"][0]
    assert "has the job's checkpoint" in reason["message"]


def test_a_node_that_returns_in_the_morning_has_time_to_take_its_job_back():
    given, job_id, attempt = training_beside_another_node(Checkpoint())
    given.finish(attempt, "preempted", "drained")
    given.lose_node()
    given.now += DAY_MS // 3
    given.commit(session.open_session(given.state, NODE, 2, "first", given.now))
    assert waits_until(given, job_id) == given.now + 600_000


def moved(tasks):
    given = Given()
    job_id = given.accept(checkpoint=Checkpoint(), tasks=tasks)
    while txn := task_set.advance(given.state, job_id, given.now):
        given.commit(txn)
    given.finish(given.claim(job_id), "preempted", "drained")
    given.lose_node()
    given.commit(session.open_session(given.state, "n1", 1, "second", given.now))
    given.finish(given.claim(job_id, node="n1", session_revision=given.state.revision))
    return given, job_id


def warning_of(given, job_id):
    notices = checkpoint_notices(given.state, job_id, given.job(job_id))
    return "; ".join(notice.message for notice in notices)


@pytest.mark.parametrize(("tasks", "attempt"), [(1, "attempt 2"), (2, "attempt 2 of task 0")])
def test_the_warning_outlasts_the_attempt(tasks, attempt):
    expected = f"{attempt} started from scratch on node second, because node first,"
    assert warning_of(*moved(tasks)).startswith(expected)


@pytest.mark.parametrize(
    ("lacks_state", "copy", "parts"),
    [
        (False, None, []),
        (True, None, ["attempt 2 started from scratch, because", "lost in its pool"]),
        (True, "", ["started from the last copy of its checkpoint, because", "was 90s old"]),
        (True, "mlflow.db", ["lacks the latest version of mlflow.db"]),
    ],
)
def test_a_checkpoint_that_a_pool_has_lost_leaves_a_warning(lacks_state, copy, parts):
    given = Given()
    attempt = given.claim(job_id := given.accept(checkpoint=Checkpoint(copy_every_ms=1000)))
    if copy is not None:
        given.commit(hold(given.state, Summary("a" * 64, 1, 1), NODE, given.now))
        made = StateCopy("a" * 64, given.now, "", busy=copy)
        given.commit(record_copy(given.state, attempt, made, given.now))
    given.now += 90_000
    given.finish(attempt, "lost", "node_lost", cause="vanished", lacks_state=lacks_state)
    given.now += 60_000
    given.claim(job_id)
    warning = warning_of(given, job_id)
    assert bool(warning) == lacks_state and all(part in warning for part in parts), warning


def make_copy(given, attempt, letter, busy=""):
    given.now += 1000
    given.commit(hold(given.state, Summary(letter * 64, 1, 1), NODE, given.now))
    made = StateCopy(letter * 64, given.now, letter, busy=busy)
    given.commit(record_copy(given.state, attempt, made, given.now))


@pytest.mark.parametrize("older", ["quiet", "partial", "absent", "replaced"])
def test_the_older_copy_is_offered_only_if_it_avoids_the_partial_start(older):
    given = Given()
    first = given.claim(job_id := given.accept(checkpoint=Checkpoint(copy_every_ms=1000)))
    if older != "absent":
        make_copy(given, first, "a", busy="db" if older == "partial" else "")
    make_copy(given, first, "b", busy="db")
    given.finish(first, "lost", "node_lost", cause="vanished", lacks_state=True)
    given.now += 60_000
    second = given.claim(job_id)
    if older == "replaced":
        make_copy(given, second, "c")
        make_copy(given, second, "d")
    warning = warning_of(given, job_id)
    assert ("--older-copy" in warning) == (older == "quiet")
    assert (f"cancel the job and run `jobctl job retry {job_id} " in warning) == (older == "quiet")
    given.finish(second)
    assert "--older-copy" not in warning_of(given, job_id)


def test_the_records_of_an_earlier_release_still_open():
    start = msgspec.convert([0, 2, "second", "first", False, True], FreshStart)
    ended = msgspec.convert(
        [1, "lost", "node_lost", NODE, 1, 2, None, None, "", 0, 0, "", 0], Ended
    )
    assert not (start.is_after_pool or start.copy_age_ms or ended.lacks_state)
