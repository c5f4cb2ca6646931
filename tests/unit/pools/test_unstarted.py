"""What follows an attempt that its pool has lost before its start."""

import pytest

from actors import limits
from actors.core import job
from actors.core.job.attempt.launch import ending
from actors.core.scheduling.explain import explain
from actors.core.supervisor.supervisor_protocol import NOT_STARTED, NOT_STARTED_IN_TIME, ExitRecord
from actors.model import keys
from actors.model.spec import JobSpec, Placement, Retry
from jobd.api.view_builders.jobs import job_view
from tests.unit.jobs.given import Given
from tests.unit.limits.reaching import states


def lose(given, attempt, obstacle=NOT_STARTED):
    exit_ = ExitRecord(reason="lost", obstacle=obstacle)
    lost = ending(exit_, JobSpec(name="work", type="command"), None)
    given.commit(job.finish(given.state, attempt, lost, now_ms=given.now, rand=0))
    return given.job(keys.attempt_parts(attempt)[0])


@pytest.mark.limits("UNSTARTED_REQUEUES")
def test_it_is_repeated_after_growing_pauses_and_finally_counts_as_a_lost_node():
    given = Given()
    job_id = given.accept(retry=Retry(max_attempts=2, retry_on=("node_lost",)))
    for n in range(limits.UNSTARTED_REQUEUES):
        record = lose(given, given.claim(job_id))
        assert (record.fails, record.requeues, record.due_ms - given.now) == (0, 0, 1000 * 2**n)
        assert "didn't start it" in str(explain(given.state, job_id, (), given.now)["reasons"])
        given.due(keys.job(job_id))
    assert lose(given, given.claim(job_id)).fails == 1
    given.due(keys.job(job_id))
    record = lose(given, given.claim(job_id))
    assert (record.state, record.reason) == ("failed", "node_lost")
    assert states("UNSTARTED_REQUEUES", record.detail)


def test_it_is_not_repeated_without_proof_or_after_a_cancel():
    given = Given()
    assert lose(given, given.claim(given.accept()), obstacle="").state == "failed"
    attempt = given.claim(job_id := given.accept())
    given.put_job(job_id, cancel_ms=given.now)
    assert lose(given, attempt).state == "cancelled"


@pytest.mark.parametrize(
    ("started_ms", "why", "has_started"),
    [(5, "", False), (0, "", False), (5, NOT_STARTED_IN_TIME, False), (4, "", True)],
)
def test_a_job_that_has_only_waited_in_its_pool_shows_no_start(started_ms, why, has_started):
    given = Given()
    attempt = given.claim(job_id := given.accept())
    given.put_job(job_id, cancel_ms=given.now)
    exit_ = ExitRecord(reason="killed", started_ms=started_ms, ended_ms=5, kill_reason=why)
    spec = JobSpec(name="work", type="command", placement=Placement(pool="big"))
    killed, later_ms = ending(exit_, spec, None), given.now + 60_000
    given.commit(job.finish(given.state, attempt, killed, now_ms=later_ms, rand=0))
    shown = job_view(given.state, job_id, given.state.get(keys.job(job_id)))
    assert bool(shown.started_at) == has_started
