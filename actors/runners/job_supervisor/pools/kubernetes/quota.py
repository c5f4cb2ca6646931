"""Queue the attempts whose Pods the namespace's quota has refused.

Kubernetes keeps no refused Pod, so its scheduler can't order them. They try in rounds instead, one
at a time and by priority. A refusal holds back only the attempts that ask for the same resources.
"""

from __future__ import annotations

import asyncio
from typing import Final, NamedTuple

from actors.core.supervisor.launch import InPool, Launch

_PAUSE_S: Final = 2.0  # between two rounds

_Demand = tuple[int, int, int]


class Place(NamedTuple):
    """An attempt's place in the queue. The lowest comes first, and `wake` is set at its turn."""

    order: tuple[int, int, str]
    demand: _Demand
    wake: asyncio.Event

    @classmethod
    def of(cls, key: str, launch: Launch, wake: asyncio.Event) -> Place:
        """Return the place of an attempt."""
        pool = launch.pool or InPool()
        priority, tie = pool.rank
        return cls((-priority, tie, key), (launch.cpu_milli, launch.memory_bytes, pool.gpus), wake)


class QuotaQueue:
    """While it is empty, any number of attempts may create their Pods at once."""

    def __init__(self) -> None:
        self._waiting: set[Place] = set()
        self._refused: set[_Demand] = set()  # in this round
        self._turn: Place | None = None
        self._next_round: asyncio.TimerHandle | None = None

    def may_try(self, place: Place) -> bool:
        """Return whether an attempt may create its Pod now. If not, it waits in the queue."""
        if not self._waiting:
            return True
        if place not in self._waiting:
            self._waiting.add(place)
            if self._turn is None:
                self._begin_round()
        return self._turn == place

    def refused(self, place: Place) -> None:
        """Keep an attempt for the next round."""
        self._waiting.add(place)
        self._refused.add(place.demand)
        if self._turn in (None, place):
            self._pass_turn()

    def leave(self, place: Place) -> None:
        """Remove an attempt, if it is in the queue."""
        self._waiting.discard(place)
        if self._turn == place:
            self._pass_turn()

    def _begin_round(self) -> None:
        self._refused.clear()
        self._pass_turn()

    def _pass_turn(self) -> None:
        if self._next_round is not None:
            self._next_round.cancel()
        hopeful = (place for place in self._waiting if place.demand not in self._refused)
        self._turn = min(hopeful, default=None)
        if self._turn is not None:
            self._turn.wake.set()
        elif self._waiting:
            self._next_round = asyncio.get_running_loop().call_later(_PAUSE_S, self._begin_round)
