"""Keep the local files that a download replaces, in a folder that Git ignores.

A file expires there only if it is an unedited download whose path another download has taken.
"""

from __future__ import annotations

import os
import shutil
import tempfile
import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path, PurePosixPath
from typing import Final

from actors import limits
from actors.core.disk.usage import DiskUsage
from actors.core.files.workspace_update import REPLACED
from actors.errors import Conflict
from actors.folders.resuming import Version, status_of, version_of
from jobd.files.downloads.received import Received, with_jobs
from jobd.files.sizes import some_of
from jobd.notices import mention

_TIME: Final = "%Y-%m-%d-%H%M%S-"  # begins the name of each folder with replaced files


@contextmanager
def setting_aside(received: Received, versions: Mapping[str, Version]) -> Iterator[str]:
    """Keep these files if the block replaces them, even if it then fails. Raises Conflict.

    Yields the relative path of their place, or "" if there are none.
    """
    if not versions:
        yield ""
        return
    folder = received.folder
    downloads = {path: job for path in versions if (job := received.job_of(path)) is not None}
    place = _copy(folder, versions)
    try:
        yield place
    except BaseException:
        _undo_unreplaced(folder, place, versions)
        raise
    finally:
        kept = [path for path in versions if status_of(folder / place / path)]
        if own := [path for path in kept if path not in downloads]:
            mention(f"the job's files replace {some_of(own)}; your version is now in {place}")
        if earlier := {path: downloads[path] for path in kept if path in downloads}:
            mention(f"the previous download of {some_of(earlier)} is now in {place}")
            _rotate(received, place, earlier)


def move_aside(received: Received, rest: Collection[str], place: str) -> None:
    """Move a replaced run's unedited files to a place, or a new one. Raises Conflict.

    The run's folders go too if they are then empty, because they could pass for checkpoints.
    """
    if files := [path for path in rest if received.job_of(path)]:
        _move(received, files, place)
    for path in sorted(rest, reverse=True):
        with suppress(OSError):  # it is no folder, or has other files
            (received.folder / path).rmdir()
            received.forget(path)


def _move(received: Received, paths: Collection[str], place: str) -> None:
    folder = received.folder
    try:
        place = place or _new_place(folder)
        for path in paths:
            (folder / place / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(folder / path, folder / place / path)
            received.forget(path)
    except OSError as error:
        raise Conflict(
            f"the job's files have arrived, but an earlier run's {some_of(paths)} can't be moved "
            f"to {folder / REPLACED}: {error.strerror}",
            remedy="Move those files elsewhere.",
        ) from error
    mention(f"the rest of the earlier run, {some_of(paths)}, is now in {place}")


def _copy(folder: Path, paths: Collection[str]) -> str:
    """Link or copy files into a new place, and return that place. Raises Conflict."""
    try:
        place = _new_place(folder)
        for path in paths:
            (folder / place / path).parent.mkdir(parents=True, exist_ok=True)
            _link_or_copy(folder / path, folder / place / path)
    except OSError as error:
        raise Conflict(
            f"the job's files would replace {some_of(paths)}, and {folder / REPLACED} can't hold "
            f"a copy: {error.strerror}",
            remedy="Move your files elsewhere.",
        ) from error
    return place


def _new_place(folder: Path) -> str:
    """Create a folder for replaced files, and return its relative path. Raises OSError."""
    top = folder / REPLACED
    top.mkdir(exist_ok=True)
    if not os.path.lexists(ignore := top / ".gitignore"):
        ignore.write_text("*\n", "utf-8")
    return f"{REPLACED}/{Path(tempfile.mkdtemp(prefix=time.strftime(_TIME), dir=top)).name}"


def _link_or_copy(source: Path, copy: Path) -> None:
    if not source.is_symlink():
        with suppress(OSError):  # the file system has no hard links
            os.link(source, copy)
            return
    shutil.copy2(source, copy, follow_symlinks=False)


def _rotate(received: Received, place: str, jobs: Mapping[str, str]) -> None:
    """Record the downloads that are now in `place`, and delete those whose time is over."""
    for path, job_id in jobs.items():
        has_successor = status_of(received.folder / path) is not None
        received.add(f"{place}/{path}", job_id, may_expire=has_successor)
    cutoff = time.strftime(_TIME, time.localtime(time.time() - limits.REPLACED_KEEP_S))
    deleted = []
    for copy in _beyond_the_last(received):
        if copy < f"{REPLACED}/{cutoff}" or _is_low(received.folder):
            deleted.append(with_jobs({_original(copy): received.last_job_of(copy)}))
            _delete(received.folder, copy)
            received.forget(copy)
    if deleted:
        mention(f"deleted the older copies of {some_of(deleted)} from {REPLACED}")


def _beyond_the_last(received: Received) -> list[str]:
    """Return the copies that may expire, except for the last ones of each path."""
    copies: dict[str, list[str]] = {}
    for copy in filter(received.may_expire, received):
        copies.setdefault(_original(copy), []).append(copy)
    return sorted(
        copy
        for oldest_first in copies.values()
        for copy in oldest_first[: -limits.REPLACED_DOWNLOADS]
    )


def _original(copy: str) -> str:
    return copy.split("/", 2)[-1]


def _is_low(folder: Path) -> bool:
    usage = shutil.disk_usage(folder)
    disk = DiskUsage(usage.used, usage.used + usage.free)
    return disk.free_bytes <= disk.low_bytes


def _undo_unreplaced(folder: Path, place: str, versions: Mapping[str, Version]) -> None:
    """Delete the copies of files that have stayed, or each try would push out an older download."""
    for path, version in versions.items():
        status = status_of(folder / path)
        if status is not None and version_of(status) == version:
            _delete(folder, f"{place}/{path}")
    top = folder / REPLACED
    with suppress(OSError):
        if list(top.iterdir()) == [top / ".gitignore"]:
            shutil.rmtree(top)


def _delete(folder: Path, copy: str) -> None:
    """Delete a copy, and the folders that it leaves empty."""
    with suppress(OSError):
        (folder / copy).unlink()
        for parent in PurePosixPath(copy).parents[:-2]:
            (folder / parent).rmdir()
