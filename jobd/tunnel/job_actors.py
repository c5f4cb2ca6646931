"""The far end of an actor: the socket in its attempt's folder (`actors/user/host/porter.py`)."""

from __future__ import annotations

import asyncio
import os
import socket
import time
from collections.abc import AsyncIterator, Callable
from contextlib import ExitStack, asynccontextmanager, suppress
from pathlib import Path
from typing import Final

from actors import limits
from actors.core.python.variables import ACTOR_IDLE, ACTOR_SOCKET
from actors.core.tunnel import ActorDoor
from actors.errors import Conflict
from jobd.tunnel.ends import End, SocketEnd

_PAUSE_S: Final = 0.02
_FOLDERS: Final = (".", "own")  # an isolated job sees only the second


class JobActors:
    """`folder_of(attempt)` is the directory of a Python job's attempt."""

    def __init__(self, folder_of: Callable[[str], Path]) -> None:
        self._folder_of = folder_of

    @asynccontextmanager
    async def connect(self, attempt: str, door: ActorDoor) -> AsyncIterator[End]:
        """Give a connection on which the caller has been vouched for. Raises Conflict."""
        folder = self._folder_of(attempt)
        try:
            async with asyncio.timeout(limits.TUNNEL_TICKET_S / 2):
                while (connection := _connected(folder)) is None:
                    await asyncio.sleep(_PAUSE_S)
        except TimeoutError:
            raise Conflict(
                "the job hosts no actor, or is still starting",
                remedy="`jobctl job why` shows what it is doing.",
            ) from None
        with SocketEnd(connection, "the actor") as end:
            await end.send(f"{door.token_id or '-'} {' '.join(door.scopes)}\n".encode())
            yield end

    def idle_s(self, attempt: str) -> float:
        """Return for how long an actor has been idle, or 0 if it is busy."""
        for each in _FOLDERS:
            with suppress(OSError):
                mark = self._folder_of(attempt) / each / ACTOR_IDLE
                return max(time.time() - mark.lstat().st_mtime, 0)
        return 0


def _connected(folder: Path) -> socket.socket | None:
    """The job may have put a link in the socket's place, which must not lead to another socket."""
    for each in _FOLDERS:
        with suppress(OSError), ExitStack() as held, ExitStack() as unless_connected:
            parent = os.open(folder / each, os.O_PATH | os.O_NOFOLLOW | os.O_DIRECTORY)
            held.callback(os.close, parent)
            found = os.open(ACTOR_SOCKET, os.O_PATH | os.O_NOFOLLOW, dir_fd=parent)
            held.callback(os.close, found)
            connection = unless_connected.enter_context(socket.socket(socket.AF_UNIX))
            connection.setblocking(False)
            connection.connect(f"/proc/self/fd/{found}")
            unless_connected.pop_all()
            return connection
    return None
