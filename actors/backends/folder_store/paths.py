"""Move a folder away from the path at which its job has run, and back.

Each step is one rename, and `WorkDirectories.path` finds the folder under either name. So a crash
at any point loses nothing.
"""

from __future__ import annotations

import time
from contextlib import suppress
from typing import Final

from actors.backends.disk import refusing, sync_path
from actors.backends.sent_files import SENT
from actors.backends.work_directories import WorkDirectories

_WHAT: Final = "the job's folder"


class FolderPaths:
    """Implements `PathStore`."""

    def __init__(self, work: WorkDirectories) -> None:
        self._work = work

    def at_running_paths(self) -> list[str]:
        """Return the folders with sent files that are still where their jobs have run."""
        return list(filter(self._is_at_running_path, self._work.folders()))

    @refusing(_WHAT)
    def _is_at_running_path(self, name: str) -> bool:
        if self._work.finished_path(name).exists():
            return False
        return (self._work.running_path(name) / SENT).exists()

    @refusing(_WHAT)
    def retire(self, name: str) -> None:
        """Give a folder its finished name, unless it has that name or is missing."""
        if self._is_at_running_path(name):
            self._work.running_path(name).rename(self._work.finished_path(name))

    @refusing(_WHAT)
    def restore(self, name: str) -> None:
        """Give a folder its running name back, if it has been retired."""
        running, finished = self._work.running_path(name), self._work.finished_path(name)
        if not finished.exists():
            return
        with suppress(FileNotFoundError):  # a job that remembers the path may have created it
            running.rename(finished / f"stray-{time.time_ns()}")
        finished.rename(running)
        sync_path(running.parent)
