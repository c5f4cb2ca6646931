"""The folder for the large values of one call. Most calls never create it."""

from __future__ import annotations

import atexit
import os
from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path


class ValueFiles:
    """A given folder, or else a temporary folder that is deleted with this object.

    `fetch` fills the folder before the first file is read.
    """

    def __init__(self, folder: str = "", fetch: Callable[[Path], None] | None = None) -> None:
        self._folder = folder
        self._fetch = fetch
        self.size_bytes = 0  # of the files that were written or read
        self.names: set[str] = set()  # likewise
        self.lent: set[Path] = set()  # the paths that have become instances of `jobd.File`

    def folder(self) -> Path:
        """Return the folder. Raises OSError."""
        import shutil
        import tempfile
        import weakref
        from pathlib import Path

        if not self._folder:
            spool = os.environ.get("JOBD_OUTPUT", "").rpartition("/")[0]  # deleted after any exit
            parent = spool if os.access(spool, os.W_OK) else None
            self._folder = tempfile.mkdtemp(prefix="jobd-values-", dir=parent)
            weakref.finalize(self, _remove, shutil.rmtree, self._folder, os.getpid())
        return Path(self._folder)

    def fetched(self, name: str) -> Path:
        """Return the path of a file that was sent. Raises OSError, and the errors of `fetch`."""
        if self._fetch is not None:
            self._fetch(self.folder())
            self._fetch = None
        return self.folder() / name

    def keep(self) -> None:
        """Keep the folder until this process exits."""
        if self._folder:
            atexit.register(lambda: self)

    def keep_lent(self) -> None:
        """Keep only the instances of `jobd.File`, until this process exits."""
        if self.lent:
            for path in {self.folder() / name for name in self.names} - self.lent:
                path.unlink()
            self.keep()

    def include(self, other: ValueFiles) -> None:
        """Add the files of another temporary folder, without copying them."""
        for name in other.names - self.names:
            (path := self.folder() / name).parent.mkdir(exist_ok=True)
            path.hardlink_to(other.folder() / name)
        self.names |= other.names


def _remove(remove_tree: Callable[..., None], folder: str, pid: int) -> None:
    if os.getpid() == pid:  # the parent of a forked process still needs the folder
        remove_tree(folder, ignore_errors=True)
