"""Measure a running server's use in memory, on the job's node. Times are monotonic.

There are two clocks. Any use resets the clock for `idle`, but only work delays yielding.

Rules:
- Both clocks start at readiness. A new connection and bytes in either direction are work, except
  that a completed probe is only use, and a WebSocket's ping is neither.
- A request through the HTTP route is work until it ends, however long its response pauses.
- On a forward, a request is work for at most `SERVER_RESPONSE_S`. Browser apps keep streams of
  heartbeats open, so after `SERVER_QUIET_RESPONSE_S` a response has to deliver data to count.
- Outside HTTP, a connection on which the client spoke last is busy, because its answer may take
  long. If the server spoke last it is not, so a connection pool can't hold a GPU.
- A command in the server's job is work until it ends. With a terminal, it may be a forgotten shell,
  so it counts only for `SERVER_QUIET_TERMINAL_S` after its last traffic.
- The server's load on a GPU is work. Load that may be another program's can only prolong work.
- However short `yield_after` is, a new server and a new connection get time for a first request.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Final

from actors import limits
from actors.core.gpu.load import GpuLoad
from actors.core.server.conversation import Conversation

_ARRIVAL_MS: Final = 5_000
_PROLONGS_MS: Final = 10_000
_DATA_BYTES: Final = 1024  # heartbeats take minutes to add up to this
_EXPECTED: Final = "a request that is about to arrive"
_COMPUTING: Final = "load on its GPU"
_OTHER: Final = {"websocket": "a WebSocket message", "opaque": "traffic that isn't HTTP"}


class Connection:
    """One connection to a server. `hang_up` closes it. `is_request`: it is of the HTTP route."""

    def __init__(
        self, traffic: Traffic, hang_up: Callable[[], object], now_ms: int, *, is_request: bool
    ) -> None:
        self.hang_up = hang_up
        self._traffic = traffic
        self._is_request = is_request
        self._talk = Conversation(traffic.ready)
        self._client_spoke_last = False
        self._asked_ms = self._answered_ms = now_ms
        self._streamed_bytes = 0

    @property
    def is_http(self) -> bool:
        """Whether the end of each request is known."""
        return self._talk.protocol == "http"

    @property
    def unused_since_ms(self) -> int | None:
        """When the connection was opened, if it has carried nothing yet."""
        return self._asked_ms if self.is_http and self._talk.latest is None else None

    @property
    def awaits_answer(self) -> bool:
        """Whether the client has asked for something, and the server hasn't begun to answer."""
        talk = self._talk
        if not self.is_http:
            return self._client_spoke_last
        return not talk.open[0].has_response if talk.open else talk.has_partial_line

    @property
    def _name(self) -> str:
        talk = self._talk
        if self.is_http and (exchange := talk.open[0] if talk.open else talk.latest):
            return f"the request {exchange.name}"
        return _OTHER.get(talk.protocol, "a new connection")

    def work(self, now_ms: int) -> str:
        """Return the unfinished work on this connection, or ""."""
        talk, asked_s = self._talk, (now_ms - self._asked_ms) / 1000
        if self._is_request:
            is_busy = True
        elif self.awaits_answer:
            is_unknown = talk.protocol == "opaque" or talk.latest is None
            is_busy = is_unknown or asked_s < limits.SERVER_RESPONSE_S
        elif talk.open:
            is_new = now_ms - self._answered_ms < limits.SERVER_QUIET_RESPONSE_S * 1000
            is_busy = is_new and asked_s < limits.SERVER_RESPONSE_S
        else:
            is_busy = self.unused_since_ms is not None and now_ms - self._asked_ms < _ARRIVAL_MS
        return self._name if is_busy else ""

    def client_spoke(self, data: bytes, now_ms: int) -> None:
        """Note bytes from the client."""
        is_work = self._talk.from_client(data)
        if is_work or self.is_http:
            self._client_spoke_last = True
            self._asked_ms = self._traffic.used_ms = now_ms
        if is_work:
            self._traffic.worked(self._name, now_ms)

    def server_spoke(self, data: bytes, now_ms: int) -> None:
        """Note bytes from the server."""
        if self.awaits_answer:
            self._answered_ms = now_ms
        is_work = self._talk.from_server(data)
        if is_work or self.is_http:
            self._client_spoke_last, self._traffic.used_ms = False, now_ms
        if is_work or self._delivers_data(len(data), now_ms):
            self._traffic.worked(self._name, now_ms)
        if self._traffic.is_draining:
            self.end_between_requests(now_ms)

    def _delivers_data(self, size_bytes: int, now_ms: int) -> bool:
        """Count a piece of a response, and return whether it is more than a heartbeat."""
        if not self._talk.open or self._talk.open[0].is_probe:
            return False
        is_enough, self._streamed_bytes = divmod(self._streamed_bytes + size_bytes, _DATA_BYTES)
        return bool(is_enough) and now_ms - self._asked_ms < limits.SERVER_RESPONSE_S * 1000

    @property
    def may_be_streaming(self) -> bool:
        """Whether the server may be in the middle of an answer."""
        return not self.is_http or bool(self._talk.open)

    def end_between_requests(self, now_ms: int) -> None:
        """Hang up if that cuts nothing off, so that the connection can't carry another request."""
        if not self.may_be_streaming and not self.work(now_ms):
            self.hang_up()

    def closed(self, now_ms: int) -> None:
        """Note that the connection has ended."""
        del self._traffic.connections[self]
        latest = self._talk.latest
        was_probe = self.is_http and latest is not None and latest.is_probe
        if not was_probe and (work := self.work(now_ms)):
            self._traffic.worked(work, now_ms)


