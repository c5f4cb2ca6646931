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

    def sizes(self, artifacts: Sequence[str]) -> tuple[dict[str, int], dict[str, int]]:
        """Return the sizes of the written files and unreadable folders, and those of the caches."""
        sizes = {path: stamp[0] for path, stamp in self._stamps() if self._given.get(path) != stamp}
        return Caches(sizes, self._given, artifacts).split(sizes)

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
