"""Forward a port of 127.0.0.1 through tunnels to a job or a server.

This module loads asyncio, so import it only in the functions that need it.
"""

from __future__ import annotations

import asyncio
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, Final

from actors.errors import ActorUnavailable, JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.failure import Failure
from jobd.cli.base.output import note
from jobd.client.operation import Operation
from jobd.client.tunnels import open_tunnel
from jobd.tunnel.ends import ResetError, SocketEnd, splice
from jobd.tunnel.turns import Turns

_PAUSE_S: Final = 0.1


@contextmanager
def forwarding(client: Client, listener: socket.socket, tunnel: Operation[Any]) -> Iterator[None]:
    """During a block, give each connection to a listener its own tunnel, in another thread.

    The listener is closed by the end of the block. If the block ends without an error, this also
    waits for the connections that are still open.
    """
    loop = asyncio.new_event_loop()
    forwarder = _Forwarder(client, tunnel)
    serving, has_stopped = loop.create_task(forwarder.serve(listener)), threading.Event()
    serving.add_done_callback(lambda _: has_stopped.set())

    def run() -> None:
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            runner.run(forwarder.drain_after(serving))

    thread = threading.Thread(target=run, name="forwarder", daemon=True)
    thread.start()
    try:
        yield
    finally:
        loop.call_soon_threadsafe(serving.cancel)
        has_stopped.wait()  # or else the caller would close a listener that is still in use
    while thread.is_alive():  # Windows can't interrupt a longer wait
        thread.join(_PAUSE_S)


def knock(client: Client, tunnel: Operation[Any]) -> None:
    """Open a tunnel and close it again, which starts a server. Raises JobdError."""

    async def open_once() -> None:
        async with open_tunnel(client.nodes, tunnel):
            pass

    asyncio.run(open_once())


class _Forwarder:
    def __init__(self, client: Client, tunnel: Operation[Any]) -> None:
        self._open = partial(open_tunnel, client.nodes, tunnel, Turns(ActorUnavailable))
        self._connections: set[asyncio.Task[None]] = set()
        self._trouble = ""

    async def serve(self, listener: socket.socket) -> None:
        listener.setblocking(False)
        with listener:
            while True:
                try:
                    connection, _ = await asyncio.get_running_loop().sock_accept(listener)
                except OSError as error:  # for example, the process has no file descriptor left
                    self._report(Failure(f"a connection can't be accepted: {error.strerror}"))
                    await asyncio.sleep(_PAUSE_S)
                    continue
                task = asyncio.create_task(self._carry(connection))
                self._connections.add(task)
                task.add_done_callback(self._connections.discard)

    async def drain_after(self, serving: asyncio.Task[None]) -> None:
        await asyncio.wait([serving])
        await asyncio.gather(*self._connections)

    async def _carry(self, connection: socket.socket) -> None:
        with (
            suppress(JobdError, ConnectionResetError),  # browsers reset connections all the time
            SocketEnd(connection, "the local program") as near,
        ):
            try:
                async with self._open() as far:
                    self._trouble = ""
                    try:
                        await splice(near, far)
                    except ResetError:
                        raise ConnectionResetError from None
            except JobdError as failure:
                self._report(failure)  # before the program sees the reset
                raise

    def _report(self, failure: JobdError) -> None:
        """Tell the user, unless the previous connection failed in the same way."""
        if failure.message != self._trouble:
            remedy = [f"  {failure.remedy}"] if failure.remedy else []
            note(f"jobctl: a connection failed: {failure.message}", *remedy)
        self._trouble = failure.message
