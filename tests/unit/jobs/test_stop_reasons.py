"""The text that comes with a cancel never changes how the job ends."""

import pytest

from actors.core import job
from actors.core.job import task_set
from actors.core.job.attempt.launch import ending
from actors.core.scheduling.waiting import spec_of
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.model.spec import Placement
from actors.model.trigger import ServerJob, ServeSource
from tests.unit.jobs.given import Given

TEXTS = (
    *("expired", "total_timeout", "drained", "isolated", "schedule_timeout", "evicted: by me"),
    *("idle: all day", "start_timeout: slow", "cancelled: twice", "not needed"),
)
SPECS = {
    "job": {},
    "fan-out": {"tasks": 2},
    "server": {"server": ServerJob(ServeSource(port=80), 1)},
    "pool": {"placement": Placement(pool="ray")},
}


def _advance(given, job_id):
    while txn := task_set.advance(given.state, job_id, given.now):
        given.commit(txn)


def _kill(given, job_id, attempt):
    kill = job.slot_action(given.state, attempt, job.HeldAttempt("running"), "s1", now_ms=given.now)
    killed = ExitRecord(reason="killed", kill_reason=kill.reason)
    ended = ending(killed, spec_of(given.state, job_id), None)
    given.commit(job.finish(given.state, attempt, ended, now_ms=given.now, rand=0))


@pytest.mark.parametrize("kind", SPECS)
@pytest.mark.parametrize("text", TEXTS)
def test_a_running_job_is_cancelled_whatever_the_text(text, kind):
    given = Given()
    job_id = given.accept(**SPECS[kind])
    _advance(given, job_id)
    attempt = given.claim(job_id)
    given.commit(job.cancel(given.state, job_id, text, given.now))
    _kill(given, job_id, attempt)
    _advance(given, job_id)
    ended, (summary,) = given.job(job_id), given.record(job_id).last
    assert (ended.state, ended.reason, ended.detail) == ("cancelled", "cancelled", text)
    assert (summary.outcome, summary.reason) == ("cancelled", text)


def test_a_cancel_that_an_earlier_release_stored_keeps_its_text():
    given = Given()
    attempt = given.claim(job_id := given.accept())
    given.put_job(job_id, cancel_ms=given.now, cancel_reason="not needed")
    _kill(given, job_id, attempt)
    assert (given.job(job_id).state, given.job(job_id).detail) == ("cancelled", "not needed")
