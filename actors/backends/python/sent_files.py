"""Notice when a function changes its copy of a sent file, because that change is discarded."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from actors.backends.reports.notice_lines import report
from actors.core.python.durable import WARNING
from actors.core.python.variables import DISCARDED
from actors.model.notice import Notice

_NAMED: Final = 3


class SentFiles:
    """The files in the working directory. Create it before the job's code runs."""

    def __init__(self) -> None:
        self._versions: dict[str, object] = {}  # by absolute path
        self._folders: list[str] = []
        if DISCARDED not in os.environ:
            return
        self._folders.append(top := os.getcwd())  # noqa: PTH109 - pathlib is slow to import
        datasets = {os.path.normpath(f"{top}/{each}") for each in json.loads(os.environ[DISCARDED])}
        for folder in (each for each in self._folders if each not in datasets):
            with suppress(OSError), os.scandir(folder) as entries:
                for entry in entries:
                    if entry.is_file(follow_symlinks=False):
                        self._versions[entry.path] = _version(entry.path)
                    elif entry.is_dir(follow_symlinks=False) and entry.name != "__pycache__":
                        self._folders.append(entry.path)

    def report_changes(self) -> str:
        """Report any changes since the last report, and return the phrase for the job's detail."""
        if not self._versions:
            return ""
        now = {path: _version(path) for path in self._suspects()}
        if not (changed := [path for path in now if now[path] != self._versions[path]]):
            return ""
        self._versions |= now
        names = sorted(repr(path.removeprefix(f"{self._folders[0]}/")) for path in changed)
        more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
        notice = Notice(
            "discarded_changes",
            f"the function changed only a temporary copy of {', '.join(names[:_NAMED])}{more}",
            "to keep changes, use `artifacts`",
        )
        report(notice)
        return f"{WARNING}{notice.message}"

    def _suspects(self) -> Iterable[str]:
        return self._versions


def _version(path: str) -> object:
    try:
        status = os.lstat(path)
    except OSError:
        return None
    return status.st_ino, status.st_size, status.st_mtime_ns
