"""Keep the paths of a project's earlier runs from leading to their files.

Some libraries store an absolute path in the home when they first run, so a later run would
silently read the first run's data. The folder of a project's command therefore has another name
whenever no attempt works in it. That includes a hold, from which a job can finish by a cancel.

A program may still write to such a path. Its job then gets a notice, and keeps those stray files.
"""

from __future__ import annotations

import logging
from collections.abc import Collection
from typing import Final, Protocol

from actors.core.cluster.node_state import running_on
from actors.core.files.kept import is_job_folder
from actors.core.files.work_port import Check
from actors.core.job.files.checkpoint import custody_of
from actors.core.job.kept_files.folder_dates import job_folder_of, user_of
from actors.core.job.kept_files.stray_files import may_leave_strays, place_of, stray_notice
from actors.core.job.work import load_job
from actors.core.python.variables import LOCAL_PROJECTS
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import Busy, JobdError
from actors.execution.folder_service.kept import KeptFolders
from actors.files.threads import FileThreads, Worker
from actors.model import keys
from actors.model.notice import Notice
from actors.model.spec import JobSpec

_log: Final = logging.getLogger(__name__)


class PathStore(Protocol):
    """The names of this node's folders. Methods block, and raise JobdError."""

    def at_running_paths(self) -> list[str]:
        """Return the folders with sent files that are still where their jobs have run."""

    def retire(self, name: str) -> None:
        """Give a folder its finished name, unless it has that name or is missing."""

    def restore(self, name: str) -> None:
        """Give a folder its running name back, if it has been retired."""

    def recreated(self) -> list[str]:
        """Return the folders whose running paths exist, although the node has cleared them."""

    def keep_strays(
        self, attempt: str, recreated: Collection[str], folder: str, place: str, check: Check
    ) -> dict[str, list[str]]:
        """Link the stray files of an attempt's time to a new `place` in its working directory."""


class OldPaths:
    """One per node."""

    def __init__(
        self, store: PathStore, kept: KeptFolders, view: View, threads: FileThreads
    ) -> None:
        self._store = store
        self._kept = kept
        self._view = view
        self._threads = threads
        self._last_end_ms = 0  # of an attempt that may have left stray files

    async def restore(self, folder: str) -> None:
        """Give a job folder its path back, once an attempt has it to itself. Raises JobdError."""
        await self._threads.run(self._store.restore, folder)

    async def retire_after(self, attempt: str, spec: JobSpec) -> None:
        """Rename the folder in which an attempt has worked."""
        if self._applies_to(spec):
            await self._retire(self._folder_of(attempt, spec), apart_from=attempt)

    async def keep_strays(self, attempt: str, spec: JobSpec, exit_: ExitRecord) -> Notice | None:
        """Add an ended attempt's stray files to its folder, and return the notice about them."""
        if not (may_leave_strays(spec) and exit_.started_ms):
            return None
        had_company = self._last_end_ms > exit_.started_ms
        self._last_end_ms = max(self._last_end_ms, exit_.ended_ms)
        folder, place = self._folder_of(attempt, spec), place_of(attempt)

        def keep(worker: Worker) -> dict[str, list[str]]:
            return self._store.keep_strays(attempt, names, folder, place, worker.check)

        try:
            names = await self._threads.run(self._store.recreated)
            names = [name for name in names if self._is_suspect(spec, name, had_company)]
            strays = await self._threads.run_long("disk", keep) if names else {}
        except JobdError as error:
            _log.warning("the stray files of %s can't be kept: %s", attempt, error.message)
            return None
        return stray_notice(attempt, spec, strays) if strays else None

    def _is_suspect(self, spec: JobSpec, name: str, had_company: bool) -> bool:
        """Return whether a job may be the one that has written to a folder's old path."""
        if user_of(self._view, self._kept.node, name):  # the node is filling that folder
            return False
        earlier = load_job(self._view, keys.attempt_parts(name)[0])
        if earlier is None or _project_of(earlier.spec) == _project_of(spec):
            return True
        # The disk doesn't say who wrote a file, so another project's path counts only for a
        # job that had the node to itself.
        return not had_company and running_on(self._view, self._kept.node) <= 1

    def _folder_of(self, attempt: str, spec: JobSpec) -> str:
        return job_folder_of(self._view, attempt) if spec.is_resumable else attempt

    async def sweep(self) -> None:
        """Rename the folders that an earlier release, a crash or a download has left in place."""
        for name in await self._threads.run(self._store.at_running_paths):
            creator = keys.attempt_parts(name)[0]
            owner = custody_of(self._view, creator).owner if is_job_folder(name) else creator
            work = load_job(self._view, owner)
            if work is not None and self._applies_to(work.spec):
                await self._retire(name)

    def _applies_to(self, spec: JobSpec) -> bool:
        has_fresh_folder = spec.placement.pool is None and spec.workspace is None
        return LOCAL_PROJECTS in spec.environment and has_fresh_folder

    async def _retire(self, name: str, apart_from: str = "") -> None:
        try:
            async with self._kept.at_rest(name, apart_from):
                await self._threads.run(self._store.retire, name)
        except Busy:
            return  # the next sweep tries again
        except JobdError as error:
            _log.warning("the folder of %s will be renamed later: %s", name, error.message)


def _project_of(spec: JobSpec) -> str:
    return spec.origin.folder if spec.origin is not None else ""
