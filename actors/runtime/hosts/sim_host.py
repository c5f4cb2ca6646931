"""`SimHost`: runs actors deterministically from a seed, with a virtual clock and a faulty network.

Instead of threads and an event loop, it has a heap of events that run at their virtual times. An
address of the form `jobd://<node>/...` places an actor on a node. Within a node, messages from one
sender to one receiver keep their order. Between nodes, they are delayed, lost, duplicated,
reordered and partitioned as `Faults` specifies. Virtual time passes before and after the work of a
thread actor, so a crash can occur after the work is done but before other actors hear of it.

While `is_traced` is set, every event is added to `trace_hash`. The same seed gives the same hash.
"""

from __future__ import annotations

import hashlib
import heapq
import random
from collections.abc import Awaitable, Callable
from functools import lru_cache
from typing import Any, Final

import msgspec

from actors import limits
from actors.errors import ActorUnavailable
from actors.runtime.engine.asks import ActorAsk
from actors.runtime.engine.cell import Cell, TimerHandle
from actors.runtime.engine.engine import Engine, OnFatal
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.thread_actor import ThreadActor
from actors.runtime.hosts.faults import Faults
from actors.runtime.messages.address import node_of
from actors.runtime.messages.effects import Effects
from actors.runtime.messages.signals import Terminated

_START_MS: Final = 1_700_000_000_000
_LANES_KEPT: Final = 10_000
_ENCODER: Final = msgspec.msgpack.Encoder(
    enc_hook=lambda value: type(value).__qualname__, order="deterministic"
)


class SimClock:
    """Virtual time. `step_ms` moves the wall clock alone, as an operator or NTP would."""

    def __init__(self) -> None:
        self.elapsed_s = 0.0
        self.step_ms = 0

    def now_ms(self) -> int:
        """Return virtual Unix milliseconds."""
        return _START_MS + self.step_ms + int(self.elapsed_s * 1000)

    def monotonic_s(self) -> float:
        """Return the virtual seconds since the start."""
        return self.elapsed_s


class _Event(msgspec.Struct, order=True):
    """A call at a virtual time; also the handle that cancels it."""

    time_s: float
    number: int  # unique, so comparisons end here
    function: Callable[..., object] | None
    arguments: tuple[Any, ...]

    def cancel(self) -> None:
        """Have nothing happen."""
        self.function = None


