"""JobD starts a job a second time only if the job allows it, and holds the runs behind any other.

`tests/sim/cluster/restarts.py` has the races, and `tests/integration/gpu` the real programs.
"""

from __future__ import annotations

import re
import shlex

import msgspec
import pytest
from msgspec.structs import astuple, replace

from actors.core import job
from actors.core.alert.held_runs import with_hold_alert
from actors.core.attention.held_runs import held_runs_item
from actors.core.cluster import node_state
from actors.core.cluster.gpu_pause import UNTIL_RESUMED
from actors.core.job import steering
from actors.core.job.attempt.launch import ending
from actors.core.job.display.notices import job_notices
from actors.core.job.display.sentence import sentence_of
from actors.core.job.outages.local_stops import LocalStops, record_pause
from actors.core.job.stopping.stop_reasons import eviction
from actors.core.job.work import load_job
from actors.core.scheduling.precedence import may_interrupt
from actors.core.spec.job import job_from_mapping
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import SHUTDOWN, ExitRecord
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import encode
from actors.model.end_cause import Interruption
from actors.model.gpu import GpuGrant
from actors.model.level import FLOOR
from actors.model.spec import Poll, Trigger
from tests.sim.jobs.workspace import ID
from tests.unit.health.watched import Watched, WithAlert
from tests.unit.jobs.given import NODE, Given
from tests.unit.rules.work import JOB, KINDS, on_terminal, open_tasks
from tests.unit.rules.workspace_project import Project

PAUSE = eviction(Interruption("gpu_pause", "GPU 0 is yielding: paused"))
WORKSPACE = {"workspace": {"id": ID}}


def _killed(reason):
    return ExitRecord(reason="killed", signal=15, started_ms=1, ended_ms=2, kill_reason=reason)


def _exit(it, attempt, exit_):
    spec = it.state.get(keys.spec(keys.attempt_parts(attempt)[0])).record
    txn = job.finish(it.state, attempt, ending(exit_, spec, None), now_ms=it.now, rand=0)
    it.commit(with_hold_alert(it.state, txn))


def _stop(it, attempt, **circumstances):
    running = job.HeldAttempt("running")
    kill = job.slot_action(it.state, attempt, running, "s1", now_ms=it.now, **circumstances)
    _exit(it, attempt, _killed(kill.reason))


def _drain(it, attempt, mode="finish", **more):
    it.commit(node_state.drain(it.state, NODE, mode, by_ms=it.now, now_ms=it.now, **more))
    _stop(it, attempt)


def _lose_node(it, attempt):
    it.lose_node()
    it.due(attempt)


INTERRUPTIONS = {
    "pause": lambda it, attempt: _exit(it, attempt, _killed(PAUSE)),
    "game": lambda it, attempt: _stop(it, attempt, gives_way=Interruption("gpu_reclaimed", "x")),
    "lost GPU": lambda it, attempt: _stop(it, attempt, gives_way=Interruption("gpu_lost", "x")),
    "deadline": _drain,
    "removal": lambda it, attempt: _drain(it, attempt, "requeue", is_leaving=True),
    "shutdown": lambda it, attempt: _stop(it, attempt, machine_stops=True),
    "power cut": lambda it, attempt: _exit(it, attempt, ExitRecord(reason="lost", detail="gone")),
    "lost node": _lose_node,
}
each_interruption = pytest.mark.parametrize("interrupt", INTERRUPTIONS.values(), ids=INTERRUPTIONS)


class Line(Project, WithAlert):
    def submit(self, **written):
        spec = job_from_mapping({"name": "train", **JOB, **written}, now_ms=self.now)
        return self.accept(**msgspec.structs.asdict(spec))

    def release(self, job_id):
        self.commit(self.try_steer(job_id, steering.release))

    def codes(self, job_id):
        groups = job_notices(self.state, job_id, self.job(job_id), reads_tasks=False)
        return [group.first.code for group in groups]


@pytest.fixture
def it():
    return Line()


@each_interruption
@pytest.mark.parametrize("written", [{}, WORKSPACE, {"retry": 0}, {"node_lost": "fail"}], ids=str)
def test_a_job_that_allows_no_restart_ends_with_the_line_that_repeats_it(it, interrupt, written):
    interrupt(it, it.claim(job_id := it.submit(**written)))
    ended = it.job(job_id)
    assert (ended.state, ended.n) == ("failed", 1)
    assert ended.reason == ("node_lost" if ended.last[-1].outcome == "lost" else "interrupted")
    assert re.fullmatch(
        f"interrupted .+; to run it again, use `jobctl retry {job_id}`", ended.detail
    )


