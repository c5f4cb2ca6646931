"""The pool of blocking connections. It lends each one to a thread, and reuses fresh ones.

A transport is loaded with its first connection, because each would slow a program's start.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import TYPE_CHECKING, cast

from actors.errors import ActorUnavailable
from jobd.client.failover import Nodes
from jobd.client.retry import HURRY_S
from jobd.discovery.places import is_url
from jobd.transport.failures import blame_network
from jobd.transport.origin import Origin

if TYPE_CHECKING:
    from actors.runtime.transport.zmq_context import ZmqContext
    from jobd.transport.connection import Connection
    from jobd.transport.http_connection import HttpConnection
    from jobd.transport.path_watch import PathWatch


class Pool:
    """Connections to a cluster's nodes, for any thread."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._lock = threading.Lock()
        self._idle: list[Connection | HttpConnection] = []
        self._idle_local: list[Connection | HttpConnection] = []  # to local listeners
        self._watches: dict[str, PathWatch] = {}  # by the URL of a local listener
        self._context: ZmqContext | None = None
        self._origin = Origin("client")
        self._is_closed = False
        self._busy = 0
        self._token = nodes.token  # of the idle connections

    @contextmanager
    def connection(self, place: str, timeout_s: float) -> Iterator[Connection | HttpConnection]:
        """Give a connection to this thread alone. After an error, it is not used again.

        `timeout_s` bounds the opening of a connection. Raises JobdError.
        """
        self._origin.check()
        with self._lock:
            if self._is_closed:
                raise RuntimeError("the client is closed")
            self._busy += 1
            if (token := self._nodes.token) != self._token:
                self._token = token
                self._close_idle()
        connection = None
        try:
            connection = self._reuse(self._idle_for(place), place) or self._open(place, timeout_s)
            with self._watching(connection):
                yield connection
            with self._lock:
                if not self._is_closed and token == self._token:
                    self._idle_for(place).append(connection)
                    connection = None
        except ActorUnavailable as error:
            if self._nodes.reached:
                error.status = 0  # a proxy's response now means that the node is unreachable
                blame_network(error)
            raise
        finally:
            if connection is not None:
                connection.close()
            self._leave()

    def close(self) -> None:
        """Close the idle connections now, and the others when their calls have ended."""
        if self._origin.is_inherited:
            return  # they are the parent's, and so may the lock be
        with self._lock:
            self._is_closed = True
            self._busy += 1
        self._close_idle()
        self._leave()

    def _watching(self, connection: Connection | HttpConnection) -> AbstractContextManager[None]:
        """Watch the path to a local listener, as long as a voter could take over."""
        url, local = connection.address, self._nodes.local
        if url not in local.pins or local.is_outage:
            return nullcontext()
        from jobd.transport.path_watch import PathWatch

        interrupt = cast("HttpConnection", connection).interrupt
        return self._watches.setdefault(url, PathWatch(url)).guarding(interrupt)

    def _leave(self) -> None:
        with self._lock:
            self._busy -= 1
            is_last = self._is_closed and not self._busy
        if is_last and self._context is not None:
            self._context.term()

    def _idle_for(self, place: str) -> list[Connection | HttpConnection]:
        return self._idle_local if place in self._nodes.local.pins else self._idle

    def _close_idle(self) -> None:
        for idle in (self._idle, self._idle_local):
            self._reuse(idle, "")

    def _reuse(
        self, idle: list[Connection | HttpConnection], place: str
    ) -> Connection | HttpConnection | None:
        """Close idle connections until a fresh one leads to this place."""
        while True:
            try:
                connection = idle.pop()  # the last used is the freshest
            except IndexError:
                return None
            if connection.address == self._nodes.roots.get(place, place) and connection.is_fresh:
                return connection
            connection.close()

    def _open(self, place: str, timeout_s: float) -> Connection | HttpConnection:
        nodes = self._nodes
        if is_url(place):
            from jobd.transport.http_connection import HttpConnection

            timeout_s = min(timeout_s, HURRY_S)
            root = nodes.root_of(place, timeout_s)
            ca, connect_s = nodes.ca_for(place), nodes.local.connect_s(place, timeout_s)
            return HttpConnection(root, nodes.token, ca, connect_s, nodes.warn_of_http)
        from actors.runtime.transport.zmq_context import ZmqContext
        from jobd.transport.connection import Connection

        with self._lock:
            self._context = self._context or ZmqContext()
        linked = Connection(self._context, place, nodes.token, timeout_s)
        nodes.met(place)
        return linked
