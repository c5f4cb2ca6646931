"""The client of the job supervisor for containers. It connects once an engine responds."""

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import Callable, Sequence
from typing import Final

from actors.backends.engines.container_engine import closed_folder, find_engine, lacks_extra
from actors.backends.engines.engine_address import socket_of
from actors.core.supervisor.supervisor_protocol import NodeFrame, Welcome
from actors.errors import Unavailable
from actors.model.extras import CRI
from actors.runners.job_supervisor.seats import Seats

_LOOK_S: Final = 2.0
_IDLE_LOOK_S: Final = 10.0  # without a supervisor; the next connection looks at once
_log: Final = logging.getLogger(__name__)


class ContainerClient:
    """One connection. `make` returns its client, given the engine.

    `on_reach` is told whether the engine answers, and at each change.
    """

    def __init__(
        self,
        sockets: Sequence[str],
        make: Callable[[str], Seats],
        on_reach: Callable[[bool], None],
    ) -> None:
        self._sockets = sockets
        self._make = make
        self._on_reach = on_reach
        self._watching: asyncio.Task[None] | None = None
        self._client: Seats | None = None

    async def connect(self) -> Welcome:
        """Wait for an engine, however long that takes, then connect. Raises as its client does."""
        await self._wait_for_extra()
        is_told = False
        while (engine := await find_engine(self._sockets)) is None:
            self._on_reach(False)
            paths = map(socket_of, self._sockets)
            there = [path for path in paths if os.access(path, os.F_OK) or closed_folder(path)]
            if there and not is_told:
                may_use = all(os.access(path, os.R_OK | os.W_OK) for path in there)
                _log.warning(
                    "no container engine is responding at %s: %s",
                    ", ".join(there),
                    "check that it is running"
                    if may_use
                    else "the node's user may not use it; `jobd doctor` shows how to allow that",
                )
                is_told = True
            await asyncio.sleep(_LOOK_S)
        self._client = self._make(engine)
        welcome = await self._client.connect()
        self._on_reach(True)
        self._watching = asyncio.create_task(self._watch(engine))
        return welcome

    async def _wait_for_extra(self) -> None:
        if any(map(lacks_extra, self._sockets)):
            _log.warning("containerd can't be used until you %s", CRI.remedy)
        while any(map(lacks_extra, self._sockets)):
            await asyncio.sleep(_LOOK_S)

    async def _watch(self, engine: str) -> None:
        answers = True
        while True:
            await asyncio.sleep(_IDLE_LOOK_S if answers and self._client is None else _LOOK_S)
            if answers != (await find_engine([engine]) is not None):
                answers = not answers
                self._on_reach(answers)

    def send(self, frame: NodeFrame) -> None:
        """Queue a frame. Raises Busy, Unavailable."""
        if self._client is None:
            raise Unavailable("the job supervisor for containers is not connected")
        self._client.send(frame)

    def disconnect(self) -> None:
        """Disconnect from the supervisor, but keep watching the engine."""
        if self._client is not None:
            self._client.disconnect()
            self._client = None

    async def close(self) -> None:
        """Disconnect; the jobs go on."""
        if self._watching is not None:
            self._watching.cancel()
        self.disconnect()
