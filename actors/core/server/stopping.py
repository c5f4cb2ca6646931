"""Decide when the servers on this node are ready, admit connections, and stop the servers.

Times are monotonic, except in transactions. Rules:
- The node first closes a server to new connections, and then asks for its stop in the store, like a
  cancel. So a rejected connection has sent nothing, and can wait for the next job. The stop
  outlives a restart of the node.
- A server that is ready stops after `idle`. It stops after `yield_after` without work if the
  planner names it, or if the owner of the machine uses its GPU.
- A server whose trigger was changed or paused stops as soon as it has no connection, command or
  load, or after `yield_after` without work. After a deletion, load doesn't delay the stop.
- A server that isn't ready after `start_timeout` fails. A pull or a build doesn't count.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.gpu.load import GpuLoad
from actors.core.job.stopping.cancel import request_stop
from actors.core.job.stopping.stop_reasons import EVICTED, SERVER_IDLE, SERVER_NOT_READY
from actors.core.job.work import load_job, put
from actors.core.scheduling.tenancy import STARTING, ServerUse
from actors.core.server.status import find_server
from actors.core.server.traffic import Command, Connection, Traffic
from actors.core.spec.quantity import duration_text
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.errors import Unavailable
from actors.model import keys
from actors.model.gpu import Card
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.spec import JobSpec

_MADE_ROOM: Final = "it made room for a waiting job"
_PAUSE_MS: Final = 2_000  # during a drain, a stream without a known end is over after this silence


class Served:
    """A server's attempt on this node. `traffic` is None until the server is ready."""

    def __init__(self, view: View, attempt: Key[Attempt], spec: JobSpec, now_ms: int) -> None:
        held = view.get(attempt)
        assert held is not None and spec.server is not None, "it is an attempt of a server's job"
        self.attempt = attempt
        self.job_id = keys.attempt_parts(attempt)[0]
        self.spec = spec
        self.source = spec.server.source
        self.port = held.record.port
        self.began_ms = self._runs_since_ms = now_ms
        self.traffic: Traffic | None = None
        self.problem = "it has not been asked yet"  # why the last probe found it not ready
        self.stop_reason = ""
        self.drains_since_ms: int | None = None
        self._commands: set[Command] = set()
        self._view = view
        server = find_server(view, spec.name)
        if server is not None and server.record.last == self.job_id and server.record.is_ready:
            self.traffic = Traffic(self.source.ready, now_ms, self._commands)  # after a restart

    @property
    def is_stopping(self) -> bool:
        """Whether this node or anybody else has decided to stop the server."""
        work = load_job(self._view, self.job_id)
        is_gone = work is None or self._view.get(self.attempt) is None
        return is_gone or bool(self.stop_reason) or (work is not None and work.stopping)

    def probed(self, problem: str, now_ms: int, *, is_preparing: bool = False) -> None:
        """Note the result of a readiness probe. An empty `problem` means that it is ready."""
        self.problem = problem
        if is_preparing:
            self._runs_since_ms = now_ms
        if not problem and self.traffic is None:
            self.traffic = Traffic(self.source.ready, now_ms, self._commands)

    def idle_ms(self, now_ms: int) -> int:
        """Return how long the server has been idle. A server that is starting isn't idle."""
        return self.traffic.idle_ms(now_ms) if self.traffic is not None else 0

    def may_yield(self, now_ms: int) -> bool:
        """Return whether the server has had no work for `yield_after`."""
        if self.traffic is None or self.traffic.work(now_ms):
            return False
        return self.traffic.quiet_ms(now_ms) >= self.source.yield_after_ms

    def use(self, now_ms: int) -> ServerUse:
        """Return the server's activity, for the planner."""
        if self.is_stopping:
            return ServerUse("stopping")
        if (traffic := self.traffic) is None:
            return STARTING
        if self.may_yield(now_ms):
            is_warm = traffic.quiet_ms(now_ms) < self.source.warm_ms
            return ServerUse("warm" if is_warm else "idle", idle_ms=traffic.idle_ms(now_ms))
        if work := traffic.work(now_ms):
            limit = f"; it stops within {limits.SERVER_DRAIN_S}s for a job with `preempt`"
            doing = f"is busy with {work}{limit if traffic.is_draining else ''}"
        else:
            after = duration_text(self.source.yield_after_ms)
            doing = f"was busy with {traffic.last_work} less than {after} ago"
        return ServerUse(
            "draining" if traffic.is_draining else "busy", doing, traffic.idle_ms(now_ms)
        )

    def admit(self, hang_up: Callable[[], object], now_ms: int, *, is_request: bool) -> Connection:
        """Add a connection. Raises Unavailable if it has to wait for the next job."""
        self._stop_if_outdated(now_ms)
        if self.is_stopping or self.traffic is None or self.traffic.is_draining:
            doing = "stopping" if self.is_stopping or self.traffic else "starting"
            raise Unavailable(f"the server {self.spec.name} is {doing}")
        return self.traffic.open(hang_up, now_ms, is_request=is_request)

    def note_command(self, command: Command, now_ms: int) -> None:
        """Note that a command has begun, or has had traffic."""
        self._commands.add(command)
        command.spoke_ms = now_ms
        if self.traffic is not None:
            self.traffic.worked(command.name, now_ms)

    def end_command(self, command: Command, now_ms: int) -> None:
        """Note that a command has ended."""
        self.note_command(command, now_ms)
        self._commands.remove(command)

    def _stop(self, reason: str, now_ms: int) -> None:
        """Close the server to new connections, and hang up on its idle connections."""
        if self.is_stopping:
            return
        self.stop_reason = reason
        for connection in list(self.traffic.connections if self.traffic is not None else ()):
            if not connection.work(now_ms):
                connection.hang_up()

    def make_room(self, now_ms: int) -> None:
        """Stop the server for a waiting job, or continue to drain it.

        A busy server drains: it admits nothing new, and stops once its work has ended, or after
        `SERVER_DRAIN_S`. A warm class stops at once, because it drains its own calls when it is
        asked to exit.
        """
        traffic = self.traffic
        if (
            traffic is None
            or self.may_yield(now_ms)
            or self.spec.backend.get("methods") is not None
        ):
            self._stop(SERVER_IDLE + _MADE_ROOM, now_ms)
            return
        if self.drains_since_ms is None:
            self.drains_since_ms, traffic.is_draining = now_ms, True
            for connection in list(traffic.connections):
                connection.end_between_requests(now_ms)
        work = traffic.work(now_ms)
        if not work and any(each.may_be_streaming for each in traffic.connections):
            work = traffic.last_work if traffic.quiet_ms(now_ms) < _PAUSE_MS else ""
        if not work:
            self._stop(SERVER_IDLE + _MADE_ROOM, now_ms)
        elif now_ms - self.drains_since_ms >= limits.SERVER_DRAIN_S * 1000:
            waited = f"after {limits.SERVER_DRAIN_S}s (SERVER_DRAIN_S)"
            self._stop(f"{EVICTED}{_MADE_ROOM} {waited}, while it was still busy", now_ms)

    def keep_room(self) -> None:
        """Open a draining server again, because its room is no longer needed."""
        if self.traffic is not None and not self.is_stopping:
            self.drains_since_ms, self.traffic.is_draining = None, False

    def look(self, cards: Iterable[Card], gpu_load: GpuLoad, now_ms: int) -> None:
        """Stop the server if that is due for a reason of its own."""
        card = next(self._yielding(cards), None)
        if self.traffic is not None:
            is_of_a_game = card is not None and gpu_load == "unattributed"
            self.traffic.measured("none" if is_of_a_game else gpu_load, now_ms)
        self._stop_if_outdated(now_ms)
        source, idle_ms = self.source, self.idle_ms(now_ms)
        if self.traffic is None and now_ms - self._runs_since_ms >= source.start_timeout_ms:
            waited = duration_text(source.start_timeout_ms)
            self._stop(
                f"{SERVER_NOT_READY}it was not ready within {waited}: {self.problem}", now_ms
            )
        elif idle_ms >= source.idle_ms:
            self._stop(
                f"{SERVER_IDLE}it had no traffic for {duration_text(source.idle_ms)}", now_ms
            )
        elif card is not None and self.may_yield(now_ms):
            self._stop(f"{SERVER_IDLE}GPU {card.index} is yielding: {card.reason}", now_ms)

    def decision(self, now_ms: int) -> Txn | None:
        """Return the transaction that records the stop or the readiness, or None.

        Readiness is written once, to the trigger, where requests that wait at other nodes see it.
        """
        if self.stop_reason:
            return request_stop(self._view, self.job_id, self.stop_reason, now_ms)
        server = find_server(self._view, self.spec.name)
        if self.traffic is None or server is None or server.record.last != self.job_id:
            return None
        if server.record.is_ready:
            return None
        key, ready = (
            keys.trigger(server.name),
            replace(server.record, is_ready=True, failed_starts=0),
        )
        return Txn((at(key, server.revision),), (put(key, ready),), now_ms=now_ms)

    def _stop_if_outdated(self, now_ms: int) -> None:
        traffic, server = self.traffic, find_server(self._view, self.spec.name)
        is_in_use = traffic and (
            traffic.connections or self._commands or (server and traffic.is_computing)
        )
        if is_in_use and not self.may_yield(now_ms):
            return
        if server is None:
            self._stop(f"{SERVER_IDLE}its trigger was deleted", now_ms)
        elif server.record.paused:
            self._stop(f"{SERVER_IDLE}its trigger was paused", now_ms)
        elif server.current is None or server.record.last != self.job_id:
            self._stop(f"{SERVER_IDLE}its definition has changed", now_ms)

    def _yielding(self, cards: Iterable[Card]) -> Iterator[Card]:
        entry = self._view.get(self.attempt)
        held = {grant.uuid for grant in entry.record.gpus} if entry is not None else set()
        return (card for card in cards if card.uuid in held and card.state == "yielding")
