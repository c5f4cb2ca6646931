"""Turn this node's large outputs of costly work into results, and delete the other outputs.

The rules are in `actors/core/job/files/output_records.py`. The actor `RunLog` owns the plain files.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any, Final

from actors.core.job.files.output_records import (
    OUTPUT_NAME,
    is_settled,
    may_record,
    pending_output,
    record_output,
)
from actors.core.job.keeping import kept_until_ms
from actors.core.records.retention_policy import policy_of
from actors.core.retention.outputs import pending_result
from actors.core.timing.ageing import Ageing
from actors.errors import JobdError
from actors.execution.folder_service.kept import Membership
from actors.execution.results.run_log import FindOutput, ListOutputs, PruneOutputs
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.folders.packing import Packed, Store, pack
from actors.folders.walking import walk
from actors.model import keys
from actors.runtime import Clock

_log: Final = logging.getLogger(__name__)
_LOOK_S: Final = 0.2
_PER_TURN: Final = 200  # outputs, between which the loop serves others


class KeptOutputs:
    """One per node. `ask` reaches `RunLog`, and `max_bytes` limits the plain files."""

    def __init__(
        self,
        ask: Callable[[object], Awaitable[Any]],
        membership: Membership,
        files: NodeFiles,
        clock: Clock,
        max_bytes: int,
    ) -> None:
        self._ask = ask
        self._node, self._view, self._has_session, _ = membership
        self._files = files
        self._ageing = Ageing(clock)
        self._max_bytes = max_bytes
        self._settled: set[tuple[str, int]] = set()  # as of the previous round

    async def follow(self, attempt: str) -> None:
        """Store the output file of an attempt as soon as the attempt has ended."""
        while self._view.get(attempt) is not None:
            await asyncio.sleep(_LOOK_S)
        job_id, task, _ = keys.attempt_parts(attempt)
        await self._store(job_id, task)

    async def trim(self) -> None:
        """Store the pending outputs, and delete the files that are stored, too old or too many."""
        if not self._has_session():  # the view may lack their jobs
            return
        view, now_ms = self._view, self._ageing.now_ms()
        spared, settled = set(), set()
        for count, (job_id, task) in enumerate(await self._ask(ListOutputs())):
            is_pending = pending_result(view, job_id, task, now_ms) is not None
            if is_pending:
                await self._store(job_id, task)
            if is_pending or kept_until_ms(view, job_id) > now_ms:
                spared.add(job_id)
            if is_settled(view, job_id, task):
                settled.add((job_id, task))
            if count % _PER_TURN == 0:
                await asyncio.sleep(0)
        # A file stays for another round, because a request may be about to open it.
        going, self._settled = frozenset(settled & self._settled), settled
        keep_s = policy_of(view).artifacts_ms // 1000
        await self._ask(PruneOutputs(going, now_ms, keep_s, self._max_bytes, frozenset(spared)))

    async def _store(self, job_id: str, task: int) -> None:
        """Give a pending output its set and its record. If that fails, `trim` tries again."""
        view, node = self._view, self._node
        pending, output = pending_output(view, job_id, task), view.get(keys.output(job_id, task))
        if pending is None or output is None or not may_record(view, pending, node):
            return
        try:
            file: Path | None = await self._ask(
                FindOutput(job_id, task, output.record.digest or "")
            )
            if file is None:
                return
            digest = await self._pack(file)
            await self._files.holdings.commit(
                lambda now_ms: record_output(view, job_id, task, digest, node, now_ms)
            )
        except JobdError as error:
            _log.info("the output of job %s stays a plain file for now: %s", job_id, error.message)

    async def _pack(self, file: Path) -> str:
        def make(store: Store, _: Worker) -> Packed:
            return pack(walk(file, OUTPUT_NAME), store=store)

        packed = await self._files.take_from("disk", make, "one", at_any_size=True)
        return packed.summary.digest
