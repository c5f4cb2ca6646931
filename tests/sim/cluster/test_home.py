"""A home of a few lines, on every node of a cluster: what it gets from its base."""

from __future__ import annotations

from collections import Counter
from typing import Any, ClassVar

import pytest

from actors import addresses
from actors.controllers.home import Home
from actors.core.ownership.homes import RANK_MS, ranks
from actors.core.store.txn import Conflict, Txn, at
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event, EventDraft
from actors.store.replica import Nudge, SubmitTxn
from tests.sim.cluster import host
from tests.sim.cluster.nodes import Cluster
from tests.sim.cluster.scenarios import _Cluster

pytestmark = pytest.mark.sampled

KEYS = [keys.kv("reminders", f"{i}") for i in range(20)]
COMMIT_MS = 150


class Reminders(Home):
    """Emits an event when the time in a key's value has come, and deletes the key."""

    kinds: ClassVar = ("kv/",)
    follows: ClassVar = ("kv", "session")

    def due_at(self, key: str) -> int | None:
        entry = self.view.get(key)
        return int(entry.record) if entry is not None else None

    def due(self, key: str, now_ms: int) -> Txn | None:
        entry = self.view.get(key)
        if entry is None or int(entry.record) > now_ms:
            return None
        event = EventDraft("reminder", key, {"node": self._peers.node})
        return Txn((at(key, entry.revision),), ((key, None),), (event,), now_ms)


class World(Cluster):
    """Three nodes with reminders."""

    def __init__(self) -> None:
        super().__init__(1)
        self.boot()
        assert self.settle()
        self.run(2)
        self.homes = {name: self._start(name) for name in self.nodes}
        self.run(1)

    def _start(self, name: str) -> Reminders:
        node = self.nodes[name]
        home = Reminders(node.state, node.peers)
        self.host.spawn(lambda: home, host.at(name, "/reminders"))
        return home

    def put(self, due_ms: int) -> None:
        """Have all reminders due at a time."""
        ops = tuple((key, encode(str(due_ms).encode())) for key in KEYS)
        self.host.ask(host.at("a", addresses.REPLICA), SubmitTxn(Txn((), ops)))

    @property
    def reminders(self) -> list[Event]:
        return [event for event in self.events if event.type == "reminder"]

    def until_all(self, limit_s: float) -> None:
        assert self.host.run_until(lambda: len(self.reminders) >= len(KEYS), limit_s=limit_s)
        self.run(5)
        assert Counter(event.subject for event in self.reminders) == Counter(KEYS), "each once"


@pytest.fixture
def world() -> World:
    return World()


def first_of(world: World, key: str) -> str:
    return ranks(world.nodes["a"].state, world.order.voters, key)[0]


def test_each_is_decided_by_its_home_when_it_is_due(world: World) -> None:
    due_ms = world.host.true_ms + 3_000
    world.put(due_ms)
    world.until_all(10)
    for event in world.reminders:
        assert due_ms <= event.time_ms < due_ms + COMMIT_MS
        assert event.data["node"] == first_of(world, event.subject)


def test_the_next_node_decides_when_the_home_does_not(world: World) -> None:
    due_ms = world.host.true_ms + 1_000
    world.put(due_ms)
    world.run(0.5)
    world.host.pause("b", 4)
    world.until_all(4)
    late = [event for event in world.reminders if first_of(world, event.subject) == "b"]
    assert late
    for event in late:
        assert event.data["node"] != "b"
        assert due_ms + RANK_MS <= event.time_ms < due_ms + RANK_MS + COMMIT_MS


def test_what_conflicts_is_decided_again(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    results: list[Any] = []
    real = Reminders.decided

    def decided(self: Reminders, entity: str, result: Any) -> Any:
        results.append(result)
        return real(self, entity, result)

    monkeypatch.setattr(Reminders, "decided", decided)
    due_ms = world.host.true_ms + 1_000
    world.put(due_ms)
    world.run(0.98)
    world.put(due_ms)  # the same time in new revisions
    world.until_all(2)
    assert any(isinstance(result, Conflict) for result in results)


def test_a_lost_nudge_costs_time_only(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(Reminders._handlers, Nudge, lambda *_: None)
    world.put(world.host.true_ms + 1_000)
    world.until_all(60)
    assert {home.repairs for home in world.homes.values()} == {0}


class _WithSchedules(_Cluster):
    def boot(self, *names: str) -> None:
        self.machines["a"].schedules = True
        super().boot(*names)


@pytest.mark.slow
@pytest.mark.parametrize("home", [addresses.RUNS, addresses.SCHEDULES, addresses.BROADCASTS])
def test_jobs_do_not_wake_a_home_that_waits_for_none(home: str) -> None:
    sim = _WithSchedules()
    cell = sim.host.cells[host.at("a", home)]
    before, jobs = cell.handled, 10
    for _ in range(jobs):
        sim.until_ended(sim.submit(), 10)
    assert cell.handled - before < jobs
