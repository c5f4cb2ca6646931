"""Remember the files that downloads have written, to tell them from the user's own files."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.files.listing import FileEntry
from actors.folders.resuming import Version, status_of, version_of
from jobd.files.cache_files import cache_of, name_for, save
from jobd.files.downloads.earlier_receipts import receipts_of_0_9_0
from jobd.files.downloads.receipt import Receipt, contents_of
from jobd.files.folder_state import has_workspace, read_state, write_state
from jobd.files.sizes import some_of
from jobd.notices import mentioned_id

_NAME: Final = "received"


class Origin(NamedTuple):
    """The job from which a file comes, and the workspace in which that job has run, if any."""

    job_id: str = ""
    workspace_id: str = ""


class Received:
    """The downloaded files of one folder. Leaving it as a context manager stores them.

    They are listed in the user's cache. A workspace's folder has its own copy of that list, which
    wins, because a run would take a forgotten download for an edit.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._file = cache_of("received") / name_for(folder)
        stored = read_state(folder, _NAME, dict[str, Receipt])
        self.receipts = self._read_cache() if stored is None else stored
        if stored is None:
            self.receipts |= receipts_of_0_9_0(folder, self.receipts)

    def _read_cache(self) -> dict[str, Receipt]:
        with suppress(OSError, ValueError):
            return msgspec.msgpack.decode(self._file.read_bytes(), type=dict[str, Receipt])
        return {}

    def __enter__(self) -> Received:
        return self

    def __exit__(self, *_: object) -> None:
        if self.receipts:
            self.save()

    def save(self) -> None:
        """Store the receipts. Raises InvalidInput if a workspace's folder can't be written."""
        newest = list(self.receipts.items())[-limits.FILE_SET_ENTRIES :]
        save(self._file, data := msgspec.msgpack.encode(dict(newest)))
        if has_workspace(self.folder):
            write_state(self.folder, _NAME, data)

    def __iter__(self) -> Iterator[str]:
        """Yield the paths, oldest first. Their files may have changed since."""
        return iter(self.receipts)

    def __contains__(self, path: str) -> bool:
        return path in self.receipts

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
            self.receipts[path] = Receipt(
                *version_of(status), job_id, workspace_id, replaced_jobs, may_expire
            )

    def describe(self, entry: FileEntry) -> None:
        """Note that a recorded file is at its job's own path, and has these contents."""
        if entry.kind != "directory" and (receipt := self.receipts.get(entry.path)):
            chunks = entry.chunks if receipt.workspace_id else None
            self.change(entry.path, contents=contents_of(entry), chunks=chunks, target=entry.target)

    def pass_on(self, path: str, job: Origin, *, is_carried: bool) -> None:
        """Note that the last download to a path is a file of this job too.

        A job that has merely carried the file along doesn't become its maker.
        """
        maker = self.last_job_of(path) if is_carried else job.job_id
        self.change(path, job_id=maker, workspace_id=job.workspace_id, carried_by=job.job_id)

    def run_of(self, path: str) -> str:
        """Return the last job whose download had the file at a path, or ""."""
        receipt = self.receipts.get(path)
        return (receipt.carried_by or receipt.job_id) if receipt else ""

    def replaced_jobs(self, path: str) -> tuple[str, ...]:
        """Return the jobs whose downloads a path has lost since it was last settled."""
        return self.receipts[path].replaced_jobs if path in self.receipts else ()

    def settle(self, path: str) -> None:
        """Note that the runs whose downloads a path has lost are dealt with."""
        if self.replaced_jobs(path):
            self.change(path, replaced_jobs=())

    def change(self, path: str, **fields: object) -> None:
        """Change the receipt of a recorded path."""
        self.receipts[path] = replace(self.receipts[path], **fields)

    def forget(self, path: str) -> None:
        """Stop counting a path as a download."""
        self.receipts.pop(path, None)

    def version_of(self, path: str) -> Version | None:
        """Return the present version of a file, if it is there."""
        # Each run asks about every download, and building a Path would triple that time.
        status = status_of(f"{self.folder}/{path}")
        return None if status is None else version_of(status)

    def has(self, path: str, version: Version) -> bool:
        """Return whether a file is still as a download has left it."""
        return path in self.receipts and self.receipts[path].version == version

    def job_of(self, path: str) -> str | None:
        """Return the job of an unchanged download, "" if that is unknown, or else None."""
        status = status_of(self.folder / path)
        if status is None or stat.S_ISDIR(status.st_mode):
            return None
        return self.receipts[path].job_id if self.has(path, version_of(status)) else None

    def last_job_of(self, path: str) -> str:
        """Return the job of the last download to a path, even if you have changed it, or ""."""
        return self.receipts[path].job_id if path in self.receipts else ""

    def workspace_of(self, path: str) -> str:
        """Return the workspace from which a recorded path has come, or ""."""
        return self.receipts[path].workspace_id

    def may_expire(self, path: str) -> bool:
        """Return whether a recorded path is an unedited copy of a replaced download."""
        return self.receipts[path].may_expire and self.job_of(path) is not None

    def has_folder(self, path: str) -> bool:
        """Return whether a download has created a folder, and not the user after deleting it."""
        inside = (self.folder / inner for inner in self if inner.startswith(f"{path}/"))
        return path in self.receipts and any(map(os.path.lexists, inside))


def with_jobs(jobs: Mapping[str, str]) -> str:
    """Name some downloads and their jobs, given the job of each path."""
    paths_by_job: dict[str, list[str]] = {}
    for path, job_id in jobs.items():
        job = f"job {mentioned_id(job_id)}" if job_id else "an earlier job"
        paths_by_job.setdefault(job, []).append(path)
    return some_of([f"{some_of(paths)} (from {job})" for job, paths in paths_by_job.items()])
