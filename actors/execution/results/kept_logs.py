"""Delete this node's archived logs by their worth. The actor `RunLog` does the work on the disk."""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Final

from actors.core.disk.disk_users import DiskItem
from actors.core.disk.ports import StoredLog
from actors.core.job.keeping import kept_until_ms, record_deletion
from actors.core.records.retention_policy import policy_of
from actors.core.retention.logs import log_result, surplus_logs, with_superseded
from actors.core.store.txn import Committed
from actors.core.timing.ageing import Ageing
from actors.core.worth import Result, Worth, breaks_promise, worth_of
from actors.errors import JobdError
from actors.execution.folder_service.kept import Membership
from actors.execution.results.run_log import DropLog, ListStored
from actors.model import keys
from actors.model.keeping import Deletion, Reason
from actors.runtime import Clock

_log: Final = logging.getLogger(__name__)
_PER_TURN: Final = 200  # logs, between which the loop serves others


class KeptLogs:
    """Implements `ResultOwner`. `ask` reaches `RunLog`, and `max_bytes` is the logs' size limit."""

    def __init__(
        self,
        ask: Callable[[object], Awaitable[Any]],
        membership: Membership,
        clock: Clock,
        max_bytes: int,
    ) -> None:
        self._ask = ask
        self._node, self._view, self._has_session, self._submit = membership
        self._clock = clock
        self._ageing = Ageing(clock)
        self._max_bytes = max_bytes

    async def _appraised(self, logs: Sequence[StoredLog]) -> list[Result]:
        results: list[Result] = []
        for start in range(0, len(logs), _PER_TURN):
            page, now_ms = logs[start : start + _PER_TURN], self._ageing.now_ms()
            results += (log_result(self._view, each, now_ms) for each in page)
            await asyncio.sleep(0)
        return results

    async def results(self) -> list[DiskItem]:
        """List the logs and segments. Without a session, the view may lack their jobs."""
        stored = await self._ask(ListStored()) if self._has_session() else ()
        logs = await self._appraised(stored)
        return list(map(_item, with_superseded(logs, self._max_bytes, self._ageing.now_ms())))

    async def trim(self) -> None:
        """Delete the logs that have expired, or that exceed the size limit."""
        if not self._has_session():
            return
        stored, now_ms = await self._ask(ListStored()), self._ageing.now_ms()
        if sum(each.size_bytes for each in stored) <= self._max_bytes:  # then only ages matter
            stored = [e for e in stored if e.ended_ms + policy_of(self._view).logs_ms <= now_ms]
        for why, going in surplus_logs(
            await self._appraised(stored), self._max_bytes, now_ms
        ).items():
            await self.release(list(map(_item, going)), why)

    async def release(self, items: Sequence[DiskItem], reason: Reason) -> None:
        """Delete listed logs. A costly log stays until its deletion has been recorded."""
        if reason == "replaced":  # that would blame a later run of the same job
            reason = "disk"
        results = [item.result for item in items if item.result]
        costly: dict[str, list[Result]] = defaultdict(list)
        for result in results:
            if result.is_costly:
                costly[keys.attempt_parts(result.key)[0]].append(result)
        recorded = {job for job, logs in costly.items() if await self._record(job, logs, reason)}
        gone = 0
        for result in results:
            if not result.is_costly or keys.attempt_parts(result.key)[0] in recorded:
                gone += await self._drop(result)
        if gone and reason == "disk":
            _log.warning("the disk is filling up: deleted the logs of %d attempts", gone)

    async def _record(self, job_id: str, logs: Sequence[Result], why: Reason) -> bool:
        now_ms = self._clock.now_ms()
        if kept_until_ms(self._view, job_id) > now_ms:
            return False
        deletion = Deletion(
            kind="logs",
            reason=why,
            at_ms=now_ms,
            size_bytes=sum(log.size_bytes for log in logs),
            node=self._node,
            was_promised=any(breaks_promise(log, now_ms) for log in logs),
        )
        try:
            txn = record_deletion(self._view, job_id, deletion)
            return isinstance(await self._submit(txn), Committed)
        except JobdError:
            return False

    async def _drop(self, result: Result) -> int:
        log = StoredLog(result.key, result.ended_ms, result.size_bytes)
        packed = (
            await self._appraised(await self._ask(ListStored(log.key))) if log.is_segment else []
        )
        now_ms = self._ageing.now_ms()
        spared = [e.key for e in packed if e.is_costly or worth_of(e, now_ms) > Worth.CHEAP]
        gone: int = await self._ask(DropLog(log, tuple(spared)))
        return gone


def _item(result: Result) -> DiskItem:
    return DiskItem(kind="logs", name=result.key, size_bytes=result.size_bytes, result=result)