@each_interruption
@pytest.mark.parametrize(
    "written",
    [
        {"checkpoint": {}},
        {"checkpoint": {}} | WORKSPACE,
        {"checkpoint": {"folder": True}} | WORKSPACE,
        {"idempotent": True},
        {"idempotent": True} | WORKSPACE,
        {"retry": 1},
        {"node_lost": "requeue"},
    ],
    ids=str,
)
def test_a_job_that_allows_it_starts_again(it, interrupt, written):
    job_id, behind = it.submit(**written), it.submit(**WORKSPACE)
    interrupt(it, it.claim(job_id))
    assert it.job(job_id).state in ("pending", "scheduled")
    assert not it.job(behind).is_held


@pytest.mark.parametrize(
    "written",
    [
        {"type": "python", "code": "def run(): ...", "function": "run", "durable": True},
        JOB | {"trigger": {"stream": {"topic": "orders"}}},
    ],
    ids=["durable function", "consumer"],
)
def test_work_that_is_built_to_be_repeated_needs_no_further_key(written):
    spec = job_from_mapping({"name": "work", **written}, now_ms=0)
    assert ending(_killed(PAUSE), spec, None).outcome == "preempted"


def test_a_check_that_is_polled_starts_again(it):
    _drain(it, it.claim(job_id := it.accept(poll=Poll())))
    assert it.job(job_id).state == "pending"


def test_an_interrupted_run_of_a_schedule_is_reported_and_skips_no_later_run():
    hourly = Watched()
    hourly.wait()
    _exit(hourly, hourly.claim(first := hourly.jobs[-1]), _killed(PAUSE))
    assert f"`jobctl retry {first}`" in hourly.look().problem.detail
    assert hourly.run(0).problem is None and len(hourly.jobs) == 2


def test_a_workspace_gives_no_free_restart_to_a_job_with_retries(it):
    _lose_node(it, it.claim(job_id := it.submit(retry=1, **WORKSPACE)))
    assert (it.job(job_id).state, it.job(job_id).fails) == ("scheduled", 1)


def test_a_drain_in_mode_requeue_repeats_any_job(it):
    _drain(it, it.claim(job_id := it.submit(**WORKSPACE)), "requeue")
    assert (it.job(job_id).state, it.job(job_id).fails) == ("pending", 0)


@pytest.mark.parametrize("reason", [PAUSE, SHUTDOWN])
@pytest.mark.parametrize("started_ms", [0, 5], ids=["unknown to its supervisor", "being prepared"])
def test_an_attempt_that_never_started_returns_to_the_queue(it, reason, started_ms):
    unstarted = ExitRecord(reason="killed", started_ms=started_ms, ended_ms=5, kill_reason=reason)
    _exit(it, it.claim(job_id := it.submit()), unstarted)
    assert (it.job(job_id).state, it.job(job_id).fails) == ("pending", 0)


def test_a_cancel_wins_over_an_interruption_and_holds_nothing(it):
    training, evaluation = it.submit(**WORKSPACE), it.submit(**WORKSPACE)
    attempt = it.claim(training)
    it.commit(job.cancel(it.state, training, "", it.now))
    _exit(it, attempt, _killed(PAUSE))
    assert it.job(training).state == "cancelled"
    it.claim(evaluation)


def test_a_run_that_the_previous_release_has_stored_promises_nothing(it):
    job_id = it.submit(checkpoint={"folder": True}, **WORKSPACE)
    spec = it.state.get(key := keys.spec(job_id)).record
    released = replace(spec, checkpoint=astuple(spec.checkpoint)[:4])
    it.commit(Txn((), ((key, bytes([FLOOR]) + msgspec.msgpack.encode(released)),)))
    _exit(it, it.claim(job_id), _killed(PAUSE))
    assert it.job(job_id).reason == "interrupted"


@pytest.mark.parametrize("can_resume", [False, True])
def test_only_a_resumable_run_gives_way_to_a_hold_or_an_urgent_job(it, can_resume):
    job_id = it.submit(**WORKSPACE, **({"checkpoint": {"folder": True}} if can_resume else {}))
    it.claim(job_id)
    urgent, work = (
        load_job(it.state, it.submit(priority=90, preempt=True)),
        load_job(it.state, job_id),
    )
    assert work.spec.kill_grace_ms == 60_000
    assert may_interrupt(urgent, work) == can_resume
    if not can_resume:
        with pytest.raises(Conflict, match="no checkpoint"):
            it.try_steer(job_id, steering.hold)


@pytest.mark.parametrize("kind", ["job", "task", "step", "item", "sub-run"])
def test_the_printed_line_repeats_each_kind_of_work(served, jobctl, kind):
    work, node = KINDS[kind](served, JOB), served.node

    def pause():
        while tasks := open_tasks(node):
            for job_id, index in tasks:
                spec = node.state.get(keys.spec(job_id)).record
                node.end(node.start(job_id, index), ending(_killed(PAUSE), spec, None))

    served.do(pause)
    (line,) = set(
        re.findall(
            "interrupted by a GPU pause; to run it again, use `jobctl (.*?)`",
            on_terminal(jobctl, "wait", work.id),
        )
    )
    assert line == f"retry {work.id}"
    jobctl(*shlex.split(line), code=0)
    assert served.do(open_tasks, node)


