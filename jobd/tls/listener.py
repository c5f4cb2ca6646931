"""Accept TLS connections for any asyncio protocol, with bounded handshakes.

Rules of this file:
- A handshake must be complete within `TLS_HANDSHAKE_S`, however many bytes it trickles.
- At most `TLS_HANDSHAKES` are under way. One more ends the oldest handshake of the address that has
  the most, so a client that stalls many handshakes doesn't lock the others out.
- Each connection asks for the current context, so a new certificate needs no restart.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import ssl
from collections import Counter
from collections.abc import Callable, Mapping
from typing import Final, TypeVar

from actors import limits
from actors.runtime.transport.binding import not_bound

_log: Final = logging.getLogger(__name__)
_BACKLOG: Final = 512
_PAUSE_S: Final = 0.1
_SHUTDOWN_S: Final = 5.0

T = TypeVar("T")


class TlsListener:
    """Listens from its creation, on the running loop. Port 0 picks a free port.

    `context` returns None while there is no certificate; connections are then closed. A protocol
    is connected only after its handshake. Raises ConfigError when the port is taken, and
    Unavailable when the address is not this machine's. `admits` restricts the peers' addresses.
    """

    def __init__(
        self,
        host: str,
        port: int,
        context: Callable[[], ssl.SSLContext | None],
        protocol: Callable[[], asyncio.BaseProtocol],
        admits: Callable[[str], bool] | None = None,
    ) -> None:
        self._admits = admits
        self._context = context
        self._protocol = protocol
        self._socket = _listening(host, port)
        self.port: int = self._socket.getsockname()[1]
        self._loop = asyncio.get_running_loop()
        self._handshakes: dict[asyncio.Task[None], str] = {}  # the addresses, oldest first
        self._accepting = self._loop.create_task(self._accept())

    async def close(self) -> None:
        """Stop listening, and end the handshakes. Established connections stay open."""
        tasks = [self._accepting, *self._handshakes]
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        self._socket.close()

    async def _accept(self) -> None:
        while True:
            try:
                connection, peer = await self._loop.sock_accept(self._socket)
            except OSError as error:  # for example, the process has no file descriptor left
                _log.warning("a TLS connection can't be accepted: %s", error)
                await asyncio.sleep(_PAUSE_S)
                continue
            if self._admits is not None and not self._admits(peer[0]):
                connection.close()
                await asyncio.sleep(0)
                continue
            self._make_room()
            task = self._loop.create_task(self._shake_hands(connection, peer[0]))
            self._handshakes[task] = peer[0]
            task.add_done_callback(lambda done: self._handshakes.pop(done, None))
            await asyncio.sleep(0)  # the task takes over the socket, and a flood starves nobody

    def _make_room(self) -> None:
        if len(self._handshakes) >= limits.TLS_HANDSHAKES:
            oldest = oldest_of_busiest(self._handshakes)
            del self._handshakes[oldest]
            oldest.cancel()

    async def _shake_hands(self, connection: socket.socket, peer: str) -> None:
        context = self._context()
        if context is None:
            connection.close()
            return
        try:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            await self._loop.connect_accepted_socket(
                self._protocol,
                connection,
                ssl=context,
                ssl_handshake_timeout=limits.TLS_HANDSHAKE_S,
                ssl_shutdown_timeout=_SHUTDOWN_S,
            )
        except OSError as error:  # scanners cause these all day on a public port
            _log.debug("the TLS handshake with %s failed: %r", peer, error)


def oldest_of_busiest(peers: Mapping[T, str]) -> T:
    """Return the first of the connections from the address that has the most."""
    [(busiest, _)] = Counter(peers.values()).most_common(1)
    return next(connection for connection, peer in peers.items() if peer == busiest)


def _listening(host: str, port: int) -> socket.socket:
    try:
        family, *_, address = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)[0]
        both = host == "::" and socket.has_dualstack_ipv6()
        made = socket.create_server(address, family=family, backlog=_BACKLOG, dualstack_ipv6=both)
    except OSError as error:
        raise not_bound(f"{host}:{port}", error) from None
    made.setblocking(False)
    return made
