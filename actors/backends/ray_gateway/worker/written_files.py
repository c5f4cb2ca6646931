"""Tell the files that a job has written in its working directory from those that it was given."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator, Sequence
from pathlib import Path

from actors.core.files.caches import Caches
from actors.core.files.pool_folder import is_replaceable


class WrittenFiles:
    """Create it just before the job starts. It blocks, and raises OSError."""

    def __init__(self, top: Path) -> None:
        self._top = top
        self._given = dict(self._stamps())

    def sizes(self, artifacts: Sequence[str]) -> dict[str, int]:
        """Return the size of each written file outside caches. An unreadable folder counts too."""
        sizes = {path: stamp[0] for path, stamp in self._stamps() if self._given.get(path) != stamp}
        caches = Caches(sizes, self._given, artifacts)
        return {path: size for path, size in sizes.items() if not caches.around(path)}

    def _stamps(self) -> Iterator[tuple[str, tuple[int, int]]]:
        is_there = self._top.is_dir() and not self._top.is_symlink()  # the job may have removed it
        prefixes = [""] if is_there else []
        while prefixes:
            prefix = prefixes.pop()
            try:
                with os.scandir(self._top / prefix) as entries:
                    found = [(prefix + e.name, e.stat(follow_symlinks=False)) for e in entries]
            except PermissionError:
                if not prefix:
                    raise
                yield prefix.removesuffix("/"), (0, 0)
                continue
            for path, status in found:
                if is_replaceable(path):
                    continue
                if stat.S_ISDIR(status.st_mode):
                    prefixes.append(f"{path}/")
                else:
                    yield path, (status.st_size, status.st_mtime_ns)
