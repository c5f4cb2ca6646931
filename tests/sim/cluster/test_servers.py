"""A slice of the simulation of servers, and the planted bugs that it detects."""

from importlib import import_module

import msgspec
import pytest

from actors.core.scheduling import plan_actions, plan_inputs, planner, precedence
from actors.core.server import starting
from actors.core.server.status import Server
from actors.core.server.stopping import Served
from actors.core.server.traffic import Traffic
from actors.errors import Forbidden
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.spec import Checkpoint, JobSpec
from actors.model.trigger import ServeSource
from tests.sim.cluster.events import FAULTS
from tests.sim.cluster.servers import (
    PC,
    SCENARIOS,
    SOURCE,
    ServerCluster,
    races_with_idle_stops,
    run_servers,
)
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.marks import slow_except
from tests.sim.outcome import broken_by


def _run(scenario, order=SharedOrder):
    cluster = ServerCluster(1, order)
    return broken_by(lambda: SCENARIOS[scenario](cluster))


@pytest.mark.parametrize(
    "scenario",
    slow_except(
        SCENARIOS,
        "a_slow_answer",
        "a_game",
        "a_render_in_the_background",
        "an_urgent_server",
        "a_server_that_crashes",
    ),
)
def test_a_scenario_holds(scenario):
    letter, text = _run(scenario)
    assert not letter, text


@pytest.mark.slow
def test_no_request_fails_whichever_way_it_races_with_an_idle_stop():
    firsts = races_with_idle_stops(ServerCluster(2, SharedOrder), 100)
    assert min(firsts["request"], firsts["stop"], firsts["stop, at the node"]) > 2, firsts


@pytest.mark.sampled
@pytest.mark.parametrize("fault", slow_except(FAULTS, "kill"))
def test_requests_end_and_servers_recover_after_a_fault(fault):
    outcome = run_servers(1, fault)
    assert not outcome.letter, outcome.text


def test_a_request_fails_at_once_while_the_pc_sleeps_and_finds_the_server_warm_afterwards():
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", gpu=GpuRequest())
    job_id = cluster.warm("s")
    cluster.machines[PC].suspend(12, offline_s=1)
    early = cluster.request("s", "a")
    cluster.run_for(9)
    late = cluster.request("s", "a")
    assert cluster.finish(early, late) == ["the server s is unavailable: node c is away"] * 2
    assert (late.waited_s < 0.5, cluster.state("s")) == (True, "away")
    cluster.run_for(8)
    assert cluster.warm("s") == job_id


def test_a_job_for_a_sleeping_pc_is_refused_at_once_and_expires():
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", msgspec.structs.replace(SOURCE, wait_ms=3_000), gpu=GpuRequest())
    cluster.machines[PC].suspend(60)
    cluster.run_for(9)
    request = cluster.request("s", "a")
    assert "waiting for node c, which is away" in cluster.finish(request)[0]
    assert request.waited_s < 0.5
    cluster.run_for(5)
    assert ([job.state for job in cluster.jobs("s")], cluster.state("s")) == (
        ["expired"],
        "stopped",
    )


def test_a_request_tries_again_if_the_port_seems_to_be_another_programs():
    cluster = ServerCluster(1, SharedOrder)
    errors, tunnel = [Forbidden("the port belongs to another program")], cluster._tunnel

    def refuse_once(*arguments):
        if errors:
            raise errors.pop()
        return tunnel(*arguments)

    cluster.define("s")
    cluster._tunnel = refuse_once
    cluster.warm("s")
    assert not errors


def test_a_request_behind_a_training_job_gets_the_reason_and_its_job_expires():
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", msgspec.structs.replace(SOURCE, wait_ms=3_000), gpu=GpuRequest())
    cluster.clients.submit(JobSpec(name="t", type="command", argv=("60000:0",), gpu=GpuRequest()))
    cluster.run_for(1)
    request = cluster.request("s", "a")
    (told,) = cluster.finish(request)
    assert told.startswith("the server s was not ready within 3s: ")
    assert "GPU" in told, told
    cluster.run_for(3)
    assert [job.state for job in cluster.jobs("s")] == ["expired"]


def test_a_request_gives_a_node_some_time_to_reach_its_container_engine():
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", type="container")
    for least_s, most_s in ((14, 17), (0, 0.5)):
        request = cluster.request("s", "a")
        assert "no node has access to a container engine" in cluster.finish(request)[0]
        assert least_s <= request.waited_s < most_s


@pytest.mark.slow
def test_the_idle_clock_starts_at_readiness_and_again_after_a_restart_of_the_node():
    cluster = ServerCluster(1, SharedOrder)
    cluster.loads_s = 8
    cluster.define(
        "s", msgspec.structs.replace(SOURCE, idle_ms=5_000, wait_ms=1_000), gpu=GpuRequest()
    )
    assert "still starting" in cluster.finish(request := cluster.request("s"))[0]
    assert "installs packages. Try again, or raise `trigger.serve.wait`" in request.remedy
    assert cluster.run_until(lambda: cluster.state("s") == "ready", 10)
    cluster.run_for(4)
    cluster.crash(PC, back_s=0.1)
    cluster.run_for(4.5)
    assert cluster.state("s") == "ready"
    cluster.run_for(4)
    assert [(job.state, job.reason) for job in cluster.jobs("s")] == [("succeeded", "idle")]


def test_a_job_that_is_lost_with_its_machine_is_not_started_again():
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", gpu=GpuRequest())
    job_id = cluster.warm("s")
    cluster.crash(PC, back_s=1, power=True)
    assert cluster.ended(job_id, 30, "V-d").reason == "node_lost"
    cluster.run_for(5)
    assert (len(cluster.jobs("s")), cluster.state("s")) == (1, "stopped")
    assert cluster.warm("s") != job_id


