"""Buffer the audit records of the API servers, and send them to the audit actor in batches.

1. Recording never blocks. Records are buffered here until they are written.
2. While the disk is full or `AUDIT_QUEUE` records are waiting, changes are rejected up front with
   `ReadOnly` or `Busy`. Reads continue, and denied requests are recorded if the buffer has space.
   Changes resume automatically.
3. A record is written once the outcome of its change is known. A node that is killed loses the last
   few milliseconds of records, but the changes themselves are in the store.
4. A slow disk is not a failure: one batch is in flight at a time, however long it takes.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from itertools import islice
from typing import Final

from msgspec.structs import replace

from actors import addresses, limits
from actors.core.security.audit import (
    WINDOW_MS,
    AuditDraft,
    AuditRecord,
    Frequent,
    Head,
    Refusals,
    Verdict,
)
from actors.core.security.audit_port import AuditLog, AuditPage
from actors.core.security.succession import known
from actors.core.store.view import View
from actors.errors import Busy, JobdError, ReadOnly
from actors.history.audit_trail import AppendAudit
from actors.runtime import Clock, LoopHost

_log: Final = logging.getLogger(__name__)
_BATCH: Final = 500
_AGAIN_S: Final = 1.0


class NodeAudit:
    """Implements jobd.api.base.audit.Audit, on the node's loop."""

    def __init__(self, host: LoopHost, view: View, log: AuditLog, *, clock: Clock) -> None:
        self._host = host
        self._view = view
        self._log = log
        self._clock = clock
        self._waiting: deque[AuditDraft] = deque()
        self._refusals = Refusals()
        self._frequent = Frequent()
        self._failure = ""  # why the last batch was not written
        self._writing: asyncio.Task[None] | None = None
        self._window: asyncio.TimerHandle | None = None

    def admit(self) -> None:
        """Let a change pass that can be recorded. Raises ReadOnly, Busy."""
        if len(self._waiting) >= limits.AUDIT_QUEUE:
            raise Busy(
                f"{limits.AUDIT_QUEUE} records are waiting to be written to the audit trail "
                "(AUDIT_QUEUE)",
                remedy="try again shortly; if this continues, check the node's disk",
            )
        if self._failure:
            raise ReadOnly(
                f"the audit trail can't be written: {self._failure}",
                remedy="free up space with `jobctl node prune`; writes resume automatically",
            )

    def note(self, draft: AuditDraft) -> None:
        """Record what was done, or what it failed with."""
        token = known(self._view, draft.actor) if draft.actor else None
        name = token.name if token is not None else ""
        self._waiting.append(replace(draft, name=name))
        if self._writing is None:
            self._writing = self._host.beside(self._write())

    def deny(self, draft: AuditDraft) -> None:
        """Record a refusal; repeats are counted, and dropped where there is no room."""
        self._note_counted(self._refusals.take(draft))

    def count(self, draft: AuditDraft) -> None:
        """Record what is done many times a second; repeats are counted."""
        self._note_counted(self._frequent.take(draft))

    def own(self, operation: str, subject: str) -> AuditDraft:
        """Return the draft of what the node does by itself."""
        return AuditDraft(
            time_ms=self._clock.now_ms(),
            operation=operation,
            decision="allowed",
            outcome="ok",
            actor="node",
            subject=subject,
            door="node",
        )

    def _note_counted(self, drafts: list[AuditDraft]) -> None:
        for draft in drafts:
            # Weeks of refusals on a full disk must leave room for the prune that repairs it.
            if len(self._waiting) < limits.AUDIT_QUEUE // 2:
                self.note(draft)
        if self._window is None and (self._refusals.is_open or self._frequent.is_open):
            loop = asyncio.get_running_loop()
            self._window = loop.call_later(WINDOW_MS / 1000, self._end_window)

    def _end_window(self, ahead_ms: int = 0) -> None:
        self._window, now_ms = None, self._clock.now_ms() + ahead_ms
        self._note_counted(self._refusals.end(now_ms) + self._frequent.end(now_ms))

    async def _write(self) -> None:
        """Hand over what waits; what comes meanwhile is the next batch."""
        while self._waiting:
            batch = tuple(islice(self._waiting, _BATCH))
            try:
                await self._host.ask(addresses.AUDIT, AppendAudit(batch), timeout_s=None)
            except JobdError as error:
                if not self._failure:
                    _log.error("the audit trail can't be written: %s", error.message)
                self._failure = error.message
                await asyncio.sleep(_AGAIN_S)
                continue
            self._failure = ""
            for _ in batch:
                self._waiting.popleft()
        self._writing = None

    async def close(self, within_s: float) -> None:
        """Write what waits, if that takes no longer."""
        if self._window is not None:
            self._window.cancel()
        self._end_window(WINDOW_MS)
        if self._writing is not None:
            with suppress(TimeoutError):
                await asyncio.wait_for(self._writing, within_s)

    # -- reads: of files, so not on the loop

    async def read(
        self, before: int, limit: int, wanted: Callable[[AuditRecord], bool]
    ) -> AuditPage:
        """Return wanted records with numbers below `before` (0: all), the newest first."""
        return await asyncio.to_thread(self._log.read, before, limit, wanted)

    async def verify(self, kept: Head | None) -> Verdict:
        """Walk over the whole chain; `kept` is a head that was noted elsewhere."""
        return await asyncio.to_thread(self._log.verify, kept)
