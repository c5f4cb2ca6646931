"""The sentence that says how a job stands."""

import pytest

from actors.core.job import steering
from actors.core.job.display.sentence import sentence_of
from actors.model.gpu import GpuRequest
from actors.model.spec import Checkpoint, Concurrency, Placement, Retry, Trigger
from actors.model.trigger import ServerJob, ServeSource
from tests.unit.jobs.gpu_node import GpuNode, card

WHOLE = GpuRequest()
KEY, RATE = Concurrency("card", 1), Concurrency("api", 1, per_ms=60_000)


@pytest.fixture
def node():
    return GpuNode(card(0, 24))


def said(node, job_id):
    return sentence_of(node.given.state, job_id, node.given.job(job_id), node.spec(job_id))


@pytest.mark.parametrize(
    ("spec", "sentence"),
    [
        ({}, "running"),
        ({"gpu": WHOLE}, "queued (needs a GPU)"),
        ({"gpu": WHOLE, "concurrency": (KEY,)}, "queued behind the key card"),
        ({"concurrency": (RATE,)}, "queued behind the rate limit api"),
        ({"placement": Placement(node="pc")}, "queued for node pc"),
        ({"trigger": Trigger(delay_ms=60_000)}, "scheduled"),
    ],
)
def test_a_new_job(node, spec, sentence):
    node.submit(gpu=WHOLE, concurrency=(KEY, RATE))
    assert said(node, node.submit(**spec)) == sentence


@pytest.mark.parametrize(
    ("spec", "who"),
    [
        ({"name": "llm", "server": ServerJob(ServeSource(8000), 1)}, "the server llm"),
        ({"name": "eval", "labels": {"sweep.n": "2", "team": "a"}}, "job eval n=2"),
    ],
)
def test_an_interrupted_job_names_its_interrupter(node, spec, who):
    training = node.submit(gpu=WHOLE, checkpoint=Checkpoint())
    node.submit(gpu=WHOLE, priority=95, preempt=True, **spec)
    assert said(node, training) == f"stopping for {who}"
    node.end(training, "preempted", reason="evicted", cause="preemption", percent=20)
    assert said(node, training) == f"interrupted at 20% for {who}"
    node.steer(training, steering.hold)
    assert said(node, training) == "on hold at 20%"


@pytest.mark.parametrize(
    ("spec", "ending", "sentence"),
    [
        ({}, {"exit_code": 3}, "failed: exit code 3"),
        ({}, {"exit_code": 1, "detail": "a\nnote"}, "failed: exit code 1; a note"),
        ({}, {"reason": "idle_timeout"}, "failed: idle timeout"),
        ({"retry": Retry(2, delay_ms=60_000)}, {"exit_code": 3}, "waiting to retry"),
    ],
)
def test_a_failure(node, spec, ending, sentence):
    job_id = node.submit(**spec)
    node.end(job_id, "failed", **ending)
    assert said(node, job_id) == sentence
