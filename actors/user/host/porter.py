"""Let callers into an actor that is a job, through a Unix socket in the attempt's private folder.

Only the node can reach that socket. It begins each connection with a line that has the caller's
token id and scopes. The caller adds a line with a ticket of its own choice and its process's name.
The ticket names a `Session`, and admits that process to the private link behind it.
"""

from __future__ import annotations

import asyncio
import os
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from actors import limits
from actors.core.python.variables import ACTOR_SOCKET
from actors.errors import JobdError, Unauthenticated
from actors.runtime.codec.hello import Hello, name_of_key
from actors.runtime.messages.principal import Principal
from actors.user.loop import ActorLoop
from actors.user.resumable import KNOWN, NEW, Session

_READ_BYTES: Final = 1024 * 1024


class _Guest:
    """One session. `away_since_s` is None while it has a tunnel."""

    def __init__(self, process: str, principal: Principal) -> None:
        self.process = process
        self.principal = principal
        self.session = Session()
        self.carrying: asyncio.Task[None] | None = None
        self.away_since_s: float | None = None


class _Connection:
    """Implements `Pipe`."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer

    async def receive(self) -> bytes:
        return await self._reader.read(_READ_BYTES)

    async def send(self, data: bytes) -> None:
        self._writer.write(data)
        await self._writer.drain()


class Porter:
    """For the loop's thread. `on_guest(process, is_here)` is told who comes and who is gone."""

    def __init__(self, loop: ActorLoop, on_guest: Callable[[str, bool], None]) -> None:
        self._on_guest = on_guest
        self._guests: dict[str, _Guest] = {}  # by ticket
        self._link = loop.private_link(admit=self._admit)

    async def listen(self, folder: str) -> None:
        """Open the socket. Raises OSError."""
        held = os.open(folder, os.O_PATH)  # the path may be too long for a socket
        path = f"/proc/self/fd/{held}/{ACTOR_SOCKET}"
        with suppress(FileNotFoundError):
            os.unlink(path)  # noqa: PTH108
        (listener := socket.socket(socket.AF_UNIX)).bind(path)
        self._server = await asyncio.start_unix_server(
            self._serve, sock=listener, limit=_READ_BYTES
        )

    def has(self, process: str) -> bool:
        """Return whether a process has a tunnel here, or may still return."""
        return any(guest.process == process for guest in self._guests.values())

    def forget_absent(self) -> None:
        """End the sessions that have had no tunnel for too long."""
        since_s = time.monotonic() - limits.ACTOR_OWNER_AWAY_S
        for ticket, guest in list(self._guests.items()):
            if guest.away_since_s is not None and guest.away_since_s <= since_s:
                del self._guests[ticket]
                guest.session.close()
                if not self.has(guest.process):
                    self._link.lose(guest.process, "it has been away for too long")
                    self._on_guest(guest.process, False)

    def _admit(self, hello: Hello) -> Principal:
        guest = self._guests.get(hello.token)
        if guest is None or not guest.process == hello.node == name_of_key(hello.key):
            raise Unauthenticated("no node has vouched for this caller")
        self._on_guest(guest.process, True)
        return guest.principal

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            token, *scopes = (await reader.readline()).decode().split()
            ticket, process = (await reader.readline()).decode().split()
            writer.write(KNOWN if ticket in self._guests else NEW)
            guest = await self._guest(ticket, process, Principal(token, frozenset(scopes)))
            await self._carry(guest, _Connection(reader, writer))
        except (OSError, ValueError, JobdError, asyncio.CancelledError):
            pass  # the caller opens another tunnel
        finally:
            writer.close()

    async def _guest(self, ticket: str, process: str, principal: Principal) -> _Guest:
        guest = self._guests.get(ticket)
        if guest is None:
            guest = self._guests[ticket] = _Guest(process, principal)
            (inner := socket.socket(socket.AF_UNIX)).connect(
                self._link.endpoint.replace("ipc://@", "\0")
            )
            await asyncio.get_running_loop().create_unix_connection(
                lambda: guest.session, sock=inner
            )
        guest.principal = principal
        return guest

    async def _carry(self, guest: _Guest, connection: _Connection) -> None:
        earlier, guest.carrying = guest.carrying, asyncio.current_task()
        guest.away_since_s = None
        try:
            if earlier is not None:  # its break hasn't been noticed yet
                earlier.cancel()
                await asyncio.wait([earlier])
            await guest.session.carry(connection)
        finally:
            if guest.carrying is asyncio.current_task():
                guest.carrying, guest.away_since_s = None, time.monotonic()