@pytest.mark.slow
@pytest.mark.limits(SERVER_DRAIN_S=3)
def test_a_drain_ends_with_its_cause_or_at_its_limit():
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", gpu=GpuRequest())
    job_id = cluster.warm("s")
    cluster.request("s", takes_s=1000)
    cluster.run_for(0.1)
    cluster.train("impatient", priority=51, preempt=True, expires_ms=2_000)
    cluster.run_for(1.5)
    assert "busy with the request POST /ask; it stops within 3s" in cluster.why("impatient")
    assert cluster.warm("s") == job_id
    cluster.train("demo", 1, priority=51, preempt=True)
    assert not cluster.starts("demo", 3)
    assert cluster.starts("demo", 2), cluster.why("demo")
    ended = cluster.job(job_id)
    assert (ended.state, ended.reason) == ("cancelled", "evicted")
    assert "SERVER_DRAIN_S" in ended.detail
    assert cluster.warm("s") != job_id


@pytest.mark.slow
@pytest.mark.parametrize(("wait_ms", "result"), [(120_000, "answered"), (121_000, "not ready")])
def test_a_save_does_not_count_against_the_default_wait(wait_ms, result, monkeypatch):
    cluster = ServerCluster(1, SharedOrder)
    monkeypatch.setattr(f"{type(cluster.machines[PC].supervisor).__module__}._KILL_S", 55)
    monkeypatch.setattr("tests.sim.cluster.servers._PATIENCE_S", 200)
    cluster.loads_s = 70
    source = ServeSource(port=80, wait_ms=wait_ms)
    cluster.define("s", source, gpu=GpuRequest(), priority=100, preempt=True)
    cluster.train("t", checkpoint=Checkpoint(), kill_grace_ms=60_000)
    assert cluster.starts("t", 5)
    cluster.run_for(1)
    assert result in cluster.finish(cluster.request("s"))[0]


def _unchecked(patch):
    """A job is accepted without checking the trigger's revision."""
    real = starting._start

    def start(view, server, *more):
        txn = real(view, server, *more)
        checks = tuple(each for each in txn.checks if each[0] != keys.trigger(server.name))
        return msgspec.structs.replace(txn, checks=checks)

    patch.setattr(starting, "_start", start)


def _open_while_stopping(patch):
    """A server takes connections until its job has ended."""

    def admit(served, hang_up, now_ms, *, is_request):
        return served.traffic.open(hang_up, now_ms, is_request=is_request)

    patch.setattr(Served, "admit", admit)


def _never_busy(patch):
    """Only bytes count, so the wait for a slow answer looks idle."""
    patch.setattr(Traffic, "idle_ms", lambda traffic, now_ms: now_ms - traffic.used_ms)


def _no_sharing(patch):
    patch.setattr("actors.execution.scheduling.room_maker.servers_to_stop", lambda *_: [])


def _all_make_room(patch):
    """Every idle server stops, although one would do."""
    patch.setattr(planner, "fewest", lambda tenants, _: tenants)


def _blind_to_games(patch):
    patch.setattr(Served, "_yielding", lambda *_: iter(()))


def _requeued(patch):
    """A server's job is requeued like any other."""
    finish = import_module("actors.core.job.finish")  # the package has a function of that name
    real = finish.after_attempt

    def after(work, *more, **how):
        plain = msgspec.structs.replace(work.spec, server=None)
        is_evicted = more[0].outcome == "preempted"
        return real(msgspec.structs.replace(work, spec=plain) if is_evicted else work, *more, **how)

    patch.setattr(finish, "after_attempt", after)


def _blind_to_load(patch):
    patch.setattr(Traffic, "measured", lambda *_: None)


def _never_urgent(patch):
    patch.setattr(planner, "keeps_room", lambda *_: False)


def _blind_to_the_queue(patch):
    """A server makes room for a job, although a job ahead of it takes the room."""
    patch.setattr(plan_actions, "_is_reserved", lambda *_: True)


def _drains_for_equals(patch):
    for module in (planner, plan_inputs, precedence):
        patch.setattr(module, "outranks", lambda asker, _: asker.spec.preempt)


def _no_time_to_drain(patch):
    patch.setattr("actors.limits.SERVER_DRAIN_S", 0)


def _always_hopeful(patch):
    patch.setattr("actors.core.server.chance._stays", lambda *_: False)


def _no_backoff(patch):
    patch.setattr(Server, "next_start_ms", lambda *_: 0)


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize(
    ("plant", "scenario", "letter"),
    [
        (_unchecked, "fifty_first_requests", "V-a"),
        (_open_while_stopping, "races_with_idle_stops", "V-b"),
        (_never_busy, "a_slow_answer", "V-b"),
        (_no_sharing, "a_training_job", "V-f"),
        (_all_make_room, "a_training_job", "V-f"),
        (_blind_to_games, "a_game", "V-f"),
        (_requeued, "a_game", "V-d"),
        (_blind_to_load, "a_render_in_the_background", "V-b"),
        (_never_urgent, "an_urgent_server", "V-g"),
        (_blind_to_the_queue, "an_urgent_server_that_preempts", "V-g"),
        (_drains_for_equals, "a_drain", "V-h"),
        (_open_while_stopping, "a_drain", "V-h"),
        (_no_time_to_drain, "a_drain", "V-b"),
        (_always_hopeful, "requests_without_a_chance", "V-i"),
        (_no_backoff, "a_server_that_crashes", "V-e"),
    ],
)
def test_a_planted_bug_is_detected(plant, scenario, letter, monkeypatch):
    plant(monkeypatch)
    seen, text = _run(scenario)
    assert seen == letter, text
