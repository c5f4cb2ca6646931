"""Keep the local files that a download replaces, in a folder that Git ignores."""

from __future__ import annotations

import os
import shutil
import tempfile
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path, PurePosixPath
from typing import Final

from actors import limits
from actors.core.disk.ports import DiskUsage
from actors.core.files.workspace_update import REPLACED
from actors.errors import Conflict
from actors.folders.resuming import Version, status_of, version_of
from actors.model.notice import Notice
from jobd.files.downloads.received import Received, with_jobs
from jobd.files.sizes import some_of
from jobd.notices import mention

_TIME: Final = "%Y-%m-%d-%H%M%S-"  # begins the name of each folder with replaced files


@contextmanager
def setting_aside(
    received: Received,
    versions: Mapping[str, Version],
    warn: Callable[[Notice], None],
    sent: Collection[str] = (),
) -> Iterator[None]:
    """Keep these files if the block replaces them, even if it then fails. Raises Conflict.

    You expect a job to replace the files that you have `sent`, so those get no warning.
    """
    if not versions:
        yield
        return
    folder = received.folder
    downloads = {path: job for path in versions if (job := received.job_of(path)) is not None}
    place = _copy(folder, versions)
    try:
        yield
    except BaseException:
        _undo_unreplaced(folder, place, versions)
        raise
    finally:
        kept = [path for path in versions if status_of(folder / place / path)]
        own = [path for path in kept if path not in downloads]
        earlier = {path: downloads[path] for path in kept if path in downloads}
        if own:
            text = f"the job's files replace {some_of(own)}; your version is now in {place}"
            if all(path in sent for path in own):
                mention(text)
            else:
                warn(Notice("own_file_replaced", text, "copy it back if you need it"))
        if earlier:  # only downloads are rotated, because the user's own work has no other copy
            mention(f"the previous download of {some_of(earlier)} is now in {place}")
            _rotate(received, place, earlier)


def set_aside_deleted(received: Received, jobs: Mapping[str, str]) -> None:
    """Move away the downloads that a later job has deleted, given their jobs. Raises Conflict."""
    place = _copy(received.folder, jobs)
    for path in jobs:
        with suppress(OSError):  # the file then merely stays
            (received.folder / path).unlink()
        received.forget(path)
    mention(f"the job has deleted {some_of(jobs)}, which you now find in {place}")
    _rotate(received, place, jobs)


def _copy(folder: Path, paths: Collection[str]) -> str:
    """Link or copy files into a new folder, and return its relative path. Raises Conflict."""
    top = folder / REPLACED
    try:
        top.mkdir(exist_ok=True)
        if not os.path.lexists(ignore := top / ".gitignore"):
            ignore.write_text("*\n", "utf-8")
        kept = Path(tempfile.mkdtemp(prefix=time.strftime(_TIME), dir=top))
        for path in paths:
            (kept / path).parent.mkdir(parents=True, exist_ok=True)
            _link_or_copy(folder / path, kept / path)
    except OSError as error:
        raise Conflict(
            f"the job's files would replace {some_of(paths)}, and {top} can't hold a copy: "
            f"{error.strerror}",
            remedy="Move your files elsewhere.",
        ) from error
    return f"{REPLACED}/{kept.name}"


def _link_or_copy(source: Path, copy: Path) -> None:
    if not source.is_symlink():
        with suppress(OSError):  # the file system has no hard links
            os.link(source, copy)
            return
    shutil.copy2(source, copy, follow_symlinks=False)


def _rotate(received: Received, place: str, jobs: Mapping[str, str]) -> None:
    """Record the downloads that are now in `place`, and delete those whose time is over.

    Only a file that is on record and unchanged is deleted, so the user's own files stay.
    """
    for path, job_id in jobs.items():
        received.add(f"{place}/{path}", job_id)
    cutoff = time.strftime(_TIME, time.localtime(time.time() - limits.REPLACED_KEEP_S))
    deleted = []
    for copy, job_id in _beyond_the_last(received):
        if copy < f"{REPLACED}/{cutoff}" or _is_low(received.folder):
            _delete(received.folder, copy)
            received.forget(copy)
            deleted.append(with_jobs({_original(copy): job_id}))
    if deleted:
        mention(f"deleted the older copies of {some_of(deleted)} from {REPLACED}")


def _beyond_the_last(received: Received) -> list[tuple[str, str]]:
    """Return the unchanged copies that aren't among the last of their paths, with their jobs.

    All paths that jobs have deleted count as one, because a trainer never reuses a checkpoint's.
    """
    copies: dict[str, dict[str, list[tuple[str, str]]]] = {}  # by path, and then by place
    for copy in received:
        if copy.startswith(f"{REPLACED}/") and (job_id := received.job_of(copy)) is not None:
            place, path = copy.split("/")[1], _original(copy)
            places = copies.setdefault(path if path in received else "", {})
            places.setdefault(place, []).append((copy, job_id))
    return sorted(
        copy
        for oldest_first in copies.values()
        for together in list(oldest_first.values())[: -limits.REPLACED_DOWNLOADS]
        for copy in together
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