class SimHost(Engine):
    """All nodes of a simulated cluster in one object."""

    clock: SimClock
    is_traced = False  # tracing encodes every message, which is slow

    def __init__(
        self, seed: int, *, faults: Faults | None = None, on_fatal: OnFatal | None = None
    ) -> None:
        super().__init__(SimClock(), _seeded(seed, "actors"), on_fatal)
        self.faults = faults or Faults()
        self._chance = _seeded(seed, "world")
        self._events: list[_Event] = []
        self._count = 0
        self._node_of = lru_cache(_LANES_KEPT)(node_of)
        self._last_s: dict[tuple[str, str], float] = {}
        self._cuts: set[frozenset[str]] = set()
        self._trace = hashlib.blake2b(digest_size=16)

    # -- driving it

    @property
    def trace_hash(self) -> str:
        """Digest of everything that has happened so far, in order. Empty without `is_traced`."""
        return self._trace.hexdigest() if self.is_traced else ""

    def step(self) -> bool:
        """Run the next event; False when there is none."""
        while self._events:
            event = heapq.heappop(self._events)
            if event.function is not None:
                self.clock.elapsed_s = event.time_s
                event.function(*event.arguments)
                return True
        return False

    def run_until(self, condition: Callable[[], bool] | float, *, limit_s: float = 3600) -> bool:
        """Run until a condition holds, or to a virtual time (seconds since the start).

        Returns whether the condition holds; False when nothing is left to happen or `limit_s`
        more virtual seconds have gone by.
        """
        if not callable(condition):
            while self._events and self._events[0].time_s <= condition:
                self.step()
            self.clock.elapsed_s = max(self.clock.elapsed_s, condition)
            return True
        end_s = self.clock.elapsed_s + limit_s
        while not condition():
            if not self._events or self._events[0].time_s > end_s:
                return False
            self.step()
        return True

    def run_for(self, duration_s: float) -> None:
        """Run for some virtual seconds."""
        self.run_until(self.clock.elapsed_s + duration_s)

    def call(self, address: str, message: Any, *, timeout_s: float = limits.ASK_TIMEOUT_S) -> Any:
        """Ask, run until the answer is there, and return it or raise its error."""
        future = self.ask(address, message, timeout_s=timeout_s)
        self.run_until(lambda: future.done)
        return future.get(timeout=0)

    # -- what an adversary does

    def crash(self, prefix: str) -> None:
        """Kill every actor whose address begins so, as by kill -9: no on_stop, no restart.

        Messages that are on their way to it are lost; those it sent arrive. Actors elsewhere that
        watch one of them hear so after `faults.detect_s`.
        """
        self._note("crash", "", prefix, None)
        self.entity_kinds.unregister(prefix)
        killed = [cell for address, cell in self.cells.items() if address.startswith(prefix)]
        for cell in killed[::-1]:
            watchers, cell.watchers = cell.watchers, None
            self.supervision.kill(cell, ActorUnavailable("its node crashed", maybe_executed=True))
            for watcher in watchers or ():
                if not watcher.startswith(prefix):
                    self.call_later(self.faults.detect_s, self._tell_end, watcher, cell.address)

    def partition(self, *groups: set[str]) -> None:
        """Cut the network: nodes of different groups don't reach each other."""
        self._note("partition", "", repr([sorted(group) for group in groups]), None)
        for n, group in enumerate(groups):
            for other in groups[n + 1 :]:
                self._cuts.update(frozenset((a, b)) for a in group for b in other)

    def heal(self) -> None:
        """Undo all cuts."""
        self._note("heal", "", "", None)
        self._cuts.clear()

    # -- what the engine needs

    def call_later(
        self, delay_s: float, function: Callable[..., object], *args: Any
    ) -> TimerHandle:
        """Call a function after a virtual delay."""
        return self._push(self.clock.elapsed_s + max(0.0, delay_s), function, args)

    def _push(
        self, time_s: float, function: Callable[..., object], args: tuple[Any, ...]
    ) -> _Event:
        self._count += 1
        event = _Event(time_s, self._count, function, args)
        heapq.heappush(self._events, event)
        return event

    def schedule(self, cell: Cell) -> None:
        """Have one message of a cell handled after a short while, so that cells interleave."""
        delay_s = self._chance.random() * self.faults.turn_s
        self._push(self.clock.elapsed_s + delay_s, self._turn, (cell,))

    def _turn(self, cell: Cell) -> None:
        self._note("turn", "", cell.address, None)
        self.turn(cell, 1)

    def offload(
        self,
        actor: ThreadActor,
        work: Callable[[], Any],
        done: Callable[[Any, BaseException | None], None],
    ) -> None:
        """Do the work in one go, some time later; a crash meanwhile leaves it out."""
        cell = actor._cell
        lane = (cell.address, "thread")  # one thread: its work and its results keep their order

        def run() -> None:
            if cell.actor is not actor:
                return
            result, failure = None, None
            try:
                result = work()
            except (Exception, SystemExit) as error:
                failure = error
            self._note("work", cell.address, "", failure)
            done_s = self._in_order(lane, self._chance.uniform(0, self.faults.work_s))
            self._push(done_s, done, (result, failure))

        self._push(self._in_order(lane, self._chance.uniform(0, self.faults.work_s)), run, ())

    def await_effects(
        self,
        effects: Awaitable[Effects],
        done: Callable[[Effects, BaseException | None], None],
    ) -> TimerHandle:
        """Refuse: what awaits the outside world can't repeat from a seed."""
        raise TypeError("a simulation runs no coroutine handlers; put a stand-in at that address")

    def transmit(self, source: str, target: str, letter: Letter) -> None:
        """Carry a letter, as the network of the moment lets it."""
        self._carry(source, target, self.deliver, (target, letter))

    def carry_answer(
        self, ask: ActorAsk, source: str, target: str, value: Any, error: BaseException | None
    ) -> None:
        """Carry an answer likewise."""
        self._carry(source, target, ask.settle, (value, error))

    def deliver(self, address: str, letter: Letter) -> None:
        """Put a letter into a mailbox."""
        self._note("deliver", letter.sender or "", address, letter.message)
        super().deliver(address, letter)

    def reaches(self, source: str, target: str) -> bool:
        """Return whether the network would carry a message from one node to another now."""
        return not self._cuts or frozenset((source, target)) not in self._cuts

    def _carry(
        self, source: str, target: str, arrive: Callable[..., object], args: tuple[Any, ...]
    ) -> None:
        """Call `arrive` for each copy of a message that arrives."""
        faults, chance, lane = self.faults, self._chance, (source, target)
        here, there = self._node_of(source), self._node_of(target)
        if here == there:
            self._push(self._in_order(lane, chance.random() * faults.local_s), arrive, args)
            return
        if not self.reaches(here, there) or chance.random() < faults.drop:
            self._note("lost", source, target, None)
            return
        copies = range(2 if chance.random() < faults.duplicate else 1)
        for delay_s in [chance.uniform(faults.min_delay_s, faults.max_delay_s) for _ in copies]:
            if chance.random() < faults.reorder:
                self._push(self.clock.elapsed_s + delay_s, arrive, args)
            else:
                self._push(self._in_order(lane, delay_s), arrive, args)

    def _in_order(self, lane: tuple[str, str], delay_s: float) -> float:
        """Return a time after the delay that is not before the lane's last one."""
        now_s, last_s = self.clock.elapsed_s, self._last_s
        if len(last_s) > _LANES_KEPT:
            self._last_s = last_s = {k: v for k, v in last_s.items() if v > now_s}
        last_s[lane] = time_s = max(now_s + delay_s, last_s.get(lane, 0.0))
        return time_s

    def _tell_end(self, watcher: str, address: str) -> None:
        cell = self.cells.get(watcher)
        if cell is not None:
            self.put(cell, Terminated(address, "killed"), address)

    def _note(self, what: str, source: str, target: str, message: Any) -> None:
        """Add to the trace: time, what, who, and the contents as far as they can be encoded."""
        if not self.is_traced:
            return
        try:
            body = _ENCODER.encode(message)
        except (TypeError, ValueError, OverflowError):
            body = type(message).__qualname__.encode()
        line = f"{self.clock.elapsed_s!r} {what} {source} {target} {type(message).__qualname__} "
        self._trace.update(line.encode() + body)


def _seeded(seed: int, use: str) -> random.Random:
    return random.Random(f"{seed}/{use}")  # noqa: S311  # a simulation must repeat
