"""The actor that watches the servers on this node: it probes them, and stops the idle ones.

`actors/core/server` has the decisions. The scheduler announces each attempt of a server, and names
the servers that must make room. Tunnels count their bytes directly in the shared table `served`,
because a message for each piece would cost more than copying it. The table also outlives this
actor, so a restart forgets no busy connection.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import ClassVar, Final

import msgspec

from actors import addresses
from actors.core.gpu.load import GpuLoad
from actors.core.job.work import is_queued, load_job
from actors.core.scheduling.tenancy import ServerUse
from actors.core.server.stopping import Served
from actors.core.store.view import Change, View
from actors.model import keys
from actors.model.gpu import Card
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.runtime import After, Context, Effect, Effects, Tell, handles
from actors.store.store_actor import StoreActor

_LOOK_S: Final = 1.0
_LOOK_AT_DRAIN_S: Final = 0.2
# A probe follows the last one after a twentieth of the time that the start has taken so far.
_PROBE_S: Final = (0.02, 0.5)


class Serve(msgspec.Struct, frozen=True):
    """This node holds an attempt of a server's job."""

    system_lane: ClassVar[bool] = True
    attempt: Key[Attempt]


class Probed(msgspec.Struct, frozen=True):
    """The result of a readiness probe: why the server isn't ready, or "" if it is."""

    system_lane: ClassVar[bool] = True
    attempt: str
    problem: str
    is_preparing: bool = False  # its container has yet to start


class _Probe(msgspec.Struct, frozen=True):
    attempt: str


class _Look(msgspec.Struct, frozen=True):
    pass


class MakeRoom(msgspec.Struct, frozen=True):
    """The attempts that stop if they are still `idle`, and all attempts that must `drain`."""

    idle: frozenset[str]
    drain: frozenset[str]


class ServersLooked(msgspec.Struct, frozen=True):
    """Tells the scheduler that the servers' `uses` may have changed."""


class Servers(StoreActor):
    """One per node. `probe` starts a readiness probe, whose result arrives as `Probed`."""

    follows: ClassVar = ("trigger", "job")

    def __init__(
        self,
        view: View,
        node: str,
        served: dict[str, Served],
        *,
        probe: Callable[[Served], None],
        cards: Callable[[], Iterable[Card]],
        gpu_load: Callable[[str], GpuLoad],
    ) -> None:
        super().__init__(view)
        self._node = node
        self._served = served
        self._probe = probe
        self._cards = cards
        self._gpu_load = gpu_load

    @property
    def uses(self) -> dict[str, ServerUse]:
        """The activity of each server, by its attempt."""
        return {key: each.use(self.monotonic_ms()) for key, each in self._served.items()}

    @property
    def busy(self) -> dict[str, str]:
        """What each server that doesn't yield is doing, for the heartbeats."""
        return {key: use.doing for key, use in self.uses.items() if use.doing}

    @property
    def warm(self) -> tuple[str, ...]:
        """The attempts of the warm servers, for the heartbeats."""
        return tuple(key for key, use in self.uses.items() if use.state == "warm")

    def needed(self) -> tuple[str, ...]:
        """Follow jobs only while this node has a server."""
        return self.follows if self._served else ("trigger",)

    def rescan(self) -> Iterator[Effect]:
        """Watch the servers that already run here, and continue to probe those that start."""
        for key, entry in self.view.scan(keys.ATTEMPTS):
            if entry.record.node == self._node:
                yield from self._watch(key)
        yield After(0, _Look(), key="look")

    def changed(self, change: Change) -> Effects:
        """Look at the servers at once if a trigger has changed, or if work asks for room now."""
        is_news = self._served and (keys.kind(change.key) == "trigger" or self._hurries(change.key))
        return [After(0, _Look(), key="look")] if is_news else None

    def _hurries(self, key: str) -> bool:
        work = load_job(self.view, keys.last(key))
        if work is None or not is_queued(work.job):
            return False
        return work.spec.preempt or work.spec.server is not None

    @handles(Serve)
    def serve(self, message: Serve, context: Context) -> Iterator[Effect]:
        """Watch a new attempt."""
        yield from self._watch(message.attempt)
        yield from self._look()

    def _watch(self, attempt: Key[Attempt]) -> Iterator[Effect]:
        spec = self.view.get(keys.spec(keys.attempt_parts(attempt)[0]))
        if spec is not None and spec.record.server is not None and self.view.get(attempt):
            if attempt not in self._served:
                self._served[attempt] = Served(self.view, attempt, spec.record, self.monotonic_ms())
            yield After(_PROBE_S[0], _Probe(attempt), key=attempt)

    # -- readiness

    @handles(_Probe)
    def probe(self, message: _Probe, context: Context) -> Effects:
        """Ask a server that is starting whether it is ready."""
        served = self._served.get(message.attempt)
        if served is not None and served.traffic is None and not served.is_stopping:
            self._probe(served)
        return None

    @handles(Probed)
    def probed(self, message: Probed, context: Context) -> Effects:
        """Record that a server is ready, or ask it again soon."""
        if (served := self._served.get(message.attempt)) is None:
            return None
        now_ms = self.monotonic_ms()
        served.probed(message.problem, now_ms, is_preparing=message.is_preparing)
        if not message.problem:
            return self.decide()
        pause_s = min(max((now_ms - served.began_ms) / 20_000, _PROBE_S[0]), _PROBE_S[1])
        return [After(pause_s, _Probe(message.attempt), key=message.attempt)]

    # -- stopping

    @handles(_Look)
    def look(self, message: _Look, context: Context) -> Effects:
        """Stop the servers whose time has come."""
        return self._look()

    def _look(self) -> Iterator[Effect]:
        now_ms = self.monotonic_ms()
        for attempt, served in list(self._served.items()):
            if self.view.get(served.attempt) is None:
                del self._served[attempt]
            else:
                served.look(self._cards(), self._gpu_load(attempt), now_ms)
                if served.drains_since_ms is not None:
                    served.make_room(now_ms)
        yield from self.subscribe_again()
        yield from self.decide()
        if self._served:
            yield Tell(addresses.SCHEDULER, ServersLooked())
            drains = any(each.drains_since_ms is not None for each in self._served.values())
            yield After(_LOOK_AT_DRAIN_S if drains else _LOOK_S, _Look(), key="look")

    @handles(MakeRoom)
    def make_room(self, message: MakeRoom, context: Context) -> Iterator[Effect]:
        """Carry out a plan. An idle server refuses if a request has arrived in the meantime."""
        now_ms = self.monotonic_ms()
        for attempt, served in self._served.items():
            if attempt in message.drain or (attempt in message.idle and served.may_yield(now_ms)):
                served.make_room(now_ms)
            else:
                served.keep_room()
        yield from self.decide()
        yield After(_LOOK_AT_DRAIN_S, _Look(), key="look")

    def decide(self) -> Iterator[Effect]:
        """Record in the store which servers are ready, and which must stop."""
        for attempt, served in self._served.items():
            if not self.undecided(attempt):
                yield from self.submit(attempt, served.decision(self.clock.now_ms()))
