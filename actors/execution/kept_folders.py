"""Keep the working directories of attempts by the rules of `actors/core/files/kept.py`.

The markers on the disk are the only state. A directory that has outlived its attempt without a
marker was left by a crash, and counts as uncollected.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Collection
from functools import cached_property
from typing import Final, Protocol

from msgspec.structs import replace

from actors import limits
from actors.core.files.kept import FolderSize, KeptFolder, Selection, surplus
from actors.core.files.work_port import Check
from actors.core.storage.disk_users import DiskItem, UnmeasuredError
from actors.core.store.view import View
from actors.core.timing.ageing import Ageing
from actors.errors import JobdError
from actors.execution.folder_readings import FolderReadings
from actors.files.threads import FileThreads
from actors.folders.in_place import InPlace
from actors.folders.packing import Progress
from actors.model import keys
from actors.runtime import Clock

_log: Final = logging.getLogger(__name__)


class KeptStore(Protocol):
    """The directories that outlive their attempts. Methods block, and raise JobdError."""

    def attempts(self) -> list[str]:
        """Return the attempts that have a directory."""

    def protected_checkpoints(self, job_id: str) -> list[int]:
        """Return the tasks of a job whose checkpoints a restored cluster didn't know."""

    def has_files(self, attempt: str) -> bool:
        """Return whether an attempt has left anything that can be read."""

    def take(self, attempt: str, source: str) -> None:
        """Move a temporary working directory out of a spool, unless that is done already."""

    def marker(self, attempt: str) -> KeptFolder | None:
        """Return an attempt's marker."""

    def mark(self, folder: KeptFolder) -> None:
        """Write or replace a marker durably, unless the attempt has no directory."""

    def drop_archive(self, attempt: str) -> None:
        """Delete the archive of artifacts that have been collected."""

    def open(self, selection: Selection, progress: Progress) -> InPlace:
        """Read the selected files once, and return their set."""

    def measure(self, attempts: Collection[str], check: Check) -> dict[str, FolderSize]:
        """Return the size of each attempt's folder."""

    def delete(self, attempt: str, check: Check) -> None:
        """Delete an attempt's folder, if it has one."""

    def empty_trash(self, check: Check) -> None:
        """Finish the deletions that were interrupted."""


