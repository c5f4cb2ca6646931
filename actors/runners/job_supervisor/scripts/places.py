"""Limit how many HTTP requests a node's JavaScript jobs have open, without starving any job.

Each job can always open `SCRIPT_OWN_REQUESTS`. It gets more only while the node has fewer than
`SCRIPT_REQUESTS`, and the jobs that want more take turns.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from actors.limits import SCRIPT_OWN_REQUESTS, SCRIPT_REQUESTS


class Share:
    """The places of one job."""

    def __init__(self) -> None:
        self.taken = 0
        self.line = asyncio.Lock()  # only the job's first waiting request competes with other jobs


class Places:
    """The places for requests. Used on one event loop."""

    def __init__(self) -> None:
        self._taken = 0
        self._freed = asyncio.Event()

    @asynccontextmanager
    async def one_for(self, job: Share) -> AsyncIterator[None]:
        """Wait for a place, and hold it."""
        async with job.line:
            while job.taken >= SCRIPT_OWN_REQUESTS and self._taken >= SCRIPT_REQUESTS:
                await self._freed.wait()
        job.taken += 1
        self._taken += 1
        try:
            yield
        finally:
            job.taken -= 1
            self._taken -= 1
            self._freed.set()
            self._freed.clear()
