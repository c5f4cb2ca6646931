"""The far end of a shell: a connection to the job supervisor that holds the attempt."""

from __future__ import annotations

import socket
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager, closing

from actors.core.server.stopping import Served
from actors.core.server.traffic import Command
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import Exec
from actors.core.tunnel import Shell, supervisor_for_shell
from jobd.tunnel.ends import End, SocketEnd
from jobd.tunnel.messages import Message


class JobShells:
    """`ask` sends a request to the job supervisor in a directory, and returns the connection.

    `served` has the servers of this node by attempt. `monotonic_ms` is their clock.
    """

    def __init__(
        self,
        view: View,
        ask: Callable[[str, Exec], Awaitable[socket.socket]],
        served: Mapping[str, Served],
        monotonic_ms: Callable[[], int],
    ) -> None:
        self._view = view
        self._ask = ask
        self._served = served
        self._monotonic_ms = monotonic_ms

    @asynccontextmanager
    async def connect(self, attempt: str, shell: Shell) -> AsyncIterator[End]:
        """Give the frames of a new shell in an attempt on this node. Raises JobdError.

        Leaving the block hangs up on the command.
        """
        directory = supervisor_for_shell(self._view, attempt)
        connection = await self._ask(directory, Exec(attempt, shell.argv, shell.terminal))
        with SocketEnd(connection, "the job's supervisor") as end:
            if (served := self._served.get(attempt)) is None:
                yield end
                return
            command = Command(has_terminal=shell.terminal is not None)
            with closing(_Counted(end, served, command, self._monotonic_ms)) as counted:
                yield counted


class _Counted:
    """An end that reports its command as the work of a server."""

    def __init__(
        self, end: End, served: Served, command: Command, monotonic_ms: Callable[[], int]
    ) -> None:
        self._end = end
        self._served = served
        self._command = command
        self._now_ms = monotonic_ms
        self._note()

    async def receive(self) -> Message | None:
        message = await self._end.receive()
        self._note()
        return message

    async def send(self, message: Message) -> None:
        self._note()
        await self._end.send(message)

    def close(self) -> None:
        self._served.end_command(self._command, self._now_ms())

    def _note(self) -> None:
        self._served.note_command(self._command, self._now_ms())
