"""A broadcast ends, with at most one job on each node, whatever happens to its home."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable
from typing import Any

import pytest

from actors import addresses
from actors.core.broadcast.members import count, status
from actors.core.ownership.homes import ranks
from actors.core.spec.broadcast import parse_broadcast
from actors.model import keys
from actors.model.broadcast import BROADCAST_TERMINAL
from jobd.api.gateway import RequestKey
from tests.sim.cluster.machine import Machine
from tests.sim.cluster.scenarios import _Cluster
from tests.sim.cluster.simulation import Campaign, Simulation, run_seed
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.marks import slow_except

pytestmark = pytest.mark.sampled


@pytest.fixture(autouse=True)
def _current_nodes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Machine, "watches_health", True)


def _start(sim: Simulation, cmd: str, begun: Callable[[str], None], **policy: Any) -> None:
    text = json.dumps({"name": "b", "type": "command", "cmd": cmd, "broadcast": policy})
    spec, key = (
        parse_broadcast(text.encode(), now_ms=0),
        RequestKey("me", str(sim.rng.random()), ""),
    )
    sim.clients.ask(
        lambda gateway: gateway.broadcasts.start(spec, request=key, cause=None),
        lambda made: begun(made[1]),
    )


@pytest.mark.parametrize("fault", slow_except(["kill", "cut"], "kill"))
@pytest.mark.parametrize("jobs_before", slow_except([1, 3], 1))
def test_it_ends_elsewhere_when_its_home_is_gone(fault: str, jobs_before: int) -> None:
    sim, begun = _Cluster(), list[str]()
    truth = sim.monitor.truth
    _start(sim, "3000:0", begun.append, stagger="1s", min_success=2)
    sim.wait(lambda: bool(begun) and truth.count("job") == jobs_before, 10)
    home = ranks(truth, sim.names, keys.broadcast(begun[0]))[0]
    if fault == "kill":
        sim.machines[home].crash(power=False)
    else:
        sim.isolate(home)
    sim.wait(lambda: next(truth.scan("broadcast/"))[1].record.state == "succeeded", 60)
    ((_, entry),) = truth.scan("broadcast/")
    states = {member.node: status(truth, member)[:2] for member in entry.record.members}
    assert states == dict.fromkeys(sim.names, ("ok", "")) | {home: ("missing", "lost")}
    sim.rest()
    assert truth.count("job") == 3 and truth.get(keys.broadcast(begun[0])) == entry


class Broadcasts(Campaign):
    """Drawn broadcasts under the faults of a seed; in the end they are evicted with their jobs."""

    def _plan_clients(self) -> None:
        self._begun: list[str] = []
        self._ended: set[str] = set()
        self._plan(6, self._broadcast)
        self._plan(1, self._cancel)
        self._look()

    def _broadcast(self) -> None:
        choice = self.rng.choice
        _start(
            self.sim,
            choice(("50:0", "2000:0", "300:1", "9000:0")),
            self._begun.append,
            stagger_ms=choice((0, 0, 700)),
            max_unavailable=choice((1, 3)),
            wait_for_all=choice((True, False)),
            include_joiners=choice((True, False)),
            min_success=choice((1, "50%", "100%")),
            timeout_secs=choice((3, 20)),
        )

    def _cancel(self) -> None:
        if self._begun:
            self.sim.clients.ask(lambda gateway: gateway.broadcasts.cancel(self._begun[-1], ""))

    def _look(self) -> None:
        truth = self.sim.monitor.truth
        jobs = Counter(entry.record.cause.id for _, entry in truth.scan("job/"))
        for key, entry in truth.scan("broadcast/"):
            record = entry.record
            assert jobs[keys.last(key)] == sum(bool(member.job) for member in record.members)
            if record.state in BROADCAST_TERMINAL:
                self._ended.add(keys.last(key))
                counts = count(truth, record)
                assert not counts.pending
                assert record.state in (
                    "cancelled",
                    "succeeded" if counts.ok >= counts.needed else "failed",
                )
        self.sim.host.call_later(0.2, self._look)

    def _require_eviction(self) -> None:
        truth, kinds = self.sim.monitor.truth, ("broadcast", "job", "spec", "content", "reference")
        assert self.sim.run_until(lambda: not any(map(truth.count, kinds)), 300)
        assert self._ended == set(self._begun) and len(self._ended) == 6
        self.sim.monitor.derived()
        for machine in self.sim.machines.values():
            assert machine.process and not machine.process.actor(addresses.BROADCASTS).repairs


@pytest.mark.parametrize("seed", slow_except(range(4), 0))
def test_drawn_broadcasts_under_faults(seed: int) -> None:
    outcome = run_seed(seed, order=TempoOrder, kind=Broadcasts)
    assert not outcome.text
