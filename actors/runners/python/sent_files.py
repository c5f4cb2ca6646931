"""Notice when a function changes its copy of a sent file, because that change is discarded."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from actors.core.python.failures import DISCARDED_CHANGES
from actors.core.python.variables import GUARDED_FILES
from actors.model.notice import Notice

SQLITE_LOG: Final = "-wal"  # has a database's new rows for as long as a connection is open
_DATABASES: Final = (".db", ".db3", ".sqlite", ".sqlite3")
_NAMED: Final = 3


class SentFiles:
    """The files that `core/files/guarded_files.py` lists. Create it before the job's code runs."""

    def __init__(self) -> None:
        self._top = os.getcwd()  # noqa: PTH109 - pathlib is slow to import
        self._digests: dict[str, list[str]] = {}  # of the chunks, by absolute path
        with suppress(OSError), open(GUARDED_FILES, "rb") as file:  # noqa: PTH123
            os.unlink(GUARDED_FILES)  # noqa: PTH108
            self._digests = {f"{self._top}/{path}": each for path, each in json.load(file).items()}
        self._versions = {path: version_of(path) for path in self._digests}
        self.changed: list[str] = []  # these have new contents
        self.removed: list[str] = []

    def check(self) -> Notice | None:
        """Look for changes since the last check, and describe them."""
        for path in self._suspects():
            if (version := version_of(path)) != self._versions[path]:
                self._versions[path] = version
                if version is None:
                    self.removed.append(path)
                elif _log_bytes(path) or not _has_chunks(path, self._digests[path]):
                    self.changed.append(path)
        if not (paths := self.changed or self.removed):
            return None
        names = sorted(repr(path.removeprefix(f"{self._top}/")) for path in paths)
        more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
        return Notice(
            DISCARDED_CHANGES,
            f"the function changed only a temporary copy of {', '.join(names[:_NAMED])}{more}",
            "to keep changes, use `artifacts` or a database server",
        )

    def _suspects(self) -> Iterable[str]:
        return self._versions


def version_of(path: str) -> tuple[int, ...] | None:
    """Return a file's inode, its size and other signs of a write, or None if it is gone."""
    try:
        status = os.lstat(path)
    except OSError:
        return None
    return status.st_ino, status.st_size, status.st_mtime_ns, _log_bytes(path)


def _log_bytes(path: str) -> int:
    """Return the size of a database's log, which stays empty as long as connections only read."""
    if path.endswith(_DATABASES):
        with suppress(OSError):
            return os.lstat(path + SQLITE_LOG).st_size
    return 0


def _has_chunks(path: str, digests: list[str]) -> bool:
    from actors.core.files.listing import digest_of  # few calls need these modules
    from actors.limits import FILE_CHUNK_BYTES

    if not os.path.isfile(path):  # noqa: PTH113 - reading a pipe would block
        return False
    with suppress(OSError), open(path, "rb") as file:  # noqa: PTH123
        is_same = all(digest_of(file.read(FILE_CHUNK_BYTES)) == digest for digest in digests)
        return is_same and not file.read(1)
    return False