class KeptFolders:
    """The kept folders of this node. It is a `DiskUser`. A failure's folder stays for `keep_ms`."""

    def __init__(
        self, store: KeptStore, view: View, threads: FileThreads, clock: Clock, keep_ms: int
    ) -> None:
        self._store = store
        self._view = view
        self._threads = threads
        self._clock = clock
        self._ageing = Ageing(clock)
        self._keep_ms = keep_ms
        self._started_s = clock.monotonic_s()
        self._marking = asyncio.Lock()
        self.readings = FolderReadings(store.open, threads, clock)

    @cached_property
    def _started_ms(self) -> int:
        """When the node started. It didn't know the cluster's time then."""
        return self._ageing.now_ms() - int((self._clock.monotonic_s() - self._started_s) * 1000)

    # -- the end of an attempt

    async def keep(self, attempt: str, is_uncollected: bool, left_in: str = "") -> None:
        """Mark a folder, which may be `left_in` a spool. If that fails, the attempt still ends."""
        self._ageing.now_ms()  # so that it notices a sleep before the first sweep
        try:
            if is_uncollected or self._keep_ms:
                if left_in:
                    await self._threads.run(self._store.take, attempt, left_in)
                folder = self._from_now(attempt, is_uncollected)
                async with self._marking:
                    await self._threads.run(self._store.mark, folder)
        except JobdError as error:
            _log.warning("the folder of %s can't be marked as kept: %s", attempt, error.message)

    def _from_now(self, attempt: str, is_uncollected: bool) -> KeptFolder:
        now_ms = self._clock.now_ms()
        until_ms = now_ms + self._lifetime_ms(is_uncollected)
        return KeptFolder(attempt, until_ms, is_uncollected, max(now_ms, self._started_ms))

    def _lifetime_ms(self, is_uncollected: bool) -> int:
        return max(self._keep_ms, limits.UNCOLLECTED_KEEP_S * 1000 if is_uncollected else 0)

    def _since_ms(self, folder: KeptFolder) -> int:
        return folder.until_ms - self._lifetime_ms(folder.is_uncollected)

    async def settle(self, attempt: str, is_uncollected: bool) -> None:
        """Delete the folder of an attempt that has left the store, unless it is to be kept."""
        if is_uncollected:
            await self.keep(attempt, is_uncollected)
            return
        marker = await self._threads.run(self._store.marker, attempt)
        if marker is not None and not marker.is_uncollected:
            await self._threads.run(self._store.drop_archive, attempt)
            if await self._threads.run(self._store.has_files, attempt):
                await self._trim()
                return
        await self._remove(attempt)

    # -- finding

    def _is_open(self, attempt: str) -> bool:
        return self._view.get(keys.attempt(*keys.attempt_parts(attempt))) is not None

    async def _markers(self, prefix: str = "") -> dict[str, KeptFolder | None]:
        store = self._store
        stored = await self._threads.run(
            lambda: {a: store.marker(a) for a in store.attempts() if a.startswith(prefix)}
        )
        return {a: each.resumed(self._started_ms) if each else None for a, each in stored.items()}

    async def _ended(self) -> list[KeptFolder]:
        markers = await self._markers()
        return [each for each in markers.values() if each and not self._is_open(each.attempt)]

    async def of_job(self, job_id: str) -> list[KeptFolder]:
        """Return the folders of a job that can be read."""
        folders = [
            marker or self._from_now(attempt, True)
            for attempt, marker in (await self._markers(keys.attempts_of(job_id))).items()
            if marker is not None or not self._is_open(attempt)
        ]
        return await self._threads.run(
            lambda: [each for each in folders if self._store.has_files(each.attempt)]
        )

    async def protected_checkpoints(self, job_id: str) -> list[KeptFolder]:
        """Describe the protected checkpoints of a job as folders of the attempt 0."""
        tasks = await self._threads.run(self._store.protected_checkpoints, job_id)
        folders = (self._from_now(keys.attempt(job_id, task, 0), True) for task in tasks)
        return [replace(folder, is_protected=True) for folder in folders]

    async def items(self) -> list[DiskItem]:
        """List the folders with their sizes. Raises UnmeasuredError."""
        folders = {each.attempt: each for each in await self._ended()}
        sizes = await self._threads.run_long(
            "disk", lambda worker: self._store.measure(folders, worker.check)
        )
        items = [
            DiskItem(
                kind="folder",
                name=folder.job_id,
                size_bytes=sizes[attempt].size_bytes,
                used_ms=self._since_ms(folder),
                is_expendable=not (folder.is_uncollected or self.readings.is_read(attempt)),
                is_in_engine=sizes[attempt].is_in_engine,
            )
            for attempt, folder in folders.items()
        ]
        if problem := max((each.problem for each in sizes.values()), default=""):
            raise UnmeasuredError(f"the sizes of containers' folders are unknown: {problem}", items)
        return items

    # -- deleting

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete a listed folder."""
        for folder in await self._ended():
            is_listed = (folder.job_id, self._since_ms(folder)) == (item.name, item.used_ms)
            if is_listed and not (item.is_expendable and folder.is_uncollected):
                await self._remove(folder.attempt)

    async def forget(self, job_id: str) -> None:
        """Delete the folders of a job that has been deleted."""
        for attempt in await self._markers(keys.attempts_of(job_id)):
            await self._remove(attempt)

    async def sweep(self) -> None:
        """Give the directories that a crash has left their deadline, and delete the old ones."""
        for attempt, marker in (await self._markers()).items():
            if marker is None and not self._is_open(attempt):
                await self.keep(attempt, True)
        await self._trim()
        await self._threads.run_long("disk", lambda worker: self._store.empty_trash(worker.check))
        await self._note_running()

    async def _note_running(self) -> None:
        async with self._marking:
            for folder in await self._ended():
                seen_ms = max(folder.seen_ms, self._ageing.now_ms())
                await self._threads.run(self._store.mark, replace(folder, seen_ms=seen_ms))

    async def _trim(self) -> None:
        for folder in surplus(self._view, await self._ended(), self._ageing.now_ms()):
            if not self.readings.is_read(folder.attempt):
                await self._remove(folder.attempt)

    async def _remove(self, attempt: str) -> None:
        self.readings.close(attempt)
        await self._threads.run_long(
            "disk", lambda worker: self._store.delete(attempt, worker.check)
        )
