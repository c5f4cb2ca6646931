"""Accept the connections of Kafka clients, with or without TLS, and bound their number."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Callable
from functools import partial

from actors import limits
from actors.errors import Busy
from actors.runtime.transport.binding import not_bound
from jobd.node.kafka.connection import Connection
from jobd.node.kafka.session import Service, Session
from jobd.tls.listener import TlsListener, oldest_of_busiest


class KafkaListener:
    """Clients that have not logged in have a bound of their own, so they can't displace others."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._server: asyncio.Server | TlsListener | None = None
        self._connections: dict[asyncio.StreamWriter, asyncio.Task[None]] = {}
        self._strangers: dict[asyncio.StreamWriter, str] = {}  # their addresses, oldest first

    async def listen(
        self, host: str, port: int, context: Callable[[], ssl.SSLContext | None] | None
    ) -> int:
        """Listen, with TLS if there is a context. Return the port. Raises ConfigError."""
        if context is not None:
            self._server = TlsListener(host, port, context, self._protocol)
            return self._server.port
        try:
            self._server = await asyncio.get_running_loop().create_server(
                self._protocol, host, port
            )
        except OSError as error:
            raise not_bound(f"{host}:{port}", error) from None
        bound: int = self._server.sockets[0].getsockname()[1]
        return bound

    async def cleanup(self) -> None:
        """Stop listening, and close all connections. Clients retry their open requests."""
        if isinstance(self._server, TlsListener):
            await self._server.close()
        elif self._server is not None:
            self._server.close()
        tasks = list(self._connections.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _protocol(self) -> asyncio.StreamReaderProtocol:
        return asyncio.StreamReaderProtocol(asyncio.StreamReader(), self._connected)

    def _connected(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._make_room()
        remote = (writer.get_extra_info("peername") or ("",))[0]
        admit = partial(self._admit, writer)
        connection = Connection(Session(self._service, remote), reader, writer, admit)
        self._strangers[writer] = remote
        task = self._connections[writer] = asyncio.create_task(connection.serve())
        task.add_done_callback(lambda _: self._forget(writer))

    def _make_room(self) -> None:
        if len(self._strangers) >= limits.KAFKA_STRANGERS:
            oldest = oldest_of_busiest(self._strangers)
            del self._strangers[oldest]
            self._connections[oldest].cancel()

    def _admit(self, writer: asyncio.StreamWriter) -> None:
        if len(self._connections) - len(self._strangers) >= limits.KAFKA_CONNECTIONS:
            raise Busy(f"{limits.KAFKA_CONNECTIONS} clients are connected (KAFKA_CONNECTIONS)")
        self._strangers.pop(writer, None)

    def _forget(self, writer: asyncio.StreamWriter) -> None:
        del self._connections[writer]
        self._strangers.pop(writer, None)
        if (
            not writer.is_closing() and writer.transport.get_write_buffer_size()
        ):  # closing would wait for the client
            writer.transport.abort()
        writer.close()
