"""A node returns after its attempts were given up: they get their grace, and keep their logs."""

import pytest

from actors import addresses, limits
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.model import keys
from actors.model.spec import KILL_GRACE_MS, NodeLost, Placement
from tests.sim.cluster.machine import SLOTS
from tests.sim.cluster.scenarios import _Cluster

GRACE_MS = 7_000


class Abandoned:
    """A cluster with one attempt that ignores its kill signal, and writes a log until its end."""

    def __init__(self, monkeypatch):
        monkeypatch.setattr(limits, "TERMINAL_KEEP_S", 10)
        monkeypatch.setattr(limits, "FINISHED_KEEP_S", 20)
        self.sim = sim = _Cluster()
        self.job_id = sim.running(
            argv=("600000:0",), kill_grace_ms=GRACE_MS, node_lost=NodeLost(0, "fail")
        )
        self.attempt = keys.attempt(self.job_id, 0, 1)
        self.node = sim.place(self.job_id)
        self.machine = sim.machines[self.node]
        self.graces = set()
        sim.clients.avoided = {self.node}
        monkeypatch.setattr(self.machine.supervisor, "_terminate", self._terminate)

    def _terminate(self, effect):
        self.graces.add(effect.grace_ms)
        killed = ExitRecord(reason="killed", signal=9, kill_reason=effect.reason, log_seq=3)
        end = self.machine.supervisor._exit
        self.sim.host.call_later(effect.grace_ms / 1000, end, effect.attempt, killed)

    def leave(self, how, away_s):
        if how == "frozen":
            self.sim.host.pause(self.node, away_s)
        elif how == "killed":
            self.sim.crash(self.node, back_s=away_s)
        else:
            self.sim.isolate(self.node)
            self.sim.host.call_later(away_s, self.sim.host.heal)
        assert self.sim.until_ended(self.job_id, away_s - 1).reason == "node_lost"

    def restart_during_the_grace(self):
        """The next process finds the attempt at its job supervisor only, and gives it no slot."""
        self.sim.wait(lambda: bool(self.graces), 30)
        self.sim.run_for(1)
        self.sim.crash(self.node, back_s=0.1)

    def until_forgotten(self):
        self.sim.wait(lambda: not self.machine.supervisor.spool.intents, 120)


@pytest.mark.parametrize("how", ["frozen", "cut off", "killed"])
def test_an_attempt_that_was_given_up_gets_its_grace_and_keeps_its_log(how, monkeypatch):
    case = Abandoned(monkeypatch)
    case.leave(how, 10)
    case.until_forgotten()
    assert case.graces == {GRACE_MS}
    assert case.attempt in case.machine.job_logs.archived
    case.sim.run_for(1)
    assert case.machine.process.actor(addresses.SCHEDULER).room.capacity.slots_free == SLOTS


def test_a_restart_during_the_grace_neither_shortens_it_nor_loses_the_log(monkeypatch):
    case = Abandoned(monkeypatch)
    case.leave("frozen", 10)
    case.restart_during_the_grace()
    case.until_forgotten()
    assert case.graces == {GRACE_MS}
    assert case.attempt in case.machine.job_logs.archived


@pytest.mark.slow
def test_the_log_is_kept_when_the_job_has_moved_to_the_history_meanwhile(monkeypatch):
    case = Abandoned(monkeypatch)
    case.leave("killed", 10_000)
    case.sim.wait(lambda: case.sim.monitor.truth.get(keys.job(case.job_id)) is None, 120)
    case.sim.boot(case.node)
    case.restart_during_the_grace()
    case.until_forgotten()
    assert case.graces == {GRACE_MS, KILL_GRACE_MS}
    assert case.attempt in case.machine.job_logs.archived


def test_a_restarted_node_starts_nothing_beside_an_attempt_that_it_cannot_count(monkeypatch):
    case = Abandoned(monkeypatch)
    sim = case.sim
    case.leave("killed", 10)
    case.restart_during_the_grace()
    waiting = sim.submit(placement=Placement(node=case.node))
    sim.wait(lambda: sim.is_spawned(waiting), 60)
    assert case.graces == {GRACE_MS}
    assert case.attempt not in case.machine.supervisor._processes
