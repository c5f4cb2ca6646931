"""Bring the files of an image's directory into a job folder, by the rules of `updater.py`.

Sent files hide those of the image. An update lists its paths before it copies them, so no partial
file looks written after a crash, and the update can be repeated.
"""

from __future__ import annotations

import heapq
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.backends.disks.disk import check_room
from actors.backends.engines.engine_files import unlock
from actors.backends.job_folders.sent_files import (
    FOLDER,
    ImageFiles,
    Stamp,
    commit,
    read_sent,
    stamp_at,
)
from actors.backends.job_folders.updater import Updater
from actors.core.files.nesting import folders_of, is_inside
from actors.core.files.work_port import Check, is_bytecode_or_metadata
from actors.core.files.workspace_update import Downloads
from actors.model.notice import Notice
from actors.runners.job_supervisor.containers.engine import ImageFolder

_SECOND_NS: Final = 10**9


class ImageUpdate:
    """One update of the working directory `top` from a `directory` of an image."""

    def __init__(self, top: Path, source: ImageFolder, directory: str, check: Check) -> None:
        self._top, self._source, self._directory, self._check = top, source, directory, check
        self._sent = read_sent(top.parent)
        self._earlier = self._sent.image or ImageFiles("", directory)
        self._received = dict(self._earlier.files)
        self._updater = Updater(top, self._sent.job_id, self._received, {}, check)
        self._new = source.stamps(check)

    def run(self, image_id: str, is_result: Callable[[str], bool]) -> list[Notice]:
        """Update the files. Raises Conflict before any change, and OSError."""
        changed = self._changed_paths()
        touched = {*changed, *folders_of(changed)}
        unlock(self._top, lambda: self._source, self._check, touched.__contains__)
        self._settle_interrupted()
        changed = self._without_hidden(changed)
        new = {path: self._new[path] for path in changed if path in self._new}
        moving = self._updater.moving(new, self._sent.downloads, is_result, self._is_same)
        going = self._going(path for path in changed if path not in new)
        check_room(self._top, sum(max(new[path].size_bytes, 0) for path in moving))

        for path in filter(self._updater.is_written, moving):  # or it would look partial later
            self._updater.make_room(path)
        self._record(replace(self._earlier, id="", arriving=frozenset((*moving, *going))))
        for path in reversed(going):
            self._updater.delete(path)
            self._received.pop(path, None)
        self._copy(moving)
        self._record(ImageFiles(image_id, self._directory, _outermost(self._received)))
        return list(self._updater.notices())

    def _changed_paths(self) -> list[str]:
        """Return the paths at which two images differ, each folder before its contents."""
        earlier, new = self._earlier.files, self._new
        paths = {*self._earlier.arriving, *(earlier.keys() ^ new.keys())}
        paths.update(p for p in earlier.keys() & new.keys() if earlier[p].version != new[p].version)
        return sorted(paths)

    def _settle_interrupted(self) -> None:
        """Count the files of an interrupted update as received, in a version that no image has."""
        for path in self._earlier.arriving:
            if there := stamp_at(self._top, path):
                self._received[path] = there
            else:
                self._received.pop(path, None)

    def _without_hidden(self, paths: Iterable[str]) -> list[str]:
        """Note the image's version of the paths that it can't change, and return the others."""
        sent, shown = self._sent.files, []
        sent_files = {path for path, stamp in sent.items() if stamp != FOLDER}
        for path in paths:
            if not (path in sent or is_inside(sent_files, path) or self._is_left_alone(path)):
                shown.append(path)
            elif path in self._new:
                self._received[path] = self._new[path].unplaced()
            else:
                self._received.pop(path, None)
        return shown

    def _is_left_alone(self, path: str) -> bool:
        """A job's bytecode is nobody's edit, and a full list says nothing about deeper files."""
        is_unlisted = path not in self._earlier.files
        is_too_deep = is_unlisted and len(self._earlier.files) >= limits.FILE_SET_ENTRIES
        return (is_too_deep or is_bytecode_or_metadata(path)) and self._updater.is_written(path)

    def _is_same(self, path: str) -> bool:
        return self._source.is_same(path, self._top / path, self._check)

    def _going(self, dropped: Iterable[str]) -> list[str]:
        """Return the paths to delete among those that the new image lacks.

        A written file stays, and so does its stamp, in case the earlier image returns.
        """
        downloads, going = self._sent.downloads or Downloads(), []
        for path in dropped:
            if path in downloads.own:  # a build omits it because it is here
                self._received.pop(path, None)
            elif not self._updater.is_written(path):
                going.append(path)
        return going

    def _copy(self, paths: Collection[str]) -> None:
        for path in paths:
            self._updater.clear_way(path, self._new[path])
        wanted = {*paths, *(folders_of(paths) & self._new.keys())}
        copied = {path: self._new[path] for path in wanted if stamp_at(self._top, path) is None}
        if earlier := self._earlier.files:
            copied = {path: _renewed(stamp, earlier.get(path)) for path, stamp in copied.items()}
        self._source.copy(copied, self._check)
        self._received |= copied

    def _record(self, image: ImageFiles) -> None:
        self._check()
        commit(self._top.parent, replace(self._sent, image=image))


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


def _outermost(files: Mapping[str, Stamp]) -> dict[str, Stamp]:
    """Bound the list, which the node reads too. Deeper files then count as written by the job."""
    paths = heapq.nsmallest(limits.FILE_SET_ENTRIES, files, key=lambda path: path.count("/"))
    return {path: files[path] for path in paths}
