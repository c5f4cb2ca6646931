"""Give the files that a node has written for a job the modes of the job's `umask`."""

from __future__ import annotations

import stat
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

from actors.core.files.listing import FileEntry
from actors.core.python.variables import ARGUMENT_FILES
from actors.folders.walking import walk

_PRIVATE: Final = 0o077  # the node's own umask


def apply_umask(
    top: Path, entries: Iterable[FileEntry], umask: int, check: Callable[[], None]
) -> None:
    """Change the modes below a folder that no job has used yet. Raises JobdError or OSError.

    The folder itself stays private, and so do the private files among its `entries`. The owner
    keeps all rights, which the node needs for updates.
    """
    removed = umask & _PRIVATE
    if removed == _PRIVATE:
        return
    # A call's arguments are later moved out of the private folder.
    private = {ARGUMENT_FILES, *(entry.path for entry in entries if entry.is_private)}
    for found in walk(top, keep=lambda path, _: path not in private):
        check()
        if not stat.S_ISLNK(found.stat.st_mode):
            widest = 0o777 if found.stat.st_mode & stat.S_IXUSR else 0o666
            Path(found.source).chmod(widest & ~removed)
