"""Bring the files of an image's directory into a job folder, and update them for a new image.

Sent files and the files that the job has written stay as they are. An update lists its paths before
it touches them, so no partial file looks written after a crash, and the update can be repeated.
"""

from __future__ import annotations

import heapq
import time
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.backends.disks.disk import check_room
from actors.backends.engines.engine_files import unlock
from actors.backends.job_files.sent_files import (
    FOLDER,
    ImageFiles,
    SentFiles,
    Stamp,
    commit,
    read_sent,
    remove_entry,
    stamp_at,
)
from actors.backends.job_supervisor.containers.engine import ImageFolder
from actors.core.files.nesting import folders_of
from actors.core.files.work_port import Check
from actors.core.text.named_paths import named_paths
from actors.model.notice import Notice

_SECOND_NS: Final = 10**9
_NO_SIZE: Final = -2


class Kept(NamedTuple):
    """The files that have stayed as they were, although a new image has another version."""

    sent: list[str]
    written: list[str]
    outdated: list[str]  # the written files that an earlier image had too, except for downloads


def update_from_image(
    top: Path, source: ImageFolder, image_id: str, directory: str, check: Check
) -> Kept:
    """Update a working directory, and return the files that it has kept."""
    sent = read_sent(top.parent)
    earlier = sent.image or ImageFiles("", directory)
    new = source.stamps(check)
    changed = _changed_paths(earlier, new)
    touched_folders = {*changed, *folders_of(changed)}
    unlock(top, lambda: source, check, touched_folders.__contains__)

    replaceable = [path for path in changed if _is_replaceable(top, path, sent, earlier, new)]
    check_room(top, sum(max(new[path].size_bytes, 0) for path in replaceable if path in new))
    check()
    unfinished = replace(earlier, id="", arriving=frozenset(replaceable))
    commit(top.parent, replace(sent, image=unfinished))

    _remove_outdated(top, replaceable, new, check)
    copied = {path: new[path] for path in _with_room(top, replaceable, new)}
    if earlier.files:
        copied = {path: _renewed(stamp, earlier.files.get(path)) for path, stamp in copied.items()}
    source.copy(copied, check)

    kept = [path for path in changed if path in new and path not in copied]
    unchanged = {path: earlier.files[path] for path in new.keys() - changed}
    files = unchanged | copied | {path: _version_only(new[path]) for path in kept}
    check()
    updated = ImageFiles(image_id, directory, _outermost(files), downloads=earlier.downloads)
    commit(top.parent, replace(sent, image=updated))
    kept = [path for path in kept if earlier.files and new[path] != FOLDER]
    written = [path for path in kept if path not in sent.files]
    outdated = [path for path in written if path in earlier.files and path not in earlier.downloads]
    return Kept([path for path in kept if path in sent.files], written, outdated)


def _changed_paths(earlier: ImageFiles, new: Mapping[str, Stamp]) -> list[str]:
    """Return the paths at which two images differ, each folder before its contents."""
    paths = {*earlier.arriving, *(earlier.files.keys() ^ new.keys())}
    for path in earlier.files.keys() & new.keys():
        if earlier.files[path].version != new[path].version:
            paths.add(path)
    return sorted(paths)


def _is_replaceable(
    top: Path, path: str, sent: SentFiles, earlier: ImageFiles, new: Mapping[str, Stamp]
) -> bool:
    if path in sent.files:
        return False
    if path in earlier.arriving:
        return True
    there = stamp_at(top, path)
    # A build omits a download that is there, and may have one that a job has deleted since.
    if path in earlier.downloads and (there is None or path not in new):
        return False
    return there is None or sent.find(path, there) is not None


def _remove_outdated(top: Path, paths: list[str], new: Mapping[str, Stamp], check: Check) -> None:
    for path in reversed(paths):
        check()
        there = stamp_at(top, path)
        stays_a_folder = there == FOLDER and new.get(path) == FOLDER
        if there is not None and not stays_a_folder:
            remove_entry(top / path, is_a_folder=there == FOLDER)


def _with_room(top: Path, paths: Iterable[str], new: Mapping[str, Stamp]) -> set[str]:
    """Return the new entries that nothing is in the way of, and the missing folders above them."""
    free = set()
    for path in paths:
        if path not in new or stamp_at(top, path) is not None:
            continue
        above = {folder: stamp_at(top, folder) for folder in folders_of([path]) & new.keys()}
        if set(above.values()) <= {None, FOLDER}:
            free.add(path)
            free.update(folder for folder, there in above.items() if there is None)
    return free


def _renewed(stamp: Stamp, earlier: Stamp | None) -> Stamp:
    """Give a file the present time, because `make` and Python's bytecode notice changes by it."""
    if stamp == FOLDER:
        return stamp
    if earlier is not None and earlier.version == stamp.version:  # it is only restored
        return stamp._replace(modified_ns=earlier.modified_ns)
    now_ns = int(time.time()) * _SECOND_NS
    if earlier is not None and earlier.modified_ns == now_ns:
        now_ns += _SECOND_NS
    return stamp._replace(modified_ns=now_ns)


def _version_only(stamp: Stamp) -> Stamp:
    """Return the stamp of a file that wasn't copied. No file on the disk has it."""
    return stamp if stamp == FOLDER else stamp._replace(size_bytes=_NO_SIZE)


def _outermost(files: Mapping[str, Stamp]) -> dict[str, Stamp]:
    """Bound the list, which the node reads too. Deeper files then count as written by the job."""
    paths = heapq.nsmallest(limits.FILE_SET_ENTRIES, files, key=lambda path: path.count("/"))
    return {path: files[path] for path in paths}


def kept_notices(kept: Kept) -> Iterator[Notice]:
    """Yield the warnings of a resumed job."""
    if paths := kept.sent:
        yield Notice(
            "image_files_not_updated",
            f"the image has a new version of {named_paths(paths)}, but the files that you sent "
            "win over the image's",
            "--send replaces them",
        )
    if paths := kept.written:
        yield Notice(
            "image_files_not_updated",
            f"the resume kept the job's own {named_paths(paths)}, because an image's files never "
            "replace files that the job wrote",
            "to get the image's versions, start a new job",
        )
