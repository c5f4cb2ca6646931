"""Copy the logs that a restored cluster doesn't know into file sets (see `carryover.py`)."""

from __future__ import annotations

import asyncio
import logging
import secrets
import shutil
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors import addresses, limits
from actors.backends.disks.disk import refusing, sync_path
from actors.backends.disks.file_copy import link
from actors.backends.logs.output_files import OutputFiles
from actors.backends.spool.spool import attempt_of, directory_name
from actors.core.disk.ports import LogPage
from actors.core.files.listing import Summary
from actors.core.job.outages.carryover import HeldFiles, held_logs, keep_files
from actors.core.store.view import View
from actors.errors import Corrupt, JobdError, NotFound
from actors.execution.results.run_log import ListLogs, ReadLog
from actors.files.node_files import NodeFiles
from actors.folders.packing import pack
from actors.folders.walking import walk
from actors.model import keys
from actors.runtime import LoopHost
from jobd.node.data.data_directory import NodeDirectory

_log: Final = logging.getLogger(__name__)
_LOOK_S: Final = 2.0
_RETRY_S: Final = 60.0
_WHAT: Final = "the copy of the logs that are newer than the backup"
_LINES: Final = 10_000
_ATTEMPTS_PER_SET: Final = limits.FILE_SET_ENTRIES // 10


class UnknownLogs:
    """A set has the files `<job>.<task>.<attempt>.log` and, for large outputs, `*.output`.

    It may exceed the files' share of the disk, because a node that is cut off can't evict any set.
    """

    def __init__(
        self, host: LoopHost, directory: NodeDirectory, files: NodeFiles, outputs: OutputFiles
    ) -> None:
        self._host = host
        self._node = directory.node_id
        self._files = files
        self._outputs = outputs
        self._postponed = directory.path / "joblogs" / "unknown"  # an empty file for each attempt
        self._scratch = directory.path / "joblogs" / "copying"
        self._copying = asyncio.Lock()

    async def since(self, since_ms: int) -> list[str]:
        """Return the attempts whose logs were still open at a time, or began later."""
        attempts: list[str] = await self._host.ask(addresses.RUN_LOG, ListLogs(since_ms))
        return attempts

    async def save(self, attempts: Sequence[str]) -> tuple[list[HeldFiles], list[str]]:
        """Store the complete logs. Return their sets and the other attempts. Raises JobdError."""
        growing = [each for each in attempts if await self._may_grow(each)]
        ended, copies = sorted(set(attempts).difference(growing)), []
        for start in range(0, len(ended), _ATTEMPTS_PER_SET):
            async with self._copying:
                copy = await self._save_set(ended[start : start + _ATTEMPTS_PER_SET])
            if copy.files:
                copies.append(held_logs(self._node, copy, self._host.clock.now_ms()))
        return copies, growing

    @refusing(_WHAT)
    def postpone(self, attempts: Sequence[str]) -> None:
        """Note durably that the logs of these attempts have to be copied after the next start."""
        self._postponed.mkdir(0o700, exist_ok=True)
        for attempt in attempts:
            (self._postponed / directory_name(attempt)).touch()
        sync_path(self._postponed)
        sync_path(self._postponed.parent)

    async def save_postponed(self, view: View) -> None:
        """Turn the postponed logs into datasets as they end, and keep trying after errors."""
        left = [key for path in self._postponed.glob("*") if (key := attempt_of(path.name))]
        while left:
            await asyncio.sleep(_LOOK_S)
            try:
                left = await self._record(view, left)
            except JobdError as error:
                _log.warning("%s will be tried again: %s", _WHAT, error.message)
                await asyncio.sleep(_RETRY_S)

    async def _record(self, view: View, attempts: list[str]) -> list[str]:
        copies, growing = await self.save(attempts)
        holdings = self._files.holdings
        for held in copies:
            await holdings.hold(held.contents.set)
            while await holdings.commit(partial(keep_files, view, self._node, held)):
                pass
        with refusing(_WHAT):
            for attempt in set(attempts).difference(growing):
                (self._postponed / directory_name(attempt)).unlink(missing_ok=True)
        return growing

    async def _read(self, attempt: str, from_seq: int) -> LogPage:
        with suppress(NotFound):
            asked = ReadLog(attempt, from_seq, _LINES)
            page: LogPage = await self._host.ask(addresses.RUN_LOG, asked)
            return page
        return LogPage([], 0, True, [])

    async def _may_grow(self, attempt: str) -> bool:
        return not (await self._read(attempt, -1)).end

    async def _save_set(self, attempts: Sequence[str]) -> Summary:
        clear = partial(shutil.rmtree, self._scratch, ignore_errors=True)
        await asyncio.to_thread(clear)
        try:
            with refusing(_WHAT):
                self._scratch.mkdir(0o700)
            for attempt in attempts:
                job_id, task, n = keys.attempt_parts(attempt)
                file, seq = self._scratch / f"{job_id}.{task}.{n}.log", 0
                while (page := await self._read(attempt, seq)).records:
                    await asyncio.to_thread(_append, file, page)
                    seq = page.next_seq
            return await self._files.threads.run(self._store, attempts, self._scratch)
        finally:
            await asyncio.to_thread(clear)

    @refusing(_WHAT)
    def _store(self, attempts: Sequence[str], scratch: Path) -> Summary:
        for job_id, task in {keys.attempt_parts(each)[:2] for each in attempts}:
            if output := self._outputs.path(job_id, task):
                link(output, scratch / f"{job_id}.{task}.output")
        chunks, name, now_ms = self._files.store, secrets.token_hex(32), self._host.clock.now_ms()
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
