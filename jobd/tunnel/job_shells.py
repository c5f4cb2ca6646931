"""The far end of a shell: a connection to the job supervisor that holds the attempt."""

from __future__ import annotations

import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import Exec
from actors.core.tunnel import Shell, supervisor_for_shell
from jobd.tunnel.ends import End, SocketEnd


class JobShells:
    """`ask` sends a request to the job supervisor in a directory, and returns the connection."""

    def __init__(self, view: View, ask: Callable[[str, Exec], Awaitable[socket.socket]]) -> None:
        self._view = view
        self._ask = ask

    @asynccontextmanager
    async def connect(self, attempt: str, shell: Shell) -> AsyncIterator[End]:
        """Give the frames of a new shell in an attempt on this node. Raises JobdError.

        Leaving the block hangs up on the command.
        """
        directory = supervisor_for_shell(self._view, attempt)
        connection = await self._ask(directory, Exec(attempt, shell.argv, shell.terminal))
        with SocketEnd(connection, "the job's supervisor") as end:
            yield end
