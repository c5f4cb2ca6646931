"""The oracle for a workspace, which needs no model of JobD and hears nothing that JobD says.

Each file that a job reads is the one that you have, or one that a run wrote after you had
downloaded or edited yours, or one that you chose in an answer. A missing file is a version like any
other, so a deletion is an edit. A job may lack your file only if that isn't part of the project.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Collection, Iterable, Mapping

from tests.integration.week.shell import Files

Versions = Mapping[str, str | None]  # contents by path, or None for a missing file
Allowed = dict[str, set[str | None]]


class OwnFiles:
    def __init__(self) -> None:
        self._others: Allowed = {}  # written or chosen since yours last changed

    def you_change(self, paths: Iterable[str]) -> None:
        for path in paths:
            self._others.pop(path, None)

    def a_run_writes(self, versions: Versions) -> None:
        for path, text in versions.items():
            self._others.setdefault(path, set()).add(text)

    you_choose = a_run_writes

    def allowed(self, yours: Files, project: Collection[str]) -> Allowed:
        """Return the versions that a job may read if you submit it now."""
        return {
            path: {yours.get(path), *self._others.get(path, ())}
            | (set() if path in project else {None})
            for path in {*yours, *self._others}
        }


def surprises(allowed: Allowed, log: str) -> list[str]:
    """Return the breaches of the rule by a job that has printed the `md5sum` of each file."""
    read = {path: digest for digest, path in re.findall(r"^(\w{32})  \./(.+)$", log, re.MULTILINE)}
    return [
        f"{'reads a wrong' if path in read else 'lacks your'} {path}"
        for path in sorted({*read, *allowed})
        if read.get(path) not in map(_digest, allowed.get(path, [None]))
    ]


def _digest(text: str | None) -> str | None:
    return None if text is None else hashlib.md5(text.encode(), usedforsecurity=False).hexdigest()
