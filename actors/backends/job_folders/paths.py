"""Move a folder away from the path at which its job has run, and back.

Each step is one rename, and `WorkDirectories.path` finds the folder under either name. So a crash
at any point loses nothing.

A program that remembers the old path creates that directory again, and writes *stray files* there.

Stray files are matched to attempts by their times, so every job that ran at that moment gets them.
"""

from __future__ import annotations

import os
import time
from collections.abc import Collection, Iterator
from contextlib import suppress
from typing import Final

from actors.backends.disks.disk import link_or_copy, refusing, sync_path
from actors.backends.job_folders.sent_files import SENT
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.backends.spool.spool import attempt_of
from actors.core.files.work_port import FILES, FINISHED, Check
from actors.folders.removing import remove_tree
from actors.folders.walking import is_folder, walk

_WHAT: Final = "the job's folder"
_BY_NODE: Final = ("ready", SENT, "checkpoint")  # a folder that a job has used has one of these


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

    @refusing(_WHAT)
    def recreated(self) -> list[str]:
        """Return the folders whose running paths exist, although the node has cleared them.

        This follows each job with sent files, so most folders take one system call or none.
        """
        entries, names = self._work.entries(), []
        for entry in sorted(entries):
            if (name := attempt_of(entry)) is None:
                continue
            running = f"{self._work.root}/{entry}"
            is_cleared = entry + FINISHED in entries or not _has_been_used(running)
            if is_cleared and os.path.lexists(f"{running}/{FILES}"):
                names.append(name)
        return names

    @refusing(_WHAT)
    def keep_strays(
        self, attempt: str, recreated: Collection[str], folder: str, place: str, check: Check
    ) -> dict[str, list[str]]:
        """Link the stray files of an attempt's time to a new `place` in its working directory.

        They also stay where they are, because a later run may read them there.
        """
        since_ns = (self._work.path(attempt) / "ready").stat().st_mtime_ns
        strays = {name: list(self._strays(name, since_ns, check)) for name in recreated}
        strays = {name: paths for name, paths in strays.items() if paths}
        directory = self._work.path(folder)
        if not strays or os.path.lexists(directory / FILES / place):
            return strays
        # The job could redirect the writes to a place inside its working directory.
        remove_tree(staged := directory / "strays.part", check)
        for name, paths in strays.items():
            old = self._work.running_path(name)
            for path in paths:
                check()
                link_or_copy(old / FILES / path, staged / old.name / path)
        staged.rename(directory / FILES / place)
        return strays

    def _strays(self, name: str, since_ns: int, check: Check) -> Iterator[str]:
        if not is_folder((top := self._work.running_path(name) / FILES).lstat()):
            return
        for found in walk(top, skipped=[]):
            check()
            # A copy may have kept the modification time of its source.
            if not is_folder(found.stat) and found.stat.st_ctime_ns >= since_ns:
                yield found.path


def _has_been_used(directory: str) -> bool:
    return any(os.path.lexists(f"{directory}/{name}") for name in _BY_NODE)
