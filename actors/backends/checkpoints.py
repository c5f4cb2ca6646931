"""A node's checkpoint directories, `<data>/checkpoints/<job>/<task>`.

The node's job supervisors create them.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from actors.backends.disk import refusing
from actors.folders.removing import remove_tree
from actors.model.ids import is_id


class CheckpointDirectories:
    """Those below one directory."""

    def __init__(self, root: Path) -> None:
        self._root = root

    def all(self) -> frozenset[tuple[str, int]]:
        """Return the job and the task of each."""
        return frozenset(
            (path.parent.name, int(path.name))
            for path in self._root.glob("*/*")
            if is_id(path.parent.name) and path.name.isdecimal()
        )

    @refusing("the checkpoints")
    def delete(self, job_id: str, task: int) -> None:
        """Delete one; again is safe."""
        job = self._root / job_id
        remove_tree(job / str(task))
        with suppress(OSError):  # others of its job are there
            job.rmdir()
