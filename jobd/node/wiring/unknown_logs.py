"""Copy the logs that a restored cluster doesn't know into file sets (O6 in `carryover.py`)."""

from __future__ import annotations

import asyncio
import secrets
import shutil
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors import addresses, limits
from actors.backends.disk import refusing
from actors.backends.file_copy import link
from actors.backends.output_files import OutputFiles
from actors.core.files.listing import Summary
from actors.core.files.port import ChunkStore
from actors.core.storage.ports import LogPage
from actors.errors import Corrupt, NotFound
from actors.execution.run_log import ListLogs, ReadLog
from actors.folders.packing import pack, walk
from actors.model import keys
from actors.runtime import LoopHost

_WHAT: Final = "the copy of the logs that are newer than the backup"
_LINES: Final = 10_000
_ATTEMPTS_PER_SET: Final = limits.FILE_SET_ENTRIES // 10


class UnknownLogs:
    """A set has the files `<job>.<task>.<attempt>.log` and, for large outputs, `*.output`.

    It may exceed the files' share of the disk, because a node that is cut off can't evict any set.
    """

    def __init__(self, host: LoopHost, chunks: ChunkStore, outputs: OutputFiles) -> None:
        self._host = host
        self._chunks = chunks
        self._outputs = outputs
        self._saved: tuple[Sequence[str], list[Summary]] = ([], [])

    async def since(self, since_ms: int) -> list[str]:
        """Return the attempts whose logs were still open at a time, or began later."""
        attempts: list[str] = await self._host.ask(addresses.RUN_LOG, ListLogs(since_ms))
        return attempts

    async def save(self, attempts: Sequence[str], scratch: Path) -> list[Summary]:
        """Store the logs durably. A repeated adoption gets the same sets. Raises JobdError."""
        if attempts != self._saved[0]:
            starts = range(0, len(attempts), _ATTEMPTS_PER_SET)
            parts = (attempts[start : start + _ATTEMPTS_PER_SET] for start in starts)
            self._saved = attempts, [await self._save_set(part, scratch) for part in parts]
        return self._saved[1]

    async def _save_set(self, attempts: Sequence[str], scratch: Path) -> Summary:
        try:
            with refusing(_WHAT):
                scratch.mkdir(0o700, parents=True)
            for attempt in attempts:
                with suppress(NotFound):  # it has just expired
                    job_id, task, n = keys.attempt_parts(attempt)
                    await self._write(attempt, scratch / f"{job_id}.{task}.{n}.log")
            return await asyncio.to_thread(self._store, attempts, scratch)
        finally:
            await asyncio.to_thread(shutil.rmtree, scratch, ignore_errors=True)

    async def _write(self, attempt: str, file: Path) -> None:
        """Stop at the present end, because a running job may print faster than this can read."""
        seq, last = 0, await self._host.ask(addresses.RUN_LOG, ReadLog(attempt, -1, 1))
        while seq < last.next_seq:
            page: LogPage = await self._host.ask(addresses.RUN_LOG, ReadLog(attempt, seq, _LINES))
            await asyncio.to_thread(_append, file, page)
            seq = page.next_seq if page.records else last.next_seq

    @refusing(_WHAT)
    def _store(self, attempts: Sequence[str], scratch: Path) -> Summary:
        for job_id, task in {keys.attempt_parts(each)[:2] for each in attempts}:
            if output := self._outputs.path(job_id, task):
                link(output, scratch / f"{job_id}.{task}.output")
        chunks, name, now_ms = self._chunks, secrets.token_hex(32), self._host.clock.now_ms()
        chunks.pin(name, now_ms)
        try:
            packed = pack(walk(scratch), store=lambda at, data: chunks.collect(name, [(at, data)]))
            if packed.summary.files:
                chunks.collect(name, list(packed.listing.items()))
                chunks.pin(packed.summary.digest, now_ms)
                if chunks.mark(packed.summary.digest) is None:
                    raise Corrupt(f"parts of {_WHAT} were lost on this disk")
        finally:
            chunks.unpin(name)
        return packed.summary


@refusing(_WHAT)
def _append(file: Path, page: LogPage) -> None:
    with file.open("ab") as log:
        log.writelines(record.data for record in page.records)
