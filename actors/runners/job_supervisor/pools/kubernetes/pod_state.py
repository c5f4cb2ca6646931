"""Carry a job's saved state and its other files between the holder and the job's Pod.

Times are rounded down to seconds on the way.
"""

from __future__ import annotations

import asyncio
import tarfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO, Final

from actors.backends.job_folders.other_files import LastCopy, OtherFiles, Pace
from actors.backends.job_folders.regular_copies import copy_regularly
from actors.backends.job_folders.work_files import listed_in
from actors.core.files.container_files import system_folder_of
from actors.core.files.settling import Cut, Stamps
from actors.core.files.work_port import ENTRIES
from actors.core.text.named_paths import named_paths
from actors.folders.archives import TAR_END
from actors.folders.collecting import note_seen_at
from actors.folders.state_archive import CHECKPOINT, StateFile, cut_member
from actors.runners.job_supervisor.pools.copying import BrokenCopyError, CopyError, repeated
from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.held_state import (
    HeldState,
    open_to_all,
    room_for_other_files,
)
from actors.runners.job_supervisor.pools.kubernetes.directory import WORK, directory_of
from actors.runners.job_supervisor.pools.kubernetes.outcome import SHELL_REMEDY
from actors.runners.job_supervisor.pools.kubernetes.script import ROOT, secret_targets
from actors.runners.job_supervisor.pools.kubernetes.transfers import Collected, Transfers, name_of
from actors.runners.job_supervisor.pools.port import End, Handover, left_behind

_HOME: Final = "/jobd/home"
_UNREACHED: Final = f"the job's sidecar hasn't reached any files outside {WORK}; {SHELL_REMEDY}"


def state_for_pod(handover: Handover) -> list[StateFile]:
    """List the state as BusyBox has to unpack it. It blocks, and raises OSError."""
    top = tarfile.TarInfo(CHECKPOINT)  # which a first attempt doesn't have yet
    top.type, top.mode = tarfile.DIRTYPE, 0o700
    files = [StateFile(top, Path()), *HeldState(handover).files()]
    for member, _ in files:
        member.name, member.mtime = f"{ROOT}jobd/{member.name}", int(member.mtime)
        if not handover.launch.user:  # an entrypoint may switch from root to another user
            member.mode = open_to_all(member.mode)
    return files + [each for each in files if each.member.isdir()]  # again, for their times


class _Copy:
    """The holder's copy of one part of a started job's files."""

    def __init__(self, transfers: Transfers, handover: Handover, held: HeldState) -> None:
        self._transfers = transfers
        self._handover = handover
        self._held = held
        self._unread: list[str] = []
        self._has_ended = False
        self._copying: asyncio.Task[None] | None = None

    async def draft(self, cut: Cut) -> None:
        """Fetch the files of a cut that the holder doesn't have yet."""
        held = self._held
        same = await asyncio.to_thread(held.unchanged, cut.taken)
        left_out = tuple(f"{each}/" for each in held.left_out)
        paths = [e for e in cut.taken if e not in same and not f"{e}/".startswith(left_out)]
        with self._as_os_error(), held.receiving() as archive:
            self._name(await self._fetch_named(paths, archive))
            archive.write(cut_member(cut._replace(taken=same)) + TAR_END)

    async def _fetch_named(self, paths: Sequence[str], archive: BinaryIO) -> list[str]:
        return await self._transfers.fetch_named(self._held.folders, paths, archive)

    async def keep(self, *, is_last: bool = False) -> None:
        """Replace the holder's folders with that copy."""
        with self._as_os_error():
            await self._held.replace(is_last=is_last)

    def note(self, text: str) -> None:
        """Tell the node and the job's log why there is no new copy."""
        self._held.report(text)
        self._handover.events.noted(text)

    def _name(self, unread: list[str]) -> None:
        if unread and unread != self._unread:
            self._warn(f"its copy lacks unreadable files: {named_paths(unread)}")
        self._unread = unread

    def _warn(self, text: str) -> None:
        self._handover.events.warned(left_behind(text))

    async def close(self) -> None:
        """End the regular copies."""
        self._has_ended = True
        if self._copying is not None:
            self._copying.cancel()
            await asyncio.wait([self._copying])

    @contextmanager
    def _as_os_error(self) -> Iterator[None]:
        try:
            yield
        except (BrokenCopyError, CopyError, PoolError, RejectedError) as error:
            if self._has_ended and isinstance(error, PoolError | RejectedError):
                raise  # the attempt tries again
            raise OSError(str(error)) from None


