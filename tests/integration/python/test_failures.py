"""A function's exception decides whether its call is retried, and when."""

from __future__ import annotations

from datetime import datetime, timedelta

import pytest

import jobd
from jobd.client import Client
from tests.integration.node_process import until
from tests.integration.python.deploying import as_default
from tests.integration.python.failing import CASES, fail

pytestmark = pytest.mark.sampled


@pytest.fixture
def client(node):
    with as_default(node), Client() as made:
        yield made


@pytest.mark.parametrize("reuse", [False, True])
def test_only_chosen_exceptions_are_retried(client, reuse):
    calls = [fail.options(retry_for=case[1], reuse=reuse).submit(case[0]) for case in CASES]
    for call, (_, _, *expected) in zip(calls, CASES, strict=True):
        with pytest.raises(jobd.JobFailed) as failed:
            call.result(60)
        attempts = len(list(client.attempts(call)))
        assert [attempts, failed.value.reason, failed.value.error_type] == expected


def test_a_map_repeats_no_final_failure(client):
    final = fail.options(name="final", retry_for=SystemExit)
    failures = list(final.map(["fatal", "exit", "reset"], return_exceptions=True))
    names = ["jobd.Fatal", "SystemExit", "ConnectionResetError"]
    assert [each.error_type for each in failures] == names
    assert not any("map.repeats" in job.labels for job in client.list_jobs(name="final"))


def test_an_item_of_a_map_chooses_its_delay(client):
    (failure,) = fail.map(["soon"], return_exceptions=True)
    job = client.get_job(failure.job_id)
    waited = datetime.fromisoformat(job.started_at) - datetime.fromisoformat(job.submitted_at)
    assert waited >= timedelta(seconds=0.3) and "map.repeats" in job.labels


def test_a_function_chooses_its_delay(client):
    call = fail.submit("later")
    job = until(lambda: (seen := client.get_job(call)).state == "scheduled" and seen)
    call.cancel()
    waits = datetime.fromisoformat(job.due_at) - datetime.fromisoformat(job.since)
    assert (waits, job.reason) == (timedelta(hours=2), "exit")


@pytest.mark.parametrize("keys", [{"retry": {"retry_on": [OSError]}}, {"retry_for": OSError()}])
def test_misplaced_exceptions_are_explained(keys):
    with pytest.raises(TypeError, match="retry_for"):
        fail.options(**keys).spec("reset")
