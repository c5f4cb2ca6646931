"""Carry a job's saved state between the holder and the job's Pod.

Times are rounded down to seconds on the way.
"""

from __future__ import annotations

import asyncio
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from actors.backends.job_files.regular_copies import copy_regularly
from actors.backends.job_supervisor.pools.copying import BrokenCopyError, CopyError, repeated
from actors.backends.job_supervisor.pools.held_state import HeldState, open_to_all
from actors.backends.job_supervisor.pools.kubernetes.errors import PoolError, RejectedError
from actors.backends.job_supervisor.pools.kubernetes.pod import Pod
from actors.backends.job_supervisor.pools.kubernetes.script import ROOT
from actors.backends.job_supervisor.pools.kubernetes.sidecar import Sidecars
from actors.backends.job_supervisor.pools.kubernetes.transfers import Transfers
from actors.backends.job_supervisor.pools.port import End, Events, Handover
from actors.core.files.settling import Cut, Stamps
from actors.folders.archives import TAR_END
from actors.folders.state_archive import CHECKPOINT, StateFile, cut_member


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


class PodState:
    """The state of a job that has started. Implements `RunningState`."""

    def __init__(self, sidecars: Sidecars, events: Events, handover: Handover, pod: Pod) -> None:
        self._sidecars = sidecars
        self._transfers = Transfers(sidecars)
        self._events = events
        self._handover = handover
        self._pod = pod
        self._held = HeldState(handover)
        self._error: object = "its Pod ended too soon"
        self._unread: list[str] = []
        pool, self._copying = handover.launch.pool, None
        if pool is not None and pool.copy_every_ms:
            copies = copy_regularly(self, pool.copy_every_ms / 1000, at_once=pool.is_adopted)
            self._copying = asyncio.create_task(copies)

    async def look(self) -> Stamps:
        """Return the size and the time of each file."""
        with _as_os_error():
            return await self._transfers.look(self._pod, self._held.folders)

    async def draft(self, cut: Cut) -> None:
        """Fetch the files of a cut that the holder doesn't have yet."""
        held = self._held
        same = await asyncio.to_thread(held.unchanged, cut.taken)
        left_out = tuple(f"{each}/" for each in held.left_out)
        paths = [e for e in cut.taken if e not in same and not f"{e}/".startswith(left_out)]
        with _as_os_error(), held.receiving() as archive:
            self._name(await self._transfers.fetch_named(self._pod, held.folders, paths, archive))
            archive.write(cut_member(cut._replace(taken=same)) + TAR_END)

    async def keep(self) -> None:
        """Replace the holder's folders with that copy."""
        with _as_os_error():
            await self._held.replace(is_last=False)

    def note(self, text: str) -> None:
        """Tell the node and the job's log why there is no new copy."""
        self._held.report(text)
        self._events.noted(self._handover.key, text)

    async def _fetch(self) -> None:
        with self._held.receiving() as archive:
            self._name(await self._transfers.fetch_state(self._pod, self._held.folders, archive))

    def _name(self, unread: list[str]) -> None:
        if unread and unread != self._unread:
            names = ", ".join(unread[:5])
            if len(unread) > 5:
                names += ", …"
            self._events.left_behind(
                self._handover.key, f"its copy lacks unreadable files: {names}"
            )
        self._unread = unread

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

    async def rescue(self) -> None:
        """Do the same for a Pod that is being evicted, once its job has stopped."""
        # The kubelet reports the job's end too late.
        if not self._error or "yes" in await self._sidecars.run(self._pod, ("has_stopped",)):
            await self.fetch_last()
            await self._sidecars.run(self._pod, ("saved",))  # the sidecar may now exit

    def completed(self, end: End) -> End:
        """Return an end that says so if the last save is missing."""
        return end.without_state(self._handover.launch, self._error) if self._error else end

    async def close(self) -> None:
        """End the regular copies."""
        if self._copying is not None:
            self._copying.cancel()
            await asyncio.wait([self._copying])


@contextmanager
def _as_os_error() -> Iterator[None]:
    try:
        yield
    except (BrokenCopyError, CopyError, PoolError, RejectedError) as error:
        raise OSError(str(error)) from None