class PodState(_Copy):
    """The saved state. Implements `RunningState`."""

    def __init__(self, transfers: Transfers, handover: Handover) -> None:
        super().__init__(transfers, handover, HeldState(handover))
        self._error: object = "its Pod ended too soon"
        if handover.launch.folder and (directory := directory_of(handover.launch)).is_second_mount:
            note_seen_at(Path(handover.launch.folder), directory.start)
        if (pool := handover.launch.pool) is not None and pool.copy_every_ms:
            copies = copy_regularly(self, pool.copy_every_ms / 1000, at_once=pool.is_adopted)
            self._copying = asyncio.create_task(copies)

    async def look(self) -> Stamps:
        """Return the size and the time of each file."""
        with self._as_os_error():
            return await self._transfers.look(self._held.folders)

    async def _fetch(self) -> None:
        with self._held.receiving() as archive:
            self._name(await self._transfers.fetch_state(self._held.folders, archive))

    async def fetch_last(self) -> str:
        """Store an ended job's state, or return why not. Raises PoolError, RejectedError."""
        await self.close()
        if self._error:
            try:
                await repeated(self._fetch)
                await self._held.replace(is_last=True)
                self._error = None
            except (CopyError, OSError) as error:
                self._error = error
        return (
            f"its checkpoint can't be copied out of its Pod: {self._error}" if self._error else ""
        )

    def completed(self, end: End) -> End:
        """Return an end that says so if the last save is missing."""
        return end.without_state(self._handover.launch, self._error) if self._error else end


class PodFiles(_Copy):
    """The other files of the job's folder and its container. Implements `Carrier`."""

    def __init__(self, transfers: Transfers, handover: Handover, pace: Pace) -> None:
        super().__init__(transfers, handover, HeldState(handover, is_other=True))
        self._pace = pace
        pool, work = handover.launch.pool, handover.launch.work
        after_ms = pool.folder_terms.costly_after_ms if pool and pool.folder_terms else 0
        self._sent = (
            [f"/{e.path}" for e in listed_in(Path(work.directory, ENTRIES))] if work else []
        )
        given = [name_of(path).partition("/")[2] for path in self._sent]
        self.others = OtherFiles(self, after_ms, given, work.artifacts if work else ())
        if pool is not None and pool.copy_every_ms:
            copies = self.others.copy_regularly(pool.copy_every_ms / 1000)
            self._copying = asyncio.create_task(copies)

    async def look(self) -> Stamps:
        """Return the written files that are neither saved state nor part of the image's system."""
        with self._as_os_error():
            written = await self._transfers.written(has_ended=self._has_ended)
        launch = self._handover.launch
        is_missed = written.start is None and directory_of(launch).has_artifacts_outside
        if self._has_ended and (is_missed or written.start == ""):
            self._warn(_UNREACHED)
        own = {_HOME, launch.cwd or WORK, written.start or WORK, *self._sent}
        secrets = secret_targets(launch)

        def is_own(path: str) -> bool:
            if path.startswith(f"{WORK}/"):
                return not launch.folder and path not in secrets
            return not system_folder_of(path, own, [_HOME])

        return {name_of(path): stamp for path, stamp in written.stamps.items() if is_own(path)}

    async def _fetch_named(self, paths: Sequence[str], archive: BinaryIO) -> list[str]:
        return await self._transfers.fetch_written(paths, archive)

    async def reserve(self, size_bytes: int) -> tuple[float, int]:
        """Take a turn among the pool's copies."""
        return self._pace.reserve(size_bytes), room_for_other_files(self._handover.directory)

    async def fetch_last(self, artifacts: Collected, ran_s: float, code: int | None) -> LastCopy:
        """Store an ended job's other files. Raises PoolError, RejectedError."""
        await self.close()
        paths = {name_of(path).partition("/")[2] for path in artifacts.paths}
        last = await self.others.send_last(
            paths, ran_s, code, has_unmatched=artifacts.has_unmatched
        )
        if last.problem:
            self._warn(last.problem)
        return last
