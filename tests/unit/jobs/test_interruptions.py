"""The limits on the start of a new job don't end a job that JobD has interrupted."""

import pytest

from actors.core import job
from actors.model import keys
from actors.model.spec import Concurrency
from tests.unit.jobs.given import Given


@pytest.mark.parametrize("reason", ["evicted", "drained"])
def test_an_interrupted_job_has_no_schedule_timeout(reason):
    given = Given()
    job_id = given.accept(schedule_timeout_ms=5_000)
    given.finish(given.claim(job_id), "preempted", reason)
    assert job.due_at(given.state, keys.job(job_id)) is None


@pytest.mark.parametrize("on_limit", ["cancel_new", "fail"])
def test_an_interrupted_job_waits_for_its_concurrency_key(on_limit):
    given, key = Given(), (Concurrency("k", 1, on_limit),)
    job_id = given.accept(concurrency=key)
    given.finish(given.claim(job_id), "preempted", "evicted")
    given.claim(given.accept(concurrency=key))
    assert (
        job.due(given.state, keys.job(job_id), now_ms=given.now, rand=0, describe_call=str) is None
    )
