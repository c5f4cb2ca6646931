"""Give the nodes of a broadcast that have no output the last lines of their logs."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from actors.errors import JobdError
from jobd.api.broadcasts.broadcast_views import has_output
from jobd.api.jobs.job_logs import last_text
from jobd.api.views.broadcast_views import BroadcastDetail

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_PATIENCE_S: Final = 1.0  # a log is on its own node, which may be away


class LastLines:
    """Reads each job's line only once."""

    def __init__(self, gateway: Gateway) -> None:
        self._gateway = gateway
        self._lines: dict[str | None, str] = {}  # by job

    async def added_to(self, detail: BroadcastDetail) -> BroadcastDetail:
        """Return a broadcast with the lines that can be read at once."""
        silent = {node.job for node in detail.ok if not has_output(node)} - self._lines.keys()
        await asyncio.gather(*map(self._read, filter(None, silent)))
        ok = [replace(node, last_line=self._lines.get(node.job, "")) for node in detail.ok]
        return replace(detail, ok=ok)

    async def _read(self, job_id: str) -> None:
        self._lines[job_id] = ""
        with suppress(JobdError, TimeoutError):
            async with asyncio.timeout(_PATIENCE_S):
                self._lines[job_id] = await last_text(self._gateway, job_id)
