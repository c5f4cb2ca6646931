"""Jobs with `poll`."""

from __future__ import annotations

import pytest

from actors.core.job.attempt.launch import launch
from actors.limits import POLL_CHECKS
from actors.model import keys
from actors.model.spec import Poll, Retry
from actors.model.trace import SpanContext
from tests.unit.jobs.given import Given
from tests.unit.spec.parsing import job, problems


def test_checks_use_no_retries_and_end_with_one_at_the_timeout():
    given = Given()
    job_id, began = given.accept(poll=Poll(30_000, 70_000), retry=Retry(max_attempts=2)), given.now
    for due_ms in (30_000, 60_000, 70_000):
        given.finish(given.claim(job_id), "failed", exit_code=1)
        record = given.job(job_id)
        assert (record.state, record.fails, record.due_ms) == ("scheduled", 0, began + due_ms)
        given.due(keys.job(job_id))
    given.finish(given.claim(job_id), "failed", exit_code=1)
    assert (given.job(job_id).state, given.job(job_id).reason) == ("failed", "timeout")


@pytest.mark.parametrize(("reason", "code"), [("exit", 127), ("exit", 3), ("spawn", None)])
def test_a_broken_check_fails_at_once(reason, code):
    given = Given()
    job_id = given.accept(poll=Poll(), retry=Retry(no_retry_exit=(3,)))
    given.finish(given.claim(job_id), "failed", reason, exit_code=code)
    assert (given.job(job_id).state, given.job(job_id).reason) == ("failed", reason)


@pytest.mark.parametrize(("own", "limit_ms"), [({}, 60_000), ({"timeout": "5m"}, 300_000)])
def test_a_check_cannot_hang_for_ever(own, limit_ms):
    spec = job(poll={"timeout": "1m"}, **own)
    attempt = {"job_id": "j", "task_index": 0, "n": 1, "fence": 1, "node": "pc"}
    attempt["trace"] = SpanContext("0" * 32, "0" * 16)
    assert launch(spec, str, may_wait=False, **attempt).timeout_ms == limit_ms


@pytest.mark.limits("POLL_CHECKS")
def test_the_number_of_checks_is_bounded():
    assert "POLL_CHECKS" in problems(poll={"every": "1s", "timeout_secs": POLL_CHECKS + 1})[0]
    assert job(poll={"every": "2s", "timeout_secs": POLL_CHECKS + 1}).poll.every_ms == 2000
