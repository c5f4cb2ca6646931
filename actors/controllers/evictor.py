"""The actor that evicts finished jobs, runs and broadcasts (`actors/core/retention/finished.py`).

Nobody waits for an eviction, so the commits of jobs don't wake this actor. It reads the change feed
in batches: when the history has advanced, and on a timer.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from functools import partial
from typing import ClassVar, Final

import msgspec

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.history.history_gate import HistoryGate
from actors.core.history.history_port import CatchUp
from actors.core.ownership.eviction import EvictionTurns
from actors.core.ownership.homes import Homes
from actors.core.retention.finished import KINDS, PREFIXES, Finished
from actors.core.retention.usage import GetUsage, Usage
from actors.core.store.state import State
from actors.core.store.view import Change
from actors.core.timing.ageing import Ageing
from actors.history.recorder import GetRecorded, Recorded
from actors.model import keys
from actors.runtime import After, Context, Effect, Effects, Reply, ReplyTo, Tell, handles
from actors.store.store_actor import StoreActor

_log: Final = logging.getLogger(__name__)
_READ_PER_TURN: Final = 128
_EVICTED_PER_TXN: Final = 128
_SHORTEST_PAUSE_S: Final = 1.0
_ANSWER_S: Final = 3.0
_LONGEST_PAUSE_S: Final = 10.0  # short enough to keep up with the feed while the history is down


class _Tick(msgspec.Struct, frozen=True):
    pass


class _Answer(msgspec.Struct, frozen=True):
    pass


class Evictor(StoreActor):
    """One per node. It has at most one pending transaction for each kind of record."""

    follows: ClassVar = ("cluster", "session")

    def __init__(self, state: State, peers: Peers) -> None:
        super().__init__(state)
        self._state = state
        self._peers = peers
        self._homes = Homes(state, peers)
        self._turns = {kind: EvictionTurns() for kind in KINDS}
        self._askers: list[ReplyTo | None] = []
        self.gates = {
            kind: HistoryGate(state, peers, partial(_say_unrecorded, kind)) for kind in KINDS
        }

    def on_start(self) -> Iterator[Effect]:
        """Follow the feed, and ask how far the history is."""
        self._ageing = Ageing(self.clock)
        yield from super().on_start()
        yield Tell(addresses.HISTORY, GetRecorded())

    def needed(self) -> tuple[str, ...]:
        """Read more kinds than those that wake the actor."""
        return (*self.follows, *KINDS)

    def rescan(self) -> None:
        """Start a new index, which reads the state over the next turns."""
        self._finished = Finished(self._state)

    def changed(self, change: Change) -> None:
        """Update the index."""
        key = change.key
        if keys.is_under(key, PREFIXES):
            stored = None if change.deleted else self._state.raw(key)
            if stored is not None and stored[0] > change.revision:
                return  # the feed has a later change of this key
            self._finished.update(key)
            if change.deleted:
                kind, _, id_ = key.partition("/")
                self.gates[kind].gone(key)
                self._turns[kind].progress(id_)
        elif key == keys.RETENTION:
            self.rescan()
        elif key.startswith(keys.SESSIONS):
            for turns in self._turns.values():
                turns.clear()

    def decide(self) -> Iterator[Effect]:
        """Advance the index, evict the records that leave, and set the timer."""
        if self._cursor != self.view.revision:  # the index may lack a rerun that the view has
            yield After(0.0, _Tick(), key="tick")
            return
        if not self._peers.keeps_time:
            yield After(_SHORTEST_PAUSE_S, _Tick(), key="tick")
            return
        ageing_ms = self._ageing.now_ms()
        is_busy = self._finished.advance(ageing_ms, _READ_PER_TURN)
        if not is_busy:
            yield from self._answer()
        next_ms = self._finished.next_ms()
        pause_s = _LONGEST_PAUSE_S if next_ms is None else (next_ms - ageing_ms) / 1000
        for kind in KINDS:
            if leaving := self._finished.leaving(kind, _EVICTED_PER_TXN):
                pause_s = 0.0
                if not self.undecided(kind):
                    yield from self._evict(kind, leaving)
        pause_s = min(max(pause_s, _SHORTEST_PAUSE_S), _LONGEST_PAUSE_S)
        yield After(0.0 if is_busy else pause_s, _Tick(), key="tick")

    def _evict(self, kind: str, leaving: list[str]) -> Iterator[Effect]:
        now_ms = self.clock.now_ms()
        if self.gates[kind].lacks(leaving):  # a limit makes them leave before their deadline
            yield Tell(addresses.HISTORY, CatchUp())
        passed = self.gates[kind].passed(leaving, self._finished.overflow(kind))
        if ids := self._turns[kind].mine(map(keys.last, passed), now_ms, self._homes.wait_ms):
            yield from self.submit(kind, self._finished.evict(kind, ids, now_ms))

    @handles(_Tick, Recorded)
    def look(self, message: _Tick | Recorded, context: Context) -> Effects:
        """Catch up with the feed, and decide."""
        if isinstance(message, Recorded):
            for gate in self.gates.values():
                gate.record(message.revision)
        return self.decide() if self._cursor == self.view.revision else self.read_feed()

    @handles(GetUsage)
    def get_usage(self, message: GetUsage, context: Context) -> Iterator[Effect]:
        """Respond as soon as the index has caught up."""
        if not self._askers:
            yield After(_ANSWER_S, _Answer(), key="answer")
        self._askers.append(context.reply)
        yield from self.decide()

    @handles(_Answer)
    def answer_anyway(self, message: _Answer, context: Context) -> Effects:
        """Respond from an incomplete index, before the requests time out."""
        return self._answer()

    def _answer(self) -> Iterator[Effect]:
        while self._askers:
            usage = Usage(self._finished.used_bytes)
            yield Reply(self._askers.pop(), usage)


def _say_unrecorded(kind: str) -> None:
    _log.error(
        "the history is down: the oldest finished %ss are deleted without being recorded", kind
    )
