"""A link with a long round trip, which also notes the HTTP requests that cross it.

    client ──> delay ──> TLS ends, and requests are noted ──> node

Bytes are delayed in both directions, and a new connection costs a round trip as TCP's handshake
does. The bandwidth is that of loopback.
"""

from __future__ import annotations

import asyncio
import ssl
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from tests.support.own_certificate import server_context

_PIECE_BYTES = 256 * 1024
Serve = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@dataclass
class Request:
    """`waits` is the length of the longest chain of requests that ends with this one."""

    line: str
    waits: int
    answered_s: float | None = None


class DistantLink:
    """Relays to ports of loopback. Clients must trust the certificate in `ca_file`."""

    def __init__(self, folder: Path, round_trip_s: float) -> None:
        self._round_trip_s = round_trip_s
        self._tls, self.ca_file = server_context(folder), folder / "ca.pem"
        self.requests: list[Request] = []
        self.loop = asyncio.new_event_loop()
        self.servers: list[asyncio.Server] = []

    @property
    def waits(self) -> int:
        """The most requests that have waited for each other since `requests` was cleared."""
        return max((request.waits for request in self.requests), default=0)

    def to_port(self, port: int) -> int:
        """Return a port whose connections reach another port after the delay."""
        return self._listen(partial(self._delay, port))

    def to_node(self, url: str) -> str:
        """Return an HTTPS address of a node."""
        noting = self._listen(partial(self._note, urlsplit(url).port), self._tls)
        return f"https://127.0.0.1:{self.to_port(noting) if self._round_trip_s else noting}"

    def _listen(self, serve: Serve, tls: ssl.SSLContext | None = None) -> int:
        starting = asyncio.start_server(serve, "127.0.0.1", 0, ssl=tls, limit=_PIECE_BYTES)
        self.servers.append(asyncio.run_coroutine_threadsafe(starting, self.loop).result())
        return self.servers[-1].sockets[0].getsockname()[1]

    async def _delay(self, port, client: asyncio.StreamReader, to_client) -> None:
        await asyncio.sleep(self._round_trip_s)
        server, to_server = await asyncio.open_connection("127.0.0.1", port, limit=_PIECE_BYTES)
        await asyncio.gather(self._delayed(client, to_server), self._delayed(server, to_client))

    async def _delayed(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        under_way: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

        async def deliver() -> None:
            with suppress(OSError):
                while (piece := await under_way.get())[1]:
                    await asyncio.sleep(piece[0] - time.monotonic())
                    writer.write(piece[1])
                    await writer.drain()
            writer.close()

        delivering = asyncio.create_task(deliver())
        with suppress(OSError):
            while data := await reader.read(_PIECE_BYTES):
                under_way.put_nowait((time.monotonic() + self._round_trip_s / 2, data))
        under_way.put_nowait((0, b""))
        await delivering

    async def _note(self, port, client: asyncio.StreamReader, to_client) -> None:
        """HTTP/1.1 takes turns, so the first bytes after a response begin a request."""
        node, to_node = await asyncio.open_connection("127.0.0.1", port, limit=_PIECE_BYTES)
        request = None

        def asked(data: bytes) -> None:
            nonlocal request
            if request is None or request.answered_s is not None:
                line = data.partition(b" HTTP/1.1")[0].decode(errors="replace")
                request = Request(line.replace("/api/v1", ""), self._waits_so_far() + 1)
                self.requests.append(request)

        def answered(_data: bytes) -> None:
            if request is not None and request.answered_s is None:
                request.answered_s = time.monotonic()

        await asyncio.gather(_pass(client, to_node, asked), _pass(node, to_client, answered))

    def _waits_so_far(self) -> int:
        """Count only the responses that the client can have had when it sent a new request."""
        latest_s = time.monotonic() - self._round_trip_s
        had = (each for each in self.requests if each.answered_s and each.answered_s <= latest_s)
        return max((request.waits for request in had), default=0)


async def _pass(reader: asyncio.StreamReader, writer, see: Callable[[bytes], None]) -> None:
    with suppress(OSError):
        while data := await reader.read(_PIECE_BYTES):
            see(data)
            writer.write(data)
            await writer.drain()
    writer.close()


async def _close(link: DistantLink) -> None:
    for server in link.servers:
        server.close()
        server.abort_clients()
    if relays := asyncio.all_tasks() - {asyncio.current_task()}:
        await asyncio.wait(relays, timeout=5)


@contextmanager
def distant_link(folder: Path, round_trip_s: float) -> Iterator[DistantLink]:
    """Run a link in a thread of its own."""
    link = DistantLink(folder, round_trip_s)
    thread = threading.Thread(target=link.loop.run_forever, daemon=True)
    thread.start()
    try:
        yield link
    finally:
        asyncio.run_coroutine_threadsafe(_close(link), link.loop).result()
        link.loop.call_soon_threadsafe(link.loop.stop)
        thread.join()
        link.loop.close()
