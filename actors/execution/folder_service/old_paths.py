"""Keep the paths of a project's earlier runs from leading to their files.

Some libraries store an absolute path in the home when they first run, so a later run would
silently read the first run's data. The folder of a project's command therefore has another name
whenever no attempt works in it. That includes a hold, from which a job can finish by a cancel.
"""

from __future__ import annotations

import logging
from typing import Final, Protocol

from actors.core.files.kept import is_job_folder
from actors.core.job.checkpoint import custody_of
from actors.core.job.folder_dates import job_folder_of
from actors.core.job.work import load_job
from actors.core.python.variables import LOCAL_PROJECTS
from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.errors import Busy, JobdError
from actors.execution.folder_service.kept import KeptFolders
from actors.files.threads import FileThreads
from actors.model import keys
from actors.model.spec import JobSpec

_log: Final = logging.getLogger(__name__)
_RENAMING_SCHEMA: Final = 10


class PathStore(Protocol):
    """The names of this node's folders. Methods block, and raise JobdError."""

    def at_running_paths(self) -> list[str]:
        """Return the folders with sent files that are still where their jobs have run."""

    def retire(self, name: str) -> None:
        """Give a folder its finished name, unless it has that name or is missing."""

    def restore(self, name: str) -> None:
        """Give a folder its running name back, if it has been retired."""


class OldPaths:
    """One per node."""

    def __init__(
        self, store: PathStore, kept: KeptFolders, view: View, threads: FileThreads
    ) -> None:
        self._store = store
        self._kept = kept
        self._view = view
        self._threads = threads

    async def restore(self, folder: str) -> None:
        """Give a job folder its path back, once an attempt has it to itself. Raises JobdError."""
        await self._threads.run(self._store.restore, folder)

    async def retire_after(self, attempt: str, spec: JobSpec) -> None:
        """Rename the folder in which an attempt has worked."""
        if self._applies_to(spec):
            name = job_folder_of(self._view, attempt) if spec.is_resumable else attempt
            await self._retire(name, apart_from=attempt)

    async def sweep(self) -> None:
        """Rename the folders that an earlier release, a crash or a download has left in place."""
        for name in await self._threads.run(self._store.at_running_paths):
            creator = keys.attempt_parts(name)[0]
            owner = custody_of(self._view, creator).owner if is_job_folder(name) else creator
            work = load_job(self._view, owner)
            if work is not None and self._applies_to(work.spec):
                await self._retire(name)

    def _applies_to(self, spec: JobSpec) -> bool:
        if level_of(self._view) < _RENAMING_SCHEMA:  # the node may return to an earlier release
            return False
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
