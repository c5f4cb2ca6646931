"""ClusterHost: several nodes on one SimHost, each with its own clock, cuts and pauses.

An address without a node is of the sender's own node, as it is in production. Every node has a
wall clock that can be off, step and drift; what its actors see of it may be a clock made of it.
A node that is paused (SIGSTOP) keeps its mailboxes and does nothing until it goes on. A node
that is suspended also receives nothing, and its monotonic clock stops while its wall clock doesn't.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable
from functools import lru_cache
from typing import Any

from actors.runtime import Faults, SimHost
from actors.runtime.engine.actor import Clock
from actors.runtime.engine.asks import ActorAsk
from actors.runtime.engine.cell import AnyActor, Cell, Restart, TimerHandle
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.ref import ActorRef
from actors.runtime.hosts.sim_host import SimClock
from actors.runtime.messages.address import SCHEME, node_of


def at(node: str, address: str) -> str:
    """Return the address of an actor on a node."""
    return f"{SCHEME}{node}{address}"


class _Clocks(SimClock):
    """What `actor.clock` is: the clock of the node whose actor is running."""

    def __init__(self) -> None:
        super().__init__()
        self.of_node: dict[str, Clock] = {}
        self.running = ""
        self.slept: dict[str, tuple[float, float]] = {}  # node -> seconds in all, when it wakes

    def monotonic_s(self) -> float:
        return self.monotonic_of(self.running) if self.slept else self.elapsed_s

    def monotonic_of(self, node: str) -> float:
        if node not in self.slept:
            return self.elapsed_s
        slept_s, wakes_s = self.slept[node]
        return max(self.elapsed_s, wakes_s) - slept_s

    def now_ms(self) -> int:
        clock = self.of_node.get(self.running)
        return clock.now_ms() if clock is not None else self.true_ms()

    true_ms = SimClock.now_ms


class NodeClock:
    """A machine's own clock: `off_ms` from the true time, gaining `drift` seconds a second."""

    def __init__(self, world: _Clocks, node: str) -> None:
        self._node = node
        self._world = world
        self.off_ms = 0
        self.drift = 0.0

    def now_ms(self) -> int:
        gained_ms = int(self._world.elapsed_s * 1000 * self.drift)
        return self._world.true_ms() + self.off_ms + gained_ms

    def monotonic_s(self) -> float:
        return self._world.monotonic_of(self._node)


class ClusterHost(SimHost):
    """All nodes of a cluster. Actors are spawned at `jobd://<node>/...`."""

    def __init__(self, seed: int, *, faults: Faults | None = None) -> None:
        super().__init__(seed, faults=faults)
        self._clocks = self.clock = _Clocks()
        self._one_way: set[tuple[str, str]] = set()
        self._resume_s: dict[str, float] = {}
        self._online_s: dict[str, float] = {}
        self.on_send: Callable[[str, Any], None] = lambda _source, _message: None

    # -- clocks

    def machine_clock(self, node: str = "") -> NodeClock:
        """Return a new clock of a machine."""
        return NodeClock(self._clocks, node)

    def now_ms(self) -> int:
        """Return the measure of deadlines, which all nodes share because letters carry them."""
        return int(self.clock.elapsed_s * 1000)

    def set_clock(self, node: str, clock: Clock) -> None:
        """Have a node's actors see this clock."""
        self._clocks.of_node[node] = clock

    @property
    def true_ms(self) -> int:
        """The true time."""
        return self._clocks.true_ms()

    # -- what an adversary does

    def cut(self, source: str, target: str) -> None:
        """Lose all that one node sends another, until `heal`."""
        self._note("cut", source, target, None)
        self._one_way.add((source, target))

    def heal(self) -> None:
        """Undo all cuts."""
        super().heal()
        self._one_way.clear()

    def pause(self, node: str, duration_s: float) -> None:
        """Stop a node for a while, as by SIGSTOP."""
        self._note("pause", "", node, duration_s)
        self._resume_s[node] = self.clock.elapsed_s + duration_s

    def suspend(self, node: str, duration_s: float, *, offline_s: float) -> None:
        """Put a node's machine to sleep. Its links work again `offline_s` after it has woken."""
        self.pause(node, duration_s)
        slept_s, _ = self._clocks.slept.get(node, (0.0, 0.0))
        self._clocks.slept[node] = slept_s + duration_s, self._resume_s[node]
        self._online_s[node] = self._resume_s[node] + offline_s

    def _is_offline(self, source: str, target: str) -> bool:
        online_s = max(self._online_s.get(source, 0.0), self._online_s.get(target, 0.0))
        return online_s > self.clock.elapsed_s

    @property
    def is_connected(self) -> bool:
        """Whether every node reaches every other node now."""
        is_online = not self._online_s or max(self._online_s.values()) <= self.clock.elapsed_s
        return is_online and not self._cuts and not self._one_way

    def is_paused(self, node: str) -> bool:
        """Say whether a node is stopped now."""
        return self._resume_s.get(node, 0.0) > self.clock.elapsed_s

    def reaches(self, source: str, target: str) -> bool:
        """Say whether the network would carry a message now."""
        if source == target:
            return True
        if (source, target) in self._one_way or (
            self._online_s and self._is_offline(source, target)
        ):
            return False
        return super().reaches(source, target)

    # -- addresses of the same node

    def spawn(
        self,
        factory: Callable[[], AnyActor],
        address: str,
        *,
        restart: Restart = "permanent",
        parent: str | None = None,
    ) -> ActorRef:
        """Start an actor; its node's clock is the one that it sees from the first moment."""

        def make() -> AnyActor:
            self._clocks.running = node_of(address)
            return factory()

        return super().spawn(make, address, restart=restart, parent=parent)

    def transmit(self, source: str, target: str, letter: Letter) -> None:
        """Carry a letter."""
        target = _of(source, target)
        self.on_send(source, letter.message)
        self._carry(source, target, self.deliver, (target, letter))

    def carry_answer(
        self, ask: ActorAsk, source: str, target: str, value: Any, error: BaseException | None
    ) -> None:
        """Carry an answer."""
        super().carry_answer(ask, _of(target, source), target, value, error)

    # -- turns

    def call_on(
        self, node: str, delay_s: float, function: Callable[..., object], *args: Any
    ) -> TimerHandle:
        """Call a function of a node's own process after a delay; a node that is paused is late."""

        def run() -> None:
            if self.is_paused(node):
                self._count += 1  # it keeps its place among what waits for the same moment
                event.time_s, event.number = self._resume_s[node], self._count
                heapq.heappush(self._events, event)
            else:
                function(*args)

        event = self._push(self.clock.elapsed_s + max(0.0, delay_s), run, ())
        return event

    def _turn(self, cell: Cell) -> None:
        node = self._node_of(cell.address)
        resume_s = self._resume_s.get(node, 0.0)
        if resume_s > self.clock.elapsed_s:
            delay_s = self._chance.uniform(0, self.faults.turn_s)
            self._push(resume_s + delay_s, self._turn, (cell,))
            return
        self._clocks.running = node
        super()._turn(cell)


@lru_cache(10_000)
def _of(who: str, address: str) -> str:
    """Return an address as `who` means it."""
    return at(node_of(who), address) if address.startswith("/") else address
