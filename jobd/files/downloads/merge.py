"""Decide which of a job's files are written into a folder that may have changed meanwhile.

Rules:
- A file that the job left as it was sent never replaces a local edit.
- With a `Before`, as for `--get`, a local file is replaced unless it has changed meanwhile. If it
  has, or if only one side is a folder, the job's version gets another name. A file that was deleted
  meanwhile comes back only if the job has changed it.
- Without one, a local file is replaced only with `overwrite`, and only if the job is known to have
  changed it or if it holds no edit. If that is unknown, the job's version gets another name.
  `renew` is enough for an unchanged download.
- An unchanged download also gives way to a folder, unless that may only stand for a sent link.
- Nothing is written if a file is in the way and no rule resolves that.
- With a `Before`, nothing is written over or into local credentials or a folder such as `.git`,
  unless they were sent or downloaded. The job's version gets another name.
- A file that the job didn't start with is set aside before it is replaced, because it may be the
  only copy. That includes the downloads of other jobs, the files of a build, whose Dockerfile may
  not have copied them, and those of a workspace, which may have kept an earlier job's version.

The client's caches only ever allow it to replace a file, so losing them can't lose an edit.
"""

from __future__ import annotations

import glob
import itertools
import os
import posixpath
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.errors import Conflict, InvalidInput
from actors.folders.collecting import matching_files
from actors.folders.resuming import Present, Version, has_contents, status_of, version_of
from actors.folders.unpacking import in_the_way
from actors.folders.walking import is_folder
from actors.model.notice import Notice
from jobd.files.choosing.ignore import private_part
from jobd.files.downloads.received import Received
from jobd.files.downloads.sent_sets import Sent, Tree
from jobd.files.sizes import some_of

_NAME_BYTES: Final = 200  # that the other name of a file keeps; file systems allow 255


class Before:
    """The local files that artifacts may replace, as they are before their job is submitted."""

    def __init__(self, folder: Path, paths: Sequence[str]) -> None:
        self.paths = paths
        self._folder = folder
        self._taken_ns = time.time_ns()
        self.versions: dict[str, Version] = {}
        self.private: dict[str, list[str]] = {}  # files, by their `private_part`
        self.volumes: Sequence[str] = ()  # the paths to which the job's changes return
        self._look(paths)

    def add_volumes(self, volumes: Sequence[str]) -> None:
        """Also note the files of relative volumes. It is no harm if they have been sent by now."""
        self.volumes = volumes
        self._look(list(map(glob.escape, volumes)))

    def _look(self, paths: Sequence[str]) -> None:
        patterns = Patterns([*paths, *(f"[0-9]*/{path}" for path in paths)])  # a folder per task
        found = matching_files(self._folder, patterns, [])
        with suppress(InvalidInput):  # every file then counts as changed
            for each in itertools.islice(found, limits.FILE_SET_ENTRIES):
                self.versions.setdefault(each.path, version_of(each.stat))
                if not is_folder(each.stat) and (part := private_part(each.path)):
                    self.private.setdefault(part, []).append(each.path)

    def is_unchanged(self, path: str, version: Version) -> bool:
        """Return whether a file with this version was already there."""
        if path in self.versions or len(self.versions) < limits.FILE_SET_ENTRIES:
            return self.versions.get(path) == version
        status = status_of(self._folder / path)  # there were too many to list, so ask the clock
        return status is not None and max(status.st_mtime_ns, status.st_ctime_ns) < self._taken_ns


