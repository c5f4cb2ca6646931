"""Bring a run's files into its workspace, by the rules of `core/files/workspace_update.py`.

As in `sent_files.py`, the stamps of the arriving files are recorded before any file moves, so an
update can be repeated after a crash, even by another run. No step follows a link, and only the
paths that have ever been sent are looked at, however many files the jobs have written.
"""

from __future__ import annotations

import os
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path, PurePosixPath
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.backends.directories.workspace_comparison import Comparison
from actors.backends.job_files.sent_files import (
    FOLDER,
    SentFiles,
    Stamp,
    commit,
    is_same,
    move_in,
    read_sent,
    remove_entry,
    stamp_at,
    stamp_of,
    stamps_in,
)
from actors.backends.job_supervisor.work_files import file_clock_ns
from actors.core.files.sending import Sending
from actors.core.files.times import SECOND_NS, in_later_second
from actors.core.files.unreceived import Unreceived, by_job, lost_sending, unreceived_notice
from actors.core.files.work_port import FILES, Check
from actors.core.files.workspace_update import MOUNT, REPLACED, Visit, is_deleted, replaces
from actors.core.job.files.workspace_notices import missing_notice, moved_notice, replaced_notice
from actors.model.notice import Notice

_WAIT_S: Final = 1.2  # at most, even if the clock jumps