class Command:
    """A command that a client runs in a server's job."""

    def __init__(self, *, has_terminal: bool) -> None:
        self.name = "a terminal" if has_terminal else "a command"
        self.spoke_ms = 0
        self._has_terminal = has_terminal

    def work(self, now_ms: int) -> str:
        """Return the command's name while it counts as work, or else ""."""
        is_quiet = now_ms - self.spoke_ms >= limits.SERVER_QUIET_TERMINAL_S * 1000
        return "" if self._has_terminal and is_quiet else self.name


class Traffic:
    """The open connections of a server whose ready path is `ready`, and its last use and work.

    The caller keeps `commands` up to date, because they can begin before the server is ready.
    """

    def __init__(self, ready: str, now_ms: int, commands: Collection[Command] = ()) -> None:
        self.ready = ready
        self._commands = commands
        self.connections: dict[Connection, None] = {}
        self.is_draining = False
        self.is_computing = False
        self.used_ms = self._worked_ms = now_ms
        self.last_work = "its start"
        self._expects_until_ms = now_ms + _ARRIVAL_MS

    def open(self, hang_up: Callable[[], object], now_ms: int, *, is_request: bool) -> Connection:
        """Add a connection."""
        connection = Connection(self, hang_up, now_ms, is_request=is_request)
        self.connections[connection] = None
        self.used_ms = self._expects_until_ms = now_ms
        return connection

    def worked(self, work: str, now_ms: int) -> None:
        """Reset both clocks."""
        self.used_ms = self._worked_ms = now_ms
        self.last_work = work

    def measured(self, load: GpuLoad, now_ms: int) -> None:
        """Note the load on the server's GPUs."""
        prolongs = load == "unattributed" and self.quiet_ms(now_ms) < _PROLONGS_MS
        self.is_computing = load == "own" or prolongs
        if self.is_computing:
            self.worked(_COMPUTING, now_ms)

    def work(self, now_ms: int) -> str:
        """Return some unfinished work, or ""."""
        if self.is_computing:
            return _COMPUTING
        expected = _EXPECTED if now_ms < self._expects_until_ms else ""
        return self._open_work(now_ms) or expected

    def _open_work(self, now_ms: int) -> str:
        users: list[Connection | Command] = [*self.connections, *self._commands]
        return next(filter(None, (each.work(now_ms) for each in users)), "")

    def quiet_ms(self, now_ms: int) -> int:
        """Return the time since the last sign of work."""
        opened_ms = (each.unused_since_ms for each in self.connections)
        return now_ms - max([self._worked_ms, *(ms for ms in opened_ms if ms is not None)])

    def idle_ms(self, now_ms: int) -> int:
        """Return how long the server has been unused, which is 0 while a client waits for it."""
        is_used = self._open_work(now_ms) or any(each.awaits_answer for each in self.connections)
        return 0 if is_used else now_ms - self.used_ms
