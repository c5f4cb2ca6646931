"""Limits the number and the lifetime of connections that haven't sent a hello yet.

ZeroMQ drops a peer that doesn't speak its protocol (`HANDSHAKE_IVL`), but keeps a peer forever that
completes the ZeroMQ handshake and then stays silent. Rules:
1. A connection that sends no valid hello within `HELLO_S` is closed.
2. An address may have at most `UNGREETED_PER_ADDRESS` such connections, and the port at most
   `CONNECTIONS` in total. Further connections are closed at once.

ZeroMQ has no call to close one connection, so this module shuts down the underlying socket. It
first compares both endpoints, in case the file descriptor has been reused.
"""

from __future__ import annotations

import contextlib
import socket
from collections import Counter
from collections.abc import Callable
from typing import Final

import zmq

from actors import limits
from actors.runtime.transport.origin import Origin, Socket, ends_of, socket_of

CALLER_EVENTS: Final = int(zmq.EVENT_ACCEPTED | zmq.EVENT_DISCONNECTED)
_ACCEPTED: Final = int(zmq.EVENT_ACCEPTED)


class Callers:
    """The connections of a bound socket. `now_s` is monotonic."""

    def __init__(self, now_s: Callable[[], float]) -> None:
        self._now_s = now_s
        self._remotes: dict[int, Socket] = {}  # by descriptor
        self._silent: dict[int, float] = {}  # since when, of those that have said no hello
        self._ungreeted: Counter[str] = Counter()  # of these, by address
        self._greeted: dict[int, Socket] = {}
        self.cut = 0

    def on_event(self, event: int, descriptor: int) -> None:
        """Add or remove a connection. Its descriptor may already belong to a later connection."""
        self._forget(descriptor)
        ends = ends_of(descriptor)
        if ends is None or self._greeted.get(descriptor) != ends[1]:
            self._greeted.pop(descriptor, None)
        if ends is None or event != _ACCEPTED:
            return
        remote = self._remotes[descriptor] = ends[1]
        if descriptor in self._greeted:
            return
        self._silent[descriptor] = self._now_s()
        self._ungreeted[remote[0]] += 1
        is_one_too_many = (
            len(self._remotes) > limits.CONNECTIONS
            or self._ungreeted[remote[0]] > limits.UNGREETED_PER_ADDRESS
        )
        if is_one_too_many:
            self._cut(descriptor)

    def said_hello(self, origin: Origin) -> None:
        """Remember that this process was admitted."""
        if self._remotes.get(origin.descriptor) == origin.remote:
            self._heard(origin.descriptor)
        self._greeted[origin.descriptor] = origin.remote

    def tick(self) -> None:
        """Close the connections that have been silent for too long."""
        latest_s = self._now_s() - limits.HELLO_S
        for descriptor, since_s in list(self._silent.items()):
            if since_s < latest_s:
                self._cut(descriptor)

    def _heard(self, descriptor: int) -> None:
        if self._silent.pop(descriptor, None) is not None:
            address = self._remotes[descriptor][0]
            self._ungreeted[address] -= 1
            if not self._ungreeted[address]:
                del self._ungreeted[address]

    def _forget(self, descriptor: int) -> None:
        self._heard(descriptor)
        self._remotes.pop(descriptor, None)

    def _cut(self, descriptor: int) -> None:
        """End a connection; that it has ended is told as of any other."""
        remote = self._remotes[descriptor]
        self._heard(descriptor)
        self.cut += 1
        with contextlib.suppress(OSError), socket_of(descriptor) as held:
            if held.getpeername()[:2] == remote:
                held.shutdown(socket.SHUT_RDWR)
