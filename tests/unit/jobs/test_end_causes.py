"""An ending's cause decides what follows it, whatever its detail says."""

import msgspec
import pytest
from msgspec.structs import replace

from actors.core import job
from actors.core.gpu.eviction import gives_way
from actors.core.job.attempt.launch import ending
from actors.core.job.files.checkpoint_wait import bound_to
from actors.core.job.stopping.end_causes import cause_of
from actors.core.job.stopping.stop_reasons import DRAINED, ISOLATED, NO_CHECKPOINT, eviction
from actors.core.scheduling.waiting import spec_of
from actors.core.security.masking import with_texts
from actors.core.supervisor.supervisor_protocol import SHUTDOWN, ExitRecord
from actors.model.end_cause import Interruption
from actors.model.gpu import GpuGrant
from actors.model.job import Summary
from actors.model.spec import Checkpoint, NodeLost, Retry
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.gpu_node import card


def killed(reason):
    return ExitRecord(reason="killed", kill_reason=reason)


def evicted(state, reason, **more):
    taken = replace(card(0, 8), state=state, reason=reason, evicts=True)
    return killed(eviction(gives_way([GpuGrant(taken.uuid, 1)], [taken], **more)))


EXITS = {
    "hold": killed(eviction(Interruption("hold"))),
    "preemption": killed(eviction(Interruption("preemption", "01abc"))),
    "shutdown": killed(SHUTDOWN),
    "gpu_pause": evicted("yielding", "paused until noon", is_paused=True),
    "gpu_reclaimed": evicted("yielding", "{game}.exe uses 6.0 GiB"),
    "gpu_lost": evicted("lost", "it has fallen off the bus"),
    "drain": killed(DRAINED),
    "isolation": killed(ISOLATED),
    "vanished": ExitRecord(reason="lost", detail="the container engine has stopped"),
}


@pytest.fixture(params=["nonsense", "stored without a cause"])
def end(request):
    """End a job's attempt, and return its record and the node that it waits for."""

    def ended(exit_, **wanted):
        given = Given()
        job_id = given.accept(**{"checkpoint": Checkpoint()} | wanted)
        result = ending(exit_, spec := spec_of(given.state, job_id), None)
        if request.param == "nonsense":
            result = with_texts(result, lambda _: "mimsy borogoves")
        else:
            result = msgspec.structs.replace(result, cause="")
        given.commit(job.finish(given.state, given.claim(job_id), result, now_ms=given.now, rand=0))
        record = given.job(job_id)
        return record, bound_to(given.state, job_id, record, 0, record, spec)

    return ended


@pytest.mark.parametrize(
    ("started_ms", "policy", "outcome", "state"),
    [
        (1, "fail", "lost", "failed"),
        (1, "requeue", "lost", "pending"),
        (0, "fail", "preempted", "pending"),
    ],
)
def test_a_shutdown_loses_a_started_job_without_a_checkpoint(
    end, started_ms, policy, outcome, state
):
    exit_ = replace(killed(SHUTDOWN), code=0 if started_ms else None, started_ms=started_ms)
    record, _ = end(exit_, checkpoint=None, node_lost=NodeLost(then=policy))
    assert (record.last[-1].outcome, record.state) == (outcome, state)


@pytest.mark.parametrize("cause", EXITS)
def test_a_job_with_a_checkpoint_is_requeued_and_waits_for_its_node(end, cause):
    record, bound = end(EXITS[cause])
    assert (cause_of(record.last[-1]), record.state, record.fails) == (cause, "pending", 0)
    assert record.requeues == (cause in ("vanished", "isolation"))
    has_deadline = cause in ("gpu_lost", "drain", "vanished", "isolation")
    assert (bound.node, bound.until_ms is not None) == (NODE, has_deadline)


def test_an_engine_that_is_slow_to_start_fails_only_jobs_without_a_checkpoint(end):
    exit_ = ExitRecord(reason="spawn", obstacle="engine")
    record, bound = end(exit_)
    assert (record.state, record.fails, record.requeues, bound.node) == ("pending", 0, 1, NODE)
    record, _ = end(exit_, checkpoint=None)
    assert (record.state, record.reason) == ("failed", "engine")


@pytest.mark.parametrize("spec", [{"checkpoint": None}, {"node_lost": NodeLost(5, "fail")}])
def test_a_vanished_attempt_fails_other_jobs(end, spec):
    record, _ = end(EXITS["vanished"], **spec)
    assert (record.state, record.reason) == ("failed", "node_lost")


@pytest.mark.parametrize(
    "exit_",
    [killed(NO_CHECKPOINT), ExitRecord(reason="spawn", detail="there is no checkpoint to resume")],
)
def test_a_missing_checkpoint_is_never_retried(end, exit_):
    record, _ = end(exit_, retry=Retry(max_attempts=3))
    assert (record.state, record.reason) == ("failed", "checkpoint")


def test_a_kill_from_before_an_upgrade_gets_its_cause(end):
    record, _ = end(killed("evicted: GPU 0 is lost: GPU is lost"))
    assert cause_of(record.last[-1]) == "gpu_lost"


@pytest.mark.parametrize("has_saved", [True, False, None])
def test_an_interruption_says_at_once_that_nothing_was_saved(end, has_saved):
    record, _ = end(replace(EXITS["hold"], has_saved=has_saved))
    assert record.detail.endswith("; its checkpoint is unchanged") == (has_saved is False)


@pytest.mark.parametrize(
    ("outcome", "reason", "detail", "cause"),
    [
        ("lost", "node_lost", "the machine was restarted", "vanished"),
        ("lost", "node_lost", "its job supervisor died", "vanished"),
        ("lost", "node_lost", "node pc was lost", "node_lost"),
        ("lost", "node_lost", "the cluster was restored from a backup without", "restore"),
        ("preempted", "evicted", "it made room for job 01abc", "preemption"),
        ("preempted", "evicted", "GPU 1 is lost", "gpu_lost"),
        ("cancelled", "drained", "", ""),
    ],
)
def test_a_released_summary_has_a_cause(outcome, reason, detail, cause):
    stored = msgspec.msgpack.encode([1, outcome, reason, NODE, 1, 2, None, None, detail, 0, 0])
    assert cause_of(msgspec.msgpack.decode(stored, type=Summary)) == cause
