"""Measure a running server's traffic in memory, on the job's node. Times are monotonic.

Rules:
U1  The idle clock starts at readiness. Any byte in either direction resets it, and so does a new
    connection.
U2  A connection on which the client spoke last is busy, because its answer may take long. A
    connection on which the server spoke last is not, so a connection pool can't hold a GPU.
U3  A connection that carries one request is busy until it closes, however long its answer pauses.
"""

from __future__ import annotations

from collections.abc import Callable


class Connection:
    """One connection to a server. `hang_up` closes it."""

    def __init__(
        self, traffic: Traffic, hang_up: Callable[[], object], *, is_request: bool
    ) -> None:
        self.hang_up = hang_up
        self.is_busy = is_request
        self._traffic = traffic
        self._is_request = is_request

    def client_spoke(self, now_ms: int) -> None:
        """Note bytes from the client."""
        self.is_busy, self._traffic.active_ms = True, now_ms

    def server_spoke(self, now_ms: int) -> None:
        """Note bytes from the server."""
        self.is_busy, self._traffic.active_ms = self._is_request, now_ms

    def closed(self, now_ms: int) -> None:
        """Note that the connection has ended."""
        del self._traffic.connections[self]
        if self.is_busy:
            self._traffic.active_ms = now_ms


class Traffic:
    """The open connections of a server, and the time of their last activity."""

    def __init__(self, now_ms: int) -> None:
        self.connections: dict[Connection, None] = {}
        self.active_ms = now_ms

    def open(self, hang_up: Callable[[], object], now_ms: int, *, is_request: bool) -> Connection:
        """Add a connection."""
        connection = Connection(self, hang_up, is_request=is_request)
        self.connections[connection] = None
        self.active_ms = now_ms
        return connection

    def idle_ms(self, now_ms: int) -> int:
        """Return how long the server has been idle, which is 0 while it is busy."""
        is_busy = any(connection.is_busy for connection in self.connections)
        return 0 if is_busy else now_ms - self.active_ms
