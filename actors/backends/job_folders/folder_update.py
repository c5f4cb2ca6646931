"""Bring a job's sent files into its lasting folder, by the rules of `updater.py`.

The stamps of the arriving files are recorded before any file moves, so an update can be repeated
after a crash, even by another job. Only the paths that have ever been sent are looked at, however
many files the jobs have written.
"""

from __future__ import annotations

import os
import time
from collections.abc import Collection, Iterator, Sequence
from functools import cache, partial
from itertools import filterfalse
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.backends.job_folders.sent_files import (
    FOLDER,
    ImageFiles,
    SentFiles,
    Stamp,
    commit,
    is_same,
    move_in,
    stamp_at,
    stamp_of,
    stamps_in,
)
from actors.backends.job_folders.updater import Updater
from actors.backends.job_folders.work_files import file_clock_ns
from actors.backends.job_folders.workspace_comparison import Comparison, stamp_text
from actors.core.files.listing import FileEntry
from actors.core.files.nesting import is_inside
from actors.core.files.sending import Sending
from actors.core.files.times import SECOND_NS, in_later_second
from actors.core.files.work_port import FILES, Check
from actors.core.files.workspace_conflicts import late_conflict
from actors.core.files.workspace_update import MOUNT, Downloads, LocalChanges
from actors.core.job.files.workspace_notices import missing_notice, moved_notice
from actors.model.notice import Notice
from actors.model.workspace_files import AskedFile, There

_WAIT_S: Final = 1.2  # at most, even if the clock jumps


