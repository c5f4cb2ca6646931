"""Store outputs that are invalid or too large for a record: one file per task."""

from __future__ import annotations

import hashlib
import os
import shutil
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from actors import limits
from actors.backends.disks.disk import refusing, sync_path
from actors.backends.disks.file_copy import link
from actors.core.files.listing import is_digest
from actors.errors import InvalidInput, NotFound
from actors.model.ids import is_id


def sha256_of(path: Path) -> str:
    """Return the digest of a file. Raises OSError."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


class OutputFiles:
    """The output files of one node, at `<data>/artifacts/<job>/<task>`.

    Jobs share none, not even of the same content: what one job leaves goes with it alone. The
    copy of a worker's output is at `<job>/<task>.<digest>`.
    """

    def __init__(self, root: Path) -> None:
        self._root = root

    @refusing("the output files")
    def take(self, job_id: str, task: int, output: Path | bytes, now_ms: int) -> str:
        """Move an output in and return its sha256; a crash may come between this and its record."""
        dest = self._path(job_id, task)
        dest.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        if isinstance(output, bytes):
            dest.write_bytes(output)
        else:
            with suppress(FileNotFoundError):  # moved by an earlier call
                output.replace(dest)
        try:
            digest = sha256_of(dest)
        except FileNotFoundError:
            raise NotFound(f"the output {output!s} no longer exists") from None
        os.utime(dest.parent, (now_ms / 1000, now_ms / 1000))  # the machine's clock may be wrong
        # The finish transaction that names it is durable right after: so must be the file.
        for place in (dest, dest.parent, self._root):
            sync_path(place)
        return digest

    def take_copy(self, job_id: str, task: int, digest: str, file: Path, ended_ms: int) -> None:
        """Move in the copy of an output that a worker made at `ended_ms`. Raises OSError."""
        dest = self.copy_path(job_id, task, digest)
        newest_s = max(ended_ms / 1000, dest.parent.stat().st_mtime if dest.parent.exists() else 0)
        dest.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        sync_path(file)
        file.replace(dest)
        os.utime(dest.parent, (newest_s, newest_s))
        for place in (dest.parent, self._root):
            sync_path(place)

    def copy_path(self, job_id: str, task: int, digest: str) -> Path:
        """Return where the copy of an output belongs. Raises InvalidInput."""
        if not is_digest(digest):
            raise InvalidInput(f"{digest[:100]!r} is not a valid digest")
        return self._path(job_id, task).with_suffix(f".{digest}")

    def read(self, job_id: str, task: int) -> bytes:
        """Return a task's output."""
        return self._path(job_id, task).read_bytes()

    def path(self, job_id: str, task: int) -> Path | None:
        """Return the file of a task's output, or None. Raises InvalidInput if that is not a job."""
        file = self._path(job_id, task)
        return file if file.is_file() else None

    def jobs(self) -> set[str]:
        """Return the jobs that have outputs."""
        return {path.name for path in self._root.glob("*") if is_id(path.name)}

    @refusing("the output files")
    def tasks(self) -> list[tuple[str, int]]:
        """Return the job and the task of each output or copy."""
        files = (file for job_id in self.jobs() for file in (self._root / job_id).glob("*"))
        return sorted({(file.parent.name, int(file.stem)) for file in files if file.stem.isdigit()})

    @refusing("the output files")
    def find(self, job_id: str, task: int, digest: str) -> Path | None:
        """Return the file of a task's output or copy that has this digest, or None."""
        files = self._path(job_id, task), self.copy_path(job_id, task, digest)
        return next((file for file in files if file.is_file() and sha256_of(file) == digest), None)

    @refusing("the output files")
    def discard(self, tasks: Iterable[tuple[str, int]]) -> None:
        """Delete the outputs and copies of some tasks."""
        for job_id, task in tasks:
            original = self._path(job_id, task)
            for file in (original, *original.parent.glob(f"{original.name}.*")):
                file.unlink(missing_ok=True)
            with suppress(OSError):  # other tasks still have files
                original.parent.rmdir()

    @refusing("the output files")
    def delete(self, job_id: str) -> None:
        """Forget the outputs of a job."""
        with suppress(FileNotFoundError):
            shutil.rmtree(self._path(job_id, 0).parent)

    @refusing("the output files")
    def prune(
        self,
        now_ms: int,
        keep_s: int,
        keep_bytes: int,
        is_kept: Callable[[str], bool] = lambda _: False,
    ) -> int:
        """Drop the oldest jobs' outputs past these limits; return of how many jobs."""
        found = sorted((each for each in self._sizes() if not is_kept(each[1])), reverse=True)
        total = gone = 0
        for ended_ms, job_id, size in found:
            total += size
            age_s = (now_ms - ended_ms) / 1000
            if age_s > keep_s or (total > keep_bytes and age_s > limits.TERMINAL_KEEP_S):
                self.delete(job_id)
                gone += 1
        return gone

    def _sizes(self) -> Iterator[tuple[int, str, int]]:
        """Yield when each job had its last output, its id, and what its outputs take."""
        for job_id in self.jobs():
            folder = self._root / job_id
            with suppress(FileNotFoundError):  # deleted meanwhile
                size = sum(file.stat().st_size for file in folder.iterdir())
                yield folder.stat().st_mtime_ns // 1_000_000, job_id, size

    @refusing("can't copy the output files")
    def checkpoint(self, dest: Path) -> None:
        """Link every output into a directory: one that was taken is never written again."""
        for job_id in sorted(self.jobs()):
            with suppress(FileNotFoundError):  # deleted meanwhile
                for file in sorted((self._root / job_id).iterdir()):
                    link(file, dest / job_id / file.name)

    def _path(self, job_id: str, task: int) -> Path:
        if not is_id(job_id):
            raise InvalidInput(f"{job_id!r} is not a valid job id")
        return self._root / job_id / f"{task:05d}"
