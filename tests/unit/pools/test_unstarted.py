"""What follows an attempt that its pool has lost before its start."""

import pytest

from actors import limits
from actors.core import job
from actors.core.job.attempt.launch import ending
from actors.core.scheduling.explain import explain
from actors.core.supervisor.supervisor_protocol import NOT_STARTED, ExitRecord
from actors.model import keys
from actors.model.spec import JobSpec, Retry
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
