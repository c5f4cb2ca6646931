"""A voter whose disk hangs or is full is alive for the detector and answers nothing durable."""

from __future__ import annotations

import heapq
from itertools import count

import pytest

from actors.core.consensus.chain import Chain
from actors.core.consensus.group import Alive, Input, Receive, Submit, Synced, Tick
from actors.core.consensus.recovery_of_log import Recovery, found
from actors.core.store.txn import Txn
from actors.model.epoch import Epoch, Member
from tests.sim.marks import slow_except

NAMES = ("n1", "n2", "n3")
HANGS_MS = 300
PAUSE_MS = 4_000  # in which the others settle what it has left, and learn to do without it


class _Three:
    """Three voters, links of 1 ms, disks of 2 ms; that of the first hangs from a moment on."""

    def __init__(self, leader: str) -> None:
        epoch = Epoch(1, "sim", tuple(map(Member, NAMES)), 2)
        self.now = 0
        self.took_ms: dict[int, int] = {}  # ticket → until its answer, negative while there is none
        self._numbers = count(1)
        self._due: list[tuple[int, int, str, Input]] = []
        self._chains: dict[str, Chain] = {}
        for name in NAMES:
            recovery = Recovery(name, "sim", b"", 0)
            recovery.replay(found(epoch))
            self._chains[name] = recovery.finish(1, 1)
            self._later(0, name, Alive(frozenset(NAMES), leader))
            self._later(20, name, Tick())

    def _later(self, ms: int, name: str, event: Input) -> None:
        heapq.heappush(self._due, (self.now + ms, next(self._numbers), name, event))

    def submit(self, name: str) -> None:
        ticket = next(self._numbers)
        self.took_ms[ticket] = -self.now
        self._later(0, name, Submit(ticket, Txn((), ((f"kv/{ticket}", b""),))))

    def run(self, until_ms: int) -> None:
        while self._due[0][0] <= until_ms:
            self.now, _, name, event = heapq.heappop(self._due)
            effects = self._chains[name].step(event, self.now)
            if effects.append and (name != "n1" or self.now < HANGS_MS):
                self._later(2, name, Synced(effects.append[-1].index))
            for to, packet in effects.send:
                self._later(1, to, Receive(name, packet))
            for ticket in (ticket for batch in effects.apply for ticket in batch.tickets if ticket):
                self.took_ms[ticket] += self.now
            if isinstance(event, Tick):
                self._later(self._chains[name].tick_ms, name, event)
        self.now = until_ms


@pytest.mark.parametrize("leader", slow_except(NAMES, "n1"))
def test_the_others_go_on(leader: str) -> None:
    three = _Three(leader)
    for ms in range(0, 2 * PAUSE_MS, 50):
        three.run(ms)
        for name in NAMES if ms < HANGS_MS else NAMES[1:]:
            three.submit(name)
        if ms == PAUSE_MS:
            early = set(three.took_ms)
    three.run(3 * PAUSE_MS)
    late = [took for ticket, took in three.took_ms.items() if ticket not in early]
    assert min(three.took_ms.values()) > 0, "some were never answered"
    assert max(late) < 50
