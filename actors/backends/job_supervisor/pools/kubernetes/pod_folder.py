"""Return the files that a job has written in /jobd/work, as `pool_folder.py` decides.

This uses only functions that the sidecars of earlier releases have too.
"""

from __future__ import annotations

import asyncio
import posixpath
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from actors.backends.job_supervisor.pools.copying import CopyError
from actors.backends.job_supervisor.pools.kubernetes.pod import JOB, SIDECAR, Phase, Pod
from actors.backends.job_supervisor.pools.kubernetes.script import mount_points
from actors.backends.job_supervisor.pools.kubernetes.transfers import Transfers
from actors.backends.job_supervisor.pools.port import Events, Handover
from actors.backends.job_supervisor.work_files import entries_of
from actors.core.files.caches import Caches, largest_caches
from actors.core.files.layout import CONTAINER_WORK, inside_work
from actors.core.files.listing import FileEntry
from actors.core.files.pool_folder import (
    Outcome,
    is_replaceable,
    is_searched,
    is_worth_returning,
    size_problem,
)
from actors.core.files.settling import Stamps
from actors.core.files.work_port import LEFT_FOLDER
from actors.core.supervisor.launch import Launch
from actors.folders.archives import time_in_archive

_TOP: Final = f"/{CONTAINER_WORK}"


class PodFolder:
    """The folder of one attempt. Both methods return whether the node can rely on its terms."""

    def __init__(self, transfers: Transfers, events: Events, handover: Handover) -> None:
        self.skipped_caches: tuple[tuple[str, int], ...] = ()
        self._transfers = transfers
        self._events = events
        self._handover = handover
        self._launch = launch = handover.launch
        self._terms = launch.pool.folder_terms if launch.pool else None
        self._artifacts = launch.work.artifacts if launch.work else ()
        self._is_expected = bool(self._terms and launch.work and launch.work.has_volume)

    async def fetch(self, pod: Pod, *, was_stopped: bool, has_unmatched: bool) -> bool:
        """Fetch the files of an ended job, if they are wanted. Raises PoolError, RejectedError."""
        job, sidecar = pod.container(JOB).state.terminated, pod.container(SIDECAR).state.terminated
        assert job is not None, "its job has ended"
        ran_ms = int(1000 * (_ended_at(job) - _started_at(job)))
        outcome = Outcome(ran_ms, job.exit_code, was_stopped, self._artifacts, has_unmatched)
        if sidecar is not None and sidecar.exit_code == 0:  # it has found nothing, if it has looked
            return self._is_expected and pod.keeps_written_files
        if sidecar is not None:
            return self._give_up(outcome, "its sidecar was killed")
        try:
            if is_searched(self._terms, outcome):
                await self._fetch(pod, outcome, _started_at(job))
        except (CopyError, OSError) as error:
            self._warn(getattr(error, "strerror", None) or str(error))
        return self._is_expected

    def lose(self, ran_s: float) -> bool:
        """Warn costly work whose Pod has gone, or is going."""
        outcome = Outcome(int(1000 * ran_s), None, was_stopped=True)
        return self._give_up(outcome, "its Pod has ended too soon")

    def _give_up(self, outcome: Outcome, why: str) -> bool:
        if self._is_expected and is_searched(self._terms, outcome):
            self._warn(why)
        return self._is_expected

    def _warn(self, why: str) -> None:
        self._events.left_behind(self._handover.key, f"its folder can't be kept: {why}")

    async def _fetch(self, pod: Pod, outcome: Outcome, started_at: float) -> None:
        launch = self._launch
        stamps = await self._transfers.look_at_folder(pod, mount_points(launch))
        entries = await asyncio.to_thread(entries_of, launch.work) if launch.work else []
        sizes, caches = await asyncio.to_thread(written_sizes, stamps, launch, entries, started_at)
        self.skipped_caches = largest_caches((f"{_TOP}/{path}", n) for path, n in caches.items())
        if not is_worth_returning(sizes, outcome):
            return
        if problem := size_problem(self._terms, sum(sizes.values())):
            raise CopyError(problem)
        archive = Path(self._handover.directory, LEFT_FOLDER)
        await self._transfers.fetch_folder(pod, sorted(sizes), archive)


def written_sizes(
    stamps: Stamps, launch: Launch, entries: Sequence[FileEntry], started_at: float
) -> tuple[dict[str, int], dict[str, int]]:
    """Return the sizes of the files in a job's folder that are its own work, and of its caches."""
    sent = {entry.path: entry for entry in inside_work(entries)}
    start = posixpath.relpath(launch.cwd or _TOP, _TOP)
    caches = Caches(stamps, (start, *sent), launch.work.artifacts if launch.work else ())
    secrets = mount_points(launch)
    written = {
        path: stamp[0]
        for path, stamp in stamps.items()
        if not (path in sent and _is_as_sent(sent[path], stamp, started_at))
        and not (path in secrets or is_replaceable(path))
    }
    return caches.split(written)


def _is_as_sent(entry: FileEntry, stamp: tuple[int, float], started_at: float) -> bool:
    if entry.target:  # BusyBox gives a link the time at which it arrives
        return stamp[0] == len(entry.target.encode()) and stamp[1] <= started_at
    return stamp == (entry.size_bytes, time_in_archive(entry))


def _started_at(job: Phase) -> float:
    return job.started_at.timestamp() if job.started_at else _ended_at(job)


def _ended_at(job: Phase) -> float:
    return job.finished_at.timestamp() if job.finished_at else 0