# -- the runs behind it


@each_interruption
def test_queued_runs_are_held_until_you_release_them(it, interrupt):
    training, evaluation = it.submit(**WORKSPACE), it.submit(**WORKSPACE)
    tonight = it.run(trigger=Trigger(delay_ms=9_000_000))
    interrupt(it, it.claim(training))
    assert it.waits_for(evaluation) == "held" and it.job(tonight).is_held
    work = load_job(it.state, evaluation)
    assert "was interrupted in its workspace" in sentence_of(
        it.state, evaluation, work.job, work.spec
    )
    assert (
        f"`jobctl job release {evaluation} {tonight}`"
        in held_runs_item(it.state, it.workspace).detail
    )
    assert not it.codes(evaluation)
    it.release(evaluation)
    it.release(tonight)
    assert it.waits_for(evaluation) != "held" and not held_runs_item(it.state, it.workspace)


def test_the_alerts_hear_once_of_held_runs_and_not_of_an_empty_line(it):
    it.add_alert()
    _exit(it, it.claim(it.submit(**WORKSPACE)), _killed(PAUSE))
    assert not it.ledger()
    training, evaluation = it.submit(**WORKSPACE), it.run()
    _exit(it, it.claim(training), _killed(PAUSE))
    (message,) = it.deliver()
    assert message.title == "Job train was interrupted"
    assert f"`jobctl job release {evaluation}`" in message.lines[0]
    _exit(it, it.claim(it.run()), ExitRecord(reason="exit", code=1))
    assert not it.deliver()


def test_new_runs_go_before_the_held_runs_and_hear_of_no_failure(it):
    training, evaluation, report = it.run(), it.run(), it.run()
    _exit(it, it.claim(training), _killed(PAUSE))
    again, check = it.run(), it.run()
    assert it.workspace.line == (again, check, evaluation, report)
    it.release(evaluation)
    assert it.waits_for(evaluation) == "workspace"
    for job_id in (again, check, evaluation, it.run()):
        it.finish(it.claim(job_id))
        assert not it.codes(job_id)
    assert it.waits_for(report) == "held"


def test_a_run_that_you_hold_yourself_keeps_its_turn(it):
    training, evaluation = it.run(), it.run()
    _exit(it, it.claim(training), _killed(PAUSE))
    it.release(evaluation)
    it.commit(it.try_steer(evaluation, steering.hold))
    assert it.waits_for(it.run()) == "workspace"


def test_a_run_that_races_with_the_interruption_is_held_or_goes_first(it):
    training, _ = it.run(), it.run()
    attempt, spec = it.claim(training), load_job(it.state, training).spec
    end = job.finish(it.state, attempt, ending(_killed(PAUSE), spec, None), now_ms=it.now, rand=0)
    it.run()
    assert it.conflicts(end)
    late = it.try_accept(workspace=spec.workspace, checkpoint=spec.checkpoint)
    _exit(it, attempt, _killed(PAUSE))
    assert it.conflicts(late)


# -- a pause that lets jobs finish


def _let_finish(given):
    asked = {"until_ms": UNTIL_RESUMED, "now_ms": given.now, "lets_finish": True}
    given.commit(node_state.pause_gpus(given.state, NODE, **asked))


def _hold_gpu(given, **spec):
    return given.claim(given.accept(**spec), gpus=(GpuGrant("GPU-0", 1),))


def test_a_pause_waits_only_for_the_jobs_that_it_would_end():
    given = Given()
    given.claim(given.accept())
    _hold_gpu(given, idempotent=True)
    elsewhere = _hold_gpu(given)
    moved = replace(given.state.get(elsewhere).record, node="another")
    given.commit(Txn((), ((elsewhere, encode(moved)),)))
    at_stake = _hold_gpu(given)
    _let_finish(given)
    assert not LocalStops().pause_evicts(given.state, NODE, given.now)
    given.finish(at_stake)
    assert LocalStops().pause_evicts(given.state, NODE, given.now)


def test_a_pause_lets_jobs_finish_only_once_every_node_knows_how():
    given = Given()
    given.set_level(FLOOR)
    with pytest.raises(Conflict, match="once all nodes are upgraded"):
        _let_finish(given)
    given.commit(node_state.pause_gpus(given.state, NODE, until_ms=UNTIL_RESUMED, now_ms=given.now))


def test_a_pause_without_a_quorum_ends_the_wait_for_the_jobs():
    given = Given()
    _hold_gpu(given)
    _let_finish(given)
    asked = given.state, NODE, given.now
    assert not LocalStops().pause_evicts(*asked)
    assert LocalStops(paused_until_ms=given.now + 1).pause_evicts(*asked)
    given.commit(record_pause(given.state, NODE, given.now + 1, given.now))
    assert LocalStops().pause_evicts(*asked) and LocalStops().pause_end_ms(*asked) == UNTIL_RESUMED
