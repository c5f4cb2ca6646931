"""The oracle for a workspace, which needs no model of JobD.

Each file that a job reads is the one that you have, or one that a run wrote after you had
downloaded or edited yours, or jobctl has named it before the start.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import PurePosixPath

from tests.integration.week.shell import Files

_NAMING = re.compile(r"warning: (.*?); (?:to|if) .*\[workspace_(?:lacks|keeps)_files\]")
_KEEPING = re.compile(r"the workspace keeps its own version of (.*?), which")


class OwnFiles:
    def __init__(self) -> None:
        self._outdated: set[str] = set()  # a run has written them since yours last changed
        self._named: set[str] = set()  # since then

    def you_change(self, paths: Iterable[str]) -> None:
        for path in paths:
            self._outdated.discard(path)
            self._named -= _with_folders(path)

    def a_run_writes(self, paths: Iterable[str]) -> None:
        self._outdated.update(paths)

    def you_hear(self, text: str) -> None:
        for notice in (*_NAMING.findall(text), *_KEEPING.findall(text)):
            self._named.update(re.split(r",? ", notice))

    def surprises(self, yours: Files, read: Files) -> list[str]:
        """Return the files of a starting job that break the rule."""
        others = (path for path, text in read.items() if yours.get(path) != text)
        unexplained = (path for path in others if path not in self._outdated)
        return [path for path in unexplained if self._named.isdisjoint(_with_folders(path))]


def _with_folders(path: str) -> set[str]:
    return {path, *map(str, PurePosixPath(path).parents[:-1])}