class Merge:
    """The `entries` to write for one set, at their final paths. Raises Conflict.

    The paths begin with `inside`, if that names the folder of a task.
    """

    def __init__(
        self,
        entries: Iterable[FileEntry],
        present: Present,
        sent: Sent,
        received: Received,
        inside: str,
        before: Before | None,
        overwrite: bool,
        renew: bool,
    ) -> None:
        self.entries: list[FileEntry] = []
        self.unseen: dict[str, Version] = {}  # the files to set aside
        self.kept: list[str] = []  # the user's changes to files that the job left as they were
        self._present = present
        self._sent = sent
        self._received = received
        self._inside = inside
        self._originals = Tree({}) if inside else sent.originals
        self._known = self._originals if inside or before is None else sent.everything
        self._before = before
        self._overwrite = overwrite
        self._renews = renew or overwrite
        self._moved: dict[str, str] = {}
        self._other_names: set[str] = set()
        self._refused: set[str] = set()
        self._private: dict[str, bool] = {}
        for entry in entries:
            self._add(entry)
        if self._refused:
            verb = "exists" if len(self._refused) == 1 else "exist"
            raise FilesDiffer(
                f"{some_of(self._refused)} already {verb} with different contents; "
                "nothing was written"
            )

    def notices(self) -> Iterator[Notice]:
        """Describe the files that aren't written under their own names."""
        for path, other in self._moved.items():
            if self._before is None:
                cause = f"JobD can't tell whether the job changed {path}, so yours stays and"
            elif self._private.get(path):
                cause = f"your {path} wasn't sent to the job, so it stays and"
            else:
                cause = f"both you and the job changed {path}, so"
            text = f"{cause} the job's version is in {other}"
            yield Notice("download_conflict", text, "compare the two, and keep one")

    def _add(self, entry: FileEntry) -> None:
        path, state = entry.path, self._present.look(entry)
        was_deleted = self._before is not None and path in self._before.versions
        if self._is_private(part := private_part(path)) and not self._stays(part, entry):
            self._add_beside(entry, part)
        elif state == "same":
            self.entries.append(entry)
        elif state == "blocked" and self._gives_way(obstacle := self._present.obstacle(entry)):
            self._add_over_download(entry, obstacle)
        elif self._known.has(entry) and (state != "missing" or was_deleted):
            is_file = entry.kind != "directory" and state != "blocked"
            if is_file and not self._is_behind_its_link(entry):
                self.kept.append(path)
        elif state == "blocked":
            self._add_blocked(entry)
        elif state == "missing":
            self.entries.append(entry)
        elif self._may_replace(path):
            self._add_in_place(entry)
        elif self._before is not None:
            self._add_beside(entry, path)
        elif self._overwrite:
            self._add_over_edit(entry)
        else:
            self._refused.add(str(self._present.directory / path))

    def _is_private(self, part: str) -> bool:
        """Return whether a `private_part` had a file that was neither sent nor downloaded."""
        if self._before is None or part in self._originals.entries:
            return False
        if part not in self._private:
            paths, versions = self._before.private.get(part, ()), self._before.versions
            self._private[part] = not all(self._received.has(at, versions[at]) for at in paths)
        return self._private[part]

    def _stays(self, part: str, entry: FileEntry) -> bool:
        """Return whether an entry in a private part is as it was sent, or is an identical file."""
        return self._known.has(entry) or (part == entry.path and self._has(entry))

    def _add_over_edit(self, entry: FileEntry) -> None:
        in_job = replace(entry, path=entry.path.removeprefix(f"{self._inside}/"))
        if self._sent.everything.has(in_job):
            self.kept.append(entry.path)
        elif self._sent.everything.may_have(in_job):
            self._add_beside(entry, entry.path)
        else:
            self._add_in_place(entry)

    def _add_in_place(self, entry: FileEntry) -> None:
        self.entries.append(entry)
        path = entry.path
        if (job_id := self._received.job_of(path)) and self._sent.continues(job_id):
            return
        if self._was_sent(path) and not self._sent.may_have_dropped:  # the job has replaced it
            return
        self.unseen[path] = self._present.different[path]

    def _gives_way(self, obstacle: str) -> bool:
        """Return whether a path is an unchanged download, of which the job has made a folder."""
        if self._received.job_of(obstacle) is None:
            return False
        sent = self._known.entries.get(obstacle)
        if sent is None or sent.kind != "link":
            return True
        # A link that the job has left alone arrives as a folder if its target is no artifact.
        return posixpath.normpath(f"{obstacle}/../{sent.target}") in self._present.taken

    def _add_over_download(self, entry: FileEntry, obstacle: str) -> None:
        if self._before is None and not self._renews:
            self._refused.add(str(self._present.directory / obstacle))
            return
        self.entries.append(entry)
        version = self._received.receipts[obstacle].version
        self.unseen[obstacle] = self._present.different[obstacle] = version

    def _is_behind_its_link(self, entry: FileEntry) -> bool:
        """Return whether an entry is at or below a link that is still as it was sent."""
        link = self._known.entries.get(self._present.obstacle(entry) or entry.path)
        return link is not None and link.kind == "link" and self._has(link)

    def _has(self, entry: FileEntry) -> bool:
        return entry.kind != "directory" and has_contents(
            self._present.directory / entry.path, entry
        )

    def _may_replace(self, path: str) -> bool:
        """Return whether a local file holds no edit, and the caller allows replacing it."""
        original, version = self._originals.entries.get(path), self._present.different[path]
        if self._before is None:
            if self._received.has(path, version):
                return self._renews
            return self._overwrite and original is not None and self._has(original)
        if original and not self._received.has(path, version):  # a resume may send nothing
            return self._has(original)
        return self._before.is_unchanged(path, version)

    def _was_sent(self, path: str) -> bool:
        """Return whether the local version of a file was sent, and no other file lay over it."""
        original = self._originals.entries.get(path)
        if original is None or self._sent.may_be_hidden:
            return False
        return self._has(original)

    def _add_blocked(self, entry: FileEntry) -> None:
        obstacle = self._present.obstacle(entry)
        place = self._present.directory / obstacle
        # A link that the job never saw says where the user wants the artifacts, so don't evade it.
        is_detour = os.path.islink(place) and not self._is_behind_its_link(entry)  # noqa: PTH114
        if (self._before is None or is_detour) and self._received.job_of(obstacle) is None:
            raise in_the_way(place)
        self._add_beside(entry, obstacle)

    def _add_beside(self, entry: FileEntry, path: str) -> None:
        """Add an entry under another name for `path`, which is its own path or a folder above."""
        if path not in self._moved:
            self._moved[path] = next(
                other for other in _other_names(path) if self._is_free(other, path, entry)
            )
            self._other_names.add(self._moved[path])
        moved = replace(entry, path=self._moved[path] + entry.path.removeprefix(path))
        self._present.look(moved)
        self.entries.append(moved)

    def _is_free(self, other: str, path: str, entry: FileEntry) -> bool:
        if other in self._present.taken or other in self._other_names:
            return False
        is_absent = status_of(self._present.directory / other) is None
        return is_absent or (path == entry.path and self._has(replace(entry, path=other)))


class FilesDiffer(Conflict):
    """Local files are in the way, and `overwrite` would replace them."""


def _other_names(path: str) -> Iterator[str]:
    """Yield `a.from-job.txt`, `a.from-job-2.txt` and so on for `a.txt`."""
    folder, name = posixpath.split(path)
    stem, suffix = posixpath.splitext(name.encode()[:_NAME_BYTES].decode(errors="ignore"))
    for number in itertools.count(1):
        serial = f"-{number}" if number > 1 else ""
        yield posixpath.join(folder, f"{stem}.from-job{serial}{suffix}")