class WorkspaceUpdate:
    """One update of the working directory in `folder`, with the files in `arrived`."""

    def __init__(
        self, folder: Path, arrived: Path, sending: Sending, visit: Visit, check: Check
    ) -> None:
        self._folder, self._top, self._arrived = folder, folder / FILES, arrived
        self._sending, self._visit, self._check = sending, visit, check
        self._before = read_sent(folder)
        self._new = dict(stamps_in(arrived, sending.version_of, check))
        self._received = dict(self._before.files)
        self._aside: Path | None = None
        self._replaced: list[str] = []
        self._missing: list[str] = []

    def run(self) -> None:
        """Make the update. Raises OSError."""
        self._settle_interrupted()
        moving = [path for path in sorted(self._new) if self._must_move(path)]
        self._outdate_replaced(moving)
        arriving = {path: [self._new[path]] for path in moving if path not in self._visit.copies}
        going = sorted(
            filter(self._must_go, self._received.keys() - self._new.keys()), reverse=True
        )
        arriving |= {path: [] for path in going}
        was_isolated = self._before.was_isolated or self._visit.is_isolated
        sends = self._visit.changes.sends
        earlier = self._before.sendings.items()
        begun = SentFiles(
            dict(self._received),
            arriving,
            image=self._before.image,
            first_user=self._before.first_user,
            path=self._before.path,
            was_isolated=was_isolated,
            sendings={p: it for p, it in earlier if p not in sends and not self._is_covered(p)},
            deleted=self._before.deleted,
        )
        commit(self._folder, begun)
        for path in going:
            self._delete(path)
        for path in moving:
            self._move(path)
        for path in moving:
            if self._new[path] == FOLDER:  # or `make` would take it for an up-to-date target
                time_ns = (self._arrived / path).lstat().st_mtime_ns
                os.utime(self._top / path, ns=(time_ns, time_ns), follow_symlinks=False)
        done = replace(
            begun,
            files=self._received,
            arriving={},
            sources=self._sending.sources,
            job_id=self._sending.job_id,
            path=self._visit.path,
            missing=tuple(self._missing),
            notices=tuple(self._notices()),
            sendings=dict([*begun.sendings.items(), *sends.items()][-limits.FILE_SET_ENTRIES :]),
        )
        commit(self._folder, done)

    def _settle_interrupted(self) -> None:
        """Note the files that an interrupted update has moved in or removed."""
        for path in self._before.arriving:
            if (there := stamp_at(self._top, path)) is None:
                self._received.pop(path, None)
            elif as_sent := self._before.find(path, there):
                self._received[path] = as_sent

    def _is_as_received(self, path: str, there: Stamp) -> bool:
        return path in self._received and self._received[path][:2] == there[:2]

    def _must_move(self, path: str) -> bool:
        """Decide about a sent entry. An entry that stays behind counts as received at once."""
        self._check()
        new, there, received = self._new[path], stamp_at(self._top, path), self._received.get(path)
        if new == FOLDER:
            if there == FOLDER:
                self._received[path] = FOLDER
            return there != FOLDER and received != FOLDER
        if path in self._visit.copies:
            return there is None or not is_same(self._arrived / path, self._top / path)
        version = received.version if received else None
        if there is None:
            is_new = replaces("missing", version, new.version, is_download=False)
            self._missing += [] if is_new else [path]
            return is_new
        if self._is_as_received(path, there):
            return replaces("sent", version, new.version, is_download=False)
        is_download = path in self._visit.changes.downloads
        is_edit = replaces("written", version, new.version, is_download=is_download)
        if is_edit and not is_same(self._arrived / path, self._top / path):
            return True
        self._received[path] = new
        return False

    def _outdate_replaced(self, moving: Sequence[str]) -> None:
        """Give the arriving files a later second than those they replace, and wait for it."""
        # A dataset's files are shared with other jobs.
        own = [path for path in moving if not self._new[path].version.startswith(MOUNT)]
        files = [path for path in own if self._new[path] != FOLDER]
        earlier = [*map(self._received.get, files), *(stamp_at(self._top, path) for path in files)]
        times = in_later_second(
            {path: self._new[path].modified_ns for path in files},
            (stamp.modified_ns for stamp in earlier if stamp),
            time.time_ns(),
        )
        for path, time_ns in times.items():
            os.utime(place := self._arrived / path, ns=(time_ns, time_ns), follow_symlinks=False)
            self._new[path] = stamp_of(place.lstat(), self._new[path].version)
        if times:  # or the job's first files would look older than its sources
            time.sleep(min(max(max(times.values()) - file_clock_ns(), 0) / SECOND_NS, _WAIT_S))

    def _must_go(self, path: str) -> bool:
        version = self._received[path].version
        return is_deleted(path, version, self._visit.changes) or self._is_covered(path)

    def _is_covered(self, path: str) -> bool:
        """Return whether the link of a dataset or a volume takes a path, or a folder above it."""
        places = map(self._new.get, map(str, (path, *PurePosixPath(path).parents)))
        return any(new and new.version.startswith(MOUNT) for new in places)

    def _delete(self, path: str) -> None:
        self._check()
        there = stamp_at(self._top, path)
        if there is not None and self._is_as_received(path, there):
            remove_entry(self._top / path, is_a_folder=there == FOLDER)
        del self._received[path]

    def _move(self, path: str) -> None:
        self._check()
        for above in map(str, reversed(PurePosixPath(path).parents[:-1])):
            if stamp_at(self._top, above) != FOLDER:
                self._make_room(above)
        if stamp_at(self._top, path) != FOLDER or self._new[path] != FOLDER:
            self._make_room(path)
        move_in(self._arrived, self._top, path)
        if path not in self._visit.copies:
            self._received[path] = self._new[path]

    def _make_room(self, path: str) -> None:
        """Delete a file that was merely sent, and set aside anything else."""
        if (there := stamp_at(self._top, path)) is None:
            return
        if there != FOLDER and self._is_as_received(path, there):
            (self._top / path).unlink()
        elif there == FOLDER and not any((self._top / path).iterdir()):
            (self._top / path).rmdir()
        else:
            target = self._aside_folder() / path
            target.parent.mkdir(parents=True, exist_ok=True)
            (self._top / path).rename(target)
            self._replaced.append(path)

    def _aside_folder(self) -> Path:
        if self._aside is None:
            top = self._top / REPLACED
            if stamp_at(self._top, REPLACED) not in (None, FOLDER):  # a link could lead anywhere
                top.rename(top.with_name(f"{REPLACED}-{os.urandom(4).hex()}"))
            top.mkdir(exist_ok=True)
            self._aside = Path(tempfile.mkdtemp(prefix=f"{self._sending.job_id}-", dir=top))
        return self._aside

    def _notices(self) -> Iterator[Notice]:
        before, job_id = self._before, self._sending.job_id
        if before.job_id == job_id:  # of its earlier attempts
            yield from before.notices
        yield from self._visit.notices
        if before.path not in ("", self._visit.path):
            yield moved_notice(before.path, self._visit.path)
        if self._aside is not None:
            yield replaced_notice(self._replaced, f"{REPLACED}/{self._aside.name}")
        newly_missing = set(self._missing).difference(before.missing)
        # You count on a path that you name, so its complete absence is worth repeating.
        named = self._visit.changes.sends.keys() & self._new.keys()
        absent = (path for path in named if not stamp_at(self._top, path))
        lost = tuple(f"{path}/" for path in absent)
        newly_missing.update(path for path in self._missing if f"{path}/".startswith(lost))
        if newly_missing:
            yield missing_notice(sorted(newly_missing))
        if before.job_id != job_id and (unreceived := list(self._unreceived())):
            yield unreceived_notice(unreceived)

    def _unreceived(self) -> Iterator[Unreceived]:
        """Check what the client had to leave open."""
        changes = self._visit.changes
        for path, digest in changes.relies_on.items():
            if self._before.sendings.get(path) != digest:
                yield lost_sending(path)
        if changes.unchecked:
            comparison = Comparison(self._folder, self._check)
            held = comparison.answers(download.file for download in changes.unchecked)
            comparison.remember()
            differing = {path for path, answer in held.items() if answer.differs}
            yield from by_job(each for each in changes.unchecked if each.file.path in differing)