class FolderUpdate:
    """One update of the working directory in `folder`, which had received the files `before`."""

    def __init__(self, folder: Path, before: SentFiles, sending: Sending, check: Check) -> None:
        self._folder, self._top, self._before = folder, folder / FILES, before
        self._sending, self._visit, self._check = sending, sending.visit, check
        self._changes = sending.changes or LocalChanges()
        self._is_new = not any(self._top.iterdir())  # so no job has deleted a download there
        self._received = dict(before.files)
        self._new: dict[str, Stamp] = {}
        self._unchanged: set[str] = set()  # the job's files that the folder has received already
        of_image = before.image.files if before.image else {}
        self._updater = Updater(self._top, sending.job_id, self._received, of_image, check)
        self._missing: list[str] = []
        self._seen: Collection[str] = ()  # you have downloaded the written files at these paths
        self._settle_interrupted()
        self._given_up = {
            path for path, id_ in self._changes.given_up.items() if self._is_news(path, id_)
        }
        self._forget_inside(self._given_up | set(filter(self._is_absent, self._changes.named)))

    def needed(self, entries: Sequence[FileEntry]) -> list[FileEntry]:
        """Return the entries that `run` needs on the disk. The folder has received the others."""
        copies = self._visit.copies if self._visit else ()
        for entry in entries:
            if entry.kind == "directory" or entry.path in copies:
                continue
            received = self._received.get(entry.path)
            if received and received.version == self._sending.version_of(entry.path):
                self._unchanged.add(entry.path)
        return [entry for entry in entries if entry.path not in self._unchanged]

    def run(self, arrived: Path) -> None:
        """Move files in from a directory. Raises Conflict before any change, and OSError."""
        self._new = dict(stamps_in(arrived, self._sending.version_of, self._check))
        moving = self._without_conflicts(self._moving(arrived))
        going = self._going()
        self._outdate_replaced(arrived, moving)
        begun = self._begun(moving, going)
        commit(self._folder, begun)
        for path in sorted(self._given_up):
            self._updater.make_room(path)
        for path in going:
            self._delete(path)
        folders = (path for path in moving if self._new[path] == FOLDER)
        times = {path: (arrived / path).lstat().st_mtime_ns for path in folders}
        for path in moving:
            self._move(arrived, path)
        for path, time_ns in times.items():  # or `make` would take it for an up-to-date target
            os.utime(self._top / path, ns=(time_ns, time_ns), follow_symlinks=False)
        commit(self._folder, self._done(begun))

    # -- deciding

    def _settle_interrupted(self) -> None:
        """Note the files that an interrupted update has moved in or removed."""
        for path in self._before.arriving:
            if (there := stamp_at(self._top, path)) is None:
                self._received.pop(path, None)
            elif as_sent := self._before.find(path, there):
                self._received[path] = as_sent

    def _is_news(self, path: str, id_: str) -> bool:
        """Each run repeats an answer or a download, but only the first to start acts on it."""
        return id_ > self._before.settled.get(path, "")  # ids sort by time

    def _is_absent(self, path: str) -> bool:
        return stamp_at(self._top, path) is None

    def _forget_inside(self, tops: Collection[str]) -> None:
        for path in list(filter(partial(is_inside, tops), self._received)) if tops else ():
            del self._received[path]

    def _moving(self, arrived: Path) -> list[str]:
        """Return the entries that must move in. Raises Conflict."""

        def is_there(path: str) -> bool:
            return not self._is_absent(path) and is_same(arrived / path, self._top / path)

        copied = self._new.keys() & (self._visit.copies if self._visit else ())
        copies = {path for path in copied if self._new[path] != FOLDER}
        moving = {path for path in self._new if is_inside(self._given_up, path)}
        others = {path: self._new[path] for path in self._new.keys() - copies - moving}
        downloads = Downloads() if self._is_new else self._sending.downloads()
        moving.update(
            self._updater.moving(others, downloads, self._sending.results.covers, is_there)
        )
        return sorted(moving.union(filterfalse(is_there, copies)))

    def _without_conflicts(self, moving: Sequence[str]) -> list[str]:
        """Check the downloads that the client had to leave open. Raises Conflict."""
        changes, wanted = self._changes, set(moving)
        bases = [base for base in changes.bases if base.path in wanted]
        both_changed = self._differing(bases, "written")
        self._seen = {base.path for base in bases} - both_changed
        yielding = both_changed & changes.yielding
        outdated = self._differing(self._older_downloads(), "written", "sent")
        if conflicts := (both_changed - yielding) | outdated:
            raise late_conflict(conflicts)
        self._received |= {path: self._new[path] for path in yielding}
        return [path for path in moving if path not in yielding]

    def _older_downloads(self) -> list[AskedFile]:
        """Return the unchecked downloads, except for those that merely lag behind a later run."""
        files = []
        for download in self._changes.older:
            path = download.file.path
            if not self._is_news(path, download.id) or path in self._new:
                continue
            if download.stamp in ("", stamp_text(stamp_at(self._top, path))):
                files.append(download.file)
        return files

    def _differing(self, downloads: Sequence[AskedFile], *origins: There) -> set[str]:
        """Return the paths that keep a file of such an origin, which isn't your download."""
        downloads = [file for file in downloads if not is_inside(self._given_up, file.path)]
        if not downloads:
            return set()
        comparison = Comparison(self._folder, self._check)
        held = comparison.answers(downloads)
        comparison.remember()
        there = (path for path, answer in held.items() if answer.there in origins)
        return {path for path in there if held[path].differs is not False}

    def _going(self) -> list[str]:
        """Return the received paths that are no longer wanted, innermost first."""
        received, going = self._received, set(self._received.keys() & self._changes.gone)
        if self._visit is None:  # a resume sends all that belongs in its folder
            going.update(received)
        going.update(path for path, stamp in received.items() if stamp.version.startswith(MOUNT))
        if mounts := {path for path, it in self._new.items() if it.version.startswith(MOUNT)}:
            going.update(filter(partial(is_inside, mounts), received))
        return sorted(going.difference(self._new, self._unchanged), reverse=True)

    def _outdate_replaced(self, arrived: Path, moving: Sequence[str]) -> None:
        """Give the arriving files a later second than those they replace, and wait for it."""
        # A dataset's files are shared with other jobs.
        own = [path for path in moving if not self._sending.is_mount(path)]
        files = [path for path in own if self._new[path] != FOLDER]
        earlier = [*map(self._received.get, files), *(stamp_at(self._top, path) for path in files)]
        times = in_later_second(
            {path: self._new[path].modified_ns for path in files},
            (stamp.modified_ns for stamp in earlier if stamp),
            time.time_ns(),
        )
        for path, time_ns in times.items():
            os.utime(place := arrived / path, ns=(time_ns, time_ns), follow_symlinks=False)
            self._new[path] = stamp_of(place.lstat(), self._new[path].version)
        if times:  # or the job's first files would look older than its sources
            time.sleep(min(max(max(times.values()) - file_clock_ns(), 0) / SECOND_NS, _WAIT_S))

    # -- changing the files

    def _delete(self, path: str) -> None:
        is_gone_file = path in self._changes.gone and self._received[path] != FOLDER
        if is_gone_file and self._updater.is_written(path):
            self._updater.make_room(path)  # your deletion wins, as your edit would
        self._updater.delete(path)
        del self._received[path]

    def _move(self, arrived: Path, path: str) -> None:
        self._updater.clear_way(path, self._new[path])
        move_in(arrived, self._top, path)
        if not (self._visit and path in self._visit.copies):
            self._received[path] = self._new[path]

    # -- recording

    def _begun(self, moving: Sequence[str], going: Sequence[str]) -> SentFiles:
        copies = self._visit.copies if self._visit else ()
        arriving = {path: [self._new[path]] for path in moving if path not in copies}
        leaving = [p for p in going if p in self._changes.gone or not self._updater.is_written(p)]
        return replace(
            self._before,
            files=dict(self._received),
            arriving=arriving | {path: [] for path in going},
            sources="",
            image=_uncovered(self._before.image, leaving),
            downloads=self._sending.downloads_in_image() if self._sending.is_mounted else None,
            was_isolated=self._before.was_isolated or bool(self._visit and self._visit.is_isolated),
            folders={},
        )

    def _done(self, begun: SentFiles) -> SentFiles:
        changes, spared = self._changes, self._sending.spared
        self._missing = self._find_missing()
        settled = {each.file.path: each.id for each in changes.older} | changes.given_up
        settled = {path: id_ for path, id_ in settled.items() if self._is_news(path, id_)}
        return replace(
            begun,
            files=self._received,
            arriving={},
            sources=self._sending.sources,
            job_id=self._sending.job_id,
            path=self._visit.path if self._visit else "",
            missing=(*filter(partial(is_inside, spared), self._before.missing), *self._missing),
            notices=tuple(self._notices()),
            folders=changes.folders,
            settled=dict([*begun.settled.items(), *settled.items()][-limits.FILE_SET_ENTRIES :]),
        )

    def _find_missing(self) -> list[str]:
        """Return the files that you still send, although they were deleted in the workspace."""

        @cache
        def names_in(folder: str) -> Collection[str]:
            self._check()
            is_there = not folder or stamp_at(self._top, folder) == FOLDER
            return set(os.listdir(self._top / folder)) if is_there else ()  # noqa: PTH208 - only the names

        def is_missing(path: str) -> bool:
            folder, _, name = path.rpartition("/")
            return name not in names_in(folder)

        return sorted(filter(is_missing, self._unchanged)) if self._visit else []

    def _notices(self) -> Iterator[Notice]:
        before, visit = self._before, self._visit
        if before.job_id == self._sending.job_id:  # of its earlier attempts
            yield from before.notices
        if visit is not None and before.path not in ("", visit.path):
            yield moved_notice(before.path, visit.path)
        yield from self._updater.notices(self._seen)
        if newly_missing := set(self._missing).difference(before.missing):
            yield missing_notice(sorted(newly_missing))


def _uncovered(image: ImageFiles | None, going: Collection[str]) -> ImageFiles | None:
    """Let the next container restore its image's version of each file that is no longer sent."""
    if image is None or not (dropped := image.files.keys() & going):
        return image
    files = {path: stamp for path, stamp in image.files.items() if path not in dropped}
    return replace(image, id="", files=files)
