"""Decide which of a job's files are written into a folder that may have changed meanwhile.

Rules:
M1  A file that the job left as it was sent never replaces a local file.
M2  With a `Before`, as for `--get`, a local file is replaced unless it has changed meanwhile. If it
    has, or if only one side is a folder, the job's version gets another name. A file that was
    deleted meanwhile comes back only if the job has changed it.
M3  Without one, a local file is replaced only with `overwrite`.
M4  Nothing is written if a file is in the way and no rule resolves that.
"""

from __future__ import annotations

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
from actors.core.files.links import Links
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.errors import Conflict, InvalidInput
from actors.folders.collecting import matching_files
from actors.folders.resuming import Present, Version, has_contents, status_of, version_of
from actors.folders.unpacking import in_the_way
from jobd.files.sent_sets import Sent
from jobd.files.sizes import some_of

_NAME_BYTES: Final = 200  # that the other name of a file keeps; file systems allow 255


class Before:
    """The local files that a job's results may replace, as they are before the job is submitted."""

    def __init__(self, folder: Path, paths: Sequence[str]) -> None:
        self.paths = paths
        self._folder = folder
        self._taken_ns = time.time_ns()
        self.versions: dict[str, Version] = {}
        patterns = Patterns([*paths, *(f"[0-9]*/{path}" for path in paths)])  # a folder per task
        found = matching_files(folder, patterns, [])
        with suppress(InvalidInput):  # every file then counts as changed
            for each in itertools.islice(found, limits.FILE_SET_ENTRIES):
                self.versions[each.path] = version_of(each.stat)

    def is_unchanged(self, path: str, version: Version) -> bool:
        """Return whether a file with this version was already there."""
        if path in self.versions or len(self.versions) < limits.FILE_SET_ENTRIES:
            return self.versions.get(path) == version
        status = status_of(self._folder / path)  # there were too many to list, so ask the clock
        return status is not None and max(status.st_mtime_ns, status.st_ctime_ns) < self._taken_ns


class Merge:
    """The `entries` to write for one set, at their final paths. Raises Conflict (M4)."""

    def __init__(
        self,
        entries: Iterable[FileEntry],
        present: Present,
        sent: Sent,
        before: Before | None,
        overwrite: bool,
    ) -> None:
        self.entries: list[FileEntry] = []
        self._present = present
        self._originals = sent.originals
        self._sent = sent.originals if before is None else sent.entries
        self._sent_links = Links(self._sent.values())
        self._before = before
        self._overwrite = overwrite
        self._kept: list[str] = []
        self._moved: dict[str, str] = {}
        self._other_names: set[str] = set()
        self._refused: list[str] = []
        for entry in entries:
            self._add(entry)
        if self._refused:
            verb = "exists" if len(self._refused) == 1 else "exist"
            raise FilesDiffer(
                f"{some_of(self._refused)} already {verb} with different contents; "
                "nothing was written"
            )

    def warnings(self) -> Iterator[str]:
        """Describe the files that aren't written under their own names."""
        if self._kept:
            yield f"kept your changes to files that the job didn't change: {some_of(self._kept)}"
        for path, other in self._moved.items():
            yield f"both you and the job changed {path}, so the job's version is in {other}"

    def _add(self, entry: FileEntry) -> None:
        path, state = entry.path, self._present.look(entry)
        was_deleted = self._before is not None and path in self._before.versions
        if state == "same":
            self.entries.append(entry)
        elif self._is_as_sent(entry) and (state != "missing" or was_deleted):
            is_file = entry.kind != "directory" and state != "blocked"
            if is_file and not self._is_behind_its_link(entry):
                self._kept.append(path)
        elif state == "blocked":
            self._add_blocked(entry)
        elif state == "missing" or self._may_replace(path):
            self.entries.append(entry)
        elif self._before is not None:
            self._add_beside(entry, path)
        else:
            self._refused.append(str(self._present.directory / path))

    def _is_as_sent(self, entry: FileEntry) -> bool:
        """A node may have replaced a link that was sent with the contents of its target."""
        paths = (entry.path, self._sent_links.resolve(entry.path) or "")
        return any(_contents(self._sent.get(path)) == _contents(entry) for path in paths)

    def _is_behind_its_link(self, entry: FileEntry) -> bool:
        """Return whether an entry is at or below a link that is still as it was sent."""
        link = self._sent.get(self._present.obstacle(entry) or entry.path)
        return link is not None and link.kind == "link" and self._has(link)

    def _has(self, entry: FileEntry) -> bool:
        return entry.kind != "directory" and has_contents(
            self._present.directory / entry.path, entry
        )

    def _may_replace(self, path: str) -> bool:
        if self._before is None:
            return self._overwrite
        if path in self._originals:
            return self._has(self._originals[path])
        return self._before.is_unchanged(path, self._present.different[path])

    def _add_blocked(self, entry: FileEntry) -> None:
        obstacle = self._present.obstacle(entry)
        place = self._present.directory / obstacle
        # A link that the job never saw says where the user wants the results, so don't evade it.
        is_detour = os.path.islink(place) and not self._is_behind_its_link(entry)  # noqa: PTH114
        if self._before is None or is_detour:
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


def _contents(entry: FileEntry | None) -> object:
    return entry and (entry.kind, entry.chunks, entry.target)


def _other_names(path: str) -> Iterator[str]:
    """Yield `a.from-job.txt`, `a.from-job-2.txt` and so on for `a.txt`."""
    folder, name = posixpath.split(path)
    stem, suffix = posixpath.splitext(name.encode()[:_NAME_BYTES].decode(errors="ignore"))
    for number in itertools.count(1):
        yield posixpath.join(folder, f"{stem}.from-job{f'-{number}' * (number > 1)}{suffix}")
