"""The ends of a tunnel, and the copying between two of them."""

from __future__ import annotations

import asyncio
import socket
import struct
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Final, Protocol, Self

from actors.errors import JobdError, Unavailable
from jobd.tunnel.messages import Eof, Message

# Only a whole message ends a silence. One of this size arrives in time even at 12 kbit/s.
_READ_BYTES: Final = 64 * 1024
_LINGER: Final = struct.Struct("HH" if sys.platform == "win32" else "ii")


class End(Protocol):
    """One side of a tunnel. One task may receive while another sends."""

    async def receive(self) -> Message | None:
        """Return the next message, or None once the tunnel has ended in order. Raises JobdError."""

    async def send(self, message: Message) -> None:
        """Pass a message on, and wait while the other side has no room. Raises JobdError."""


class ResetError(Unavailable):
    """The program at a socket has reset its connection."""


class SocketEnd:
    """An end at a connected stream socket. `with` closes the socket.

    An error in that block resets the connection, and so does the death of this process. The program
    at the socket thus can't take a part of the data for all of it. `who` names it in errors.
    """

    def __init__(self, connection: socket.socket, who: str = "the job") -> None:
        connection.setblocking(False)
        with suppress(OSError):  # a Unix socket has no such option
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket = connection
        self._who = who
        self._loop = asyncio.get_running_loop()
        self._has_read_all = False
        self._has_written_all = asyncio.Event()
        self._was_reset = False
        self._reset_at_close(wanted=True)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if error is None:
            self._reset_at_close(wanted=False)
        self._socket.close()

    def _reset_at_close(self, *, wanted: bool) -> None:
        with suppress(OSError):
            self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _LINGER.pack(wanted, 0))

    async def receive(self) -> Message | None:
        """Return bytes until `Eof`, and then None once the other direction has ended too."""
        if self._has_read_all:
            await self._has_written_all.wait()
            return None
        try:
            data = await self._loop.sock_recv(self._socket, _READ_BYTES)
        except OSError:
            data, self._was_reset = b"", True
        if not data and self._was_reset:
            raise ResetError(f"{self._who} has reset the connection")
        self._has_read_all = not data
        return data or Eof()

    async def send(self, message: Message) -> None:
        """Write bytes or a half-close. `receive` reports a failure, after the remaining data."""
        if self._has_written_all.is_set():
            return
        try:
            if isinstance(message, bytes):
                await self._loop.sock_sendall(self._socket, message)
            elif isinstance(message, Eof):
                self._has_written_all.set()
                self._reset_at_close(wanted=False)
                self._socket.shutdown(socket.SHUT_WR)
        except OSError as error:
            self._was_reset = isinstance(error, ConnectionResetError)  # only one call learns that
            self._has_written_all.set()


async def splice(one: End, other: End) -> None:
    """Copy in both directions until an end has finished. Raises the error of a broken end."""
    await until_first(_copy(one, other), _copy(other, one))


async def until_first(*parts: Coroutine[object, object, None]) -> None:
    """Run coroutines until the first has ended, and cancel the others. Raises the first's error."""
    tasks = [asyncio.create_task(part) for part in parts]
    try:
        ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    for task in ended:
        task.result()


async def _copy(source: End, sink: End) -> None:
    while (message := await source.receive()) is not None:
        await sink.send(message)
        await asyncio.sleep(0)  # neither call yields while the data flows freely


@asynccontextmanager
async def unless(trouble: Callable[[], Awaitable[JobdError]]) -> AsyncIterator[None]:
    """Run a block, but cancel it and raise the error if `trouble` returns one first."""
    loop = asyncio.get_running_loop()

    async def watch() -> JobdError:
        try:
            return await trouble()
        finally:
            if not watching.cancelling():
                scope.reschedule(loop.time())

    try:
        async with asyncio.timeout(None) as scope:
            watching = loop.create_task(watch())
            try:
                yield
            finally:
                watching.cancel()
    except TimeoutError:
        if scope.expired():
            raise watching.result() from None
        raise
