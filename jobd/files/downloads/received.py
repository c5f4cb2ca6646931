"""Remember the files that downloads have written, to tell them from the user's own files."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.folders.resuming import Version, status_of, version_of
from jobd.files.cache_files import cache_of, name_for, save
from jobd.files.sizes import some_of
from jobd.notices import mentioned_id


class Origin(NamedTuple):
    """The job from which a file comes, and the workspace in which that job has run, if any."""

    job_id: str = ""
    workspace_id: str = ""


class _Receipt(msgspec.Struct, frozen=True, array_like=True, gc=False):
    kind: int
    size_bytes: int
    modified_ns: int
    job_id: str = ""  # clients before 0.7.0 didn't record it
    workspace_id: str = ""
    replaced_jobs: tuple[str, ...] = ()  # whose downloads this path has had since the last `settle`
    may_expire: bool = False  # it is in `.jobd-replaced`, and another download has taken its path
    carried_by: str = ""  # the last job whose download had the file too

    @property
    def version(self) -> Version:
        return self.kind, self.size_bytes, self.modified_ns


class Received:
    """The downloaded files of one folder. Leaving it as a context manager stores them."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._file = cache_of("received") / name_for(folder)
        self._receipts: dict[str, _Receipt] = {}
        with suppress(OSError, ValueError):
            data = self._file.read_bytes()
            self._receipts = msgspec.msgpack.decode(data, type=dict[str, _Receipt])

    def __enter__(self) -> Received:
        return self

    def __exit__(self, *_: object) -> None:
        if newest := list(self._receipts.items())[-limits.FILE_SET_ENTRIES :]:
            save(self._file, msgspec.msgpack.encode(dict(newest)))

    def __iter__(self) -> Iterator[str]:
        """Yield the paths, oldest first. Their files may have changed since."""
        return iter(self._receipts)

    def __contains__(self, path: str) -> bool:
        return path in self._receipts

    def add(
        self,
        path: str,
        job_id: str = "",
        workspace_id: str = "",
        *,
        replaced_jobs: tuple[str, ...] = (),
        may_expire: bool = False,
    ) -> None:
        """Note a file that has just been written, or a folder that has just been created."""
        self.forget(path)
        if (status := status_of(self.folder / path)) is not None:
            self._receipts[path] = _Receipt(
                *version_of(status), job_id, workspace_id, replaced_jobs, may_expire
            )

    def pass_on(self, path: str, job: Origin, *, is_carried: bool) -> None:
        """Note that the last download to a path is a file of this job too.

        A job that has merely carried the file along doesn't become its maker.
        """
        maker = self.last_job_of(path) if is_carried else job.job_id
        self._change(path, job_id=maker, workspace_id=job.workspace_id, carried_by=job.job_id)

    def run_of(self, path: str) -> str:
        """Return the last job whose download had the file at a path, or ""."""
        receipt = self._receipts.get(path)
        return (receipt.carried_by or receipt.job_id) if receipt else ""

    def replaced_jobs(self, path: str) -> tuple[str, ...]:
        """Return the jobs whose downloads a path has lost since it was last settled."""
        return self._receipts[path].replaced_jobs if path in self._receipts else ()

    def settle(self, path: str) -> None:
        """Note that the runs whose downloads a path has lost are dealt with."""
        if self.replaced_jobs(path):
            self._change(path, replaced_jobs=())

    def _change(self, path: str, **fields: object) -> None:
        self._receipts[path] = replace(self._receipts[path], **fields)

    def forget(self, path: str) -> None:
        """Stop counting a path as a download."""
        self._receipts.pop(path, None)

    def has(self, path: str, version: Version) -> bool:
        """Return whether a file is still as a download has left it."""
        return path in self._receipts and self._receipts[path].version == version

    def job_of(self, path: str) -> str | None:
        """Return the job of an unchanged download, "" if that is unknown, or else None."""
        status = status_of(self.folder / path)
        if status is None or stat.S_ISDIR(status.st_mode):
            return None
        return self._receipts[path].job_id if self.has(path, version_of(status)) else None

    def last_job_of(self, path: str) -> str:
        """Return the job of the last download to a path, even if you have changed it, or ""."""
        return self._receipts[path].job_id if path in self._receipts else ""

    def workspace_of(self, path: str) -> str:
        """Return the workspace from which a recorded path has come, or ""."""
        return self._receipts[path].workspace_id

    def may_expire(self, path: str) -> bool:
        """Return whether a recorded path is an unedited copy of a replaced download."""
        return self._receipts[path].may_expire and self.job_of(path) is not None

    def has_folder(self, path: str) -> bool:
        """Return whether a download has created a folder, and not the user after deleting it."""
        inside = (self.folder / inner for inner in self if inner.startswith(f"{path}/"))
        return path in self._receipts and any(map(os.path.lexists, inside))


def with_jobs(jobs: Mapping[str, str]) -> str:
    """Name some downloads and their jobs, given the job of each path."""
    paths_by_job: dict[str, list[str]] = {}
    for path, job_id in jobs.items():
        job = f"job {mentioned_id(job_id)}" if job_id else "an earlier job"
        paths_by_job.setdefault(job, []).append(path)
    return some_of([f"{some_of(paths)} (from {job})" for job, paths in paths_by_job.items()])
