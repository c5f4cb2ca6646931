"""A PC that is cut off obeys its owner, and each planted bug breaks one of its stories."""

import pytest

from actors.core import job
from actors.core.cluster.node_state import pause_gpus
from actors.core.job.attempt.slot import slot_action
from actors.core.job.outages.local_stops import LocalStops
from actors.core.schedule.overlap import overlap_reason
from actors.errors import DataDirectory, NoQuorum, ReadOnly
from actors.model import keys
from actors.model.gpu import GpuRequest
from jobd.node.wiring.local_stops import read_stops
from tests.sim.cluster import outage
from tests.sim.cluster.home import PC
from tests.sim.cluster.machine import Machine
from tests.sim.marks import slow_except
from tests.sim.violation import ViolationError

_KEEPER = "actors.execution.local_stop_keeper"


def _finishes_first(view, attempt, held, instance, **facts):
    if held is not None and held.ending is not None:
        facts["local_cancel"] = None
    return slot_action(view, attempt, held, instance, **facts)


# By name: the story, whether the node restarts, and the code to replace.
BUGS = {
    "game_ignored": (outage.game, False, "actors.execution.slot.gives_way", lambda *_, **__: None),
    "kill_needs_session": (
        outage.game,
        True,
        "actors.execution.supervisor_link.SupervisorLink._send_early_kills",
        lambda _: None,
    ),
    "not_saved": (
        outage.pause,
        True,
        "tests.sim.cluster.machine.Machine.save_stops",
        lambda *_: None,
    ),
    "pause_shortened": (
        outage.two_pauses,
        False,
        f"{_KEEPER}.record_pause",
        lambda view, node, until_ms, now_ms: pause_gpus(
            view, node, until_ms=until_ms, now_ms=now_ms
        ),
    ),
    "cancel_names_job": (
        outage.cancel_after_next_attempt,
        False,
        f"{_KEEPER}.record_cancel",
        lambda view, attempt, *rest: job.cancel(view, keys.attempt_parts(attempt)[0], *rest),
    ),
    "finishes_first": (outage.cancel, False, "actors.core.job.slot_action", _finishes_first),
    "claims_first": (
        outage.cancel_after_requeue,
        True,
        "actors.execution.scheduling.readiness.Readiness.obstacle",
        property(lambda self: None if self.allowed and not self.is_cut_off else "not_ready"),
    ),
}


@pytest.mark.sampled
@pytest.mark.parametrize("restarts", slow_except([False, True], True))
@pytest.mark.parametrize("story", slow_except(outage.STORIES, outage.cancel_after_game))
def test_the_rules_hold(story, restarts):
    story(restarts)


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_seen(name, monkeypatch):
    story, restarts, target, planted = BUGS[name]
    monkeypatch.setattr(target, planted)
    with pytest.raises(ViolationError, match=r"X\d"):
        story(restarts)


@pytest.mark.slow
def test_everything_else_still_needs_a_quorum():
    home = outage.Outage(restarts=False)
    home.reconnect("X1", "running", 1)
    home.request("pause_gpus", PC)
    home.reconnect("X1", "pending", 1)
    home.isolate(PC)
    home.run_for(10)
    for request in (("resume_gpus", PC, b""), ("pause_gpus", "a"), ("cancel_job", home.id)):
        with pytest.raises(NoQuorum):
            home.request(*request)


@pytest.mark.slow
def test_a_cancel_in_the_first_second_of_an_outage_stops_the_job():
    home = outage.Outage(restarts=False)
    home.reconnect("X1", "running", 1)
    home.isolate(PC)
    assert home.request("cancel_job", home.id).cancelled_locally
    home.require_stop()
    home.reconnect("X4", "cancelled", 1)


def test_a_pause_on_a_full_disk_frees_the_gpu_and_is_saved_later(monkeypatch):
    def save(machine, stops):
        if is_full:
            raise DataDirectory("no space")
        machine.stops = stops

    is_full = True
    monkeypatch.setattr(Machine, "save_stops", save)
    home = outage.Outage(restarts=False)
    with pytest.raises(ReadOnly, match="in effect, but a restart"):
        home.request("pause_gpus", PC)
    home.require_stop()
    is_full = False
    home.wait(lambda: home.pc.stops.paused_until_ms, 5)


@pytest.mark.slow
def test_a_skipped_run_names_the_node_for_which_the_earlier_run_waits():
    home = outage.Outage(restarts=False)
    jobs = home.id, home.submit(gpu=GpuRequest())

    def reasons():
        return [overlap_reason(home.monitor.truth, [each], home.host.true_ms) for each in jobs]

    assert reasons() == [f"waiting for node {PC}"] * 2
    home.reconnect("X1", "running", 1)
    assert reasons() == ["running", "waiting"]


def test_a_damaged_file_of_stops_is_reported(tmp_path, caplog):
    (tmp_path / "stops.json").write_text('{"cancels": {"att')
    assert read_stops(tmp_path / "stops.json") == LocalStops()
    assert "repeat any `jobctl gpu pause`" in caplog.text
