"""Copy the `artifacts` of an exited container into a tar archive, which the node then reads.

A resumable job's folder is on the node, so its archive has only the files from other places.
"""

from __future__ import annotations

import glob
import posixpath
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from itertools import filterfalse
from pathlib import Path
from typing import BinaryIO

from actors.backends.job_folders.sent_files import Stamp, note_unwritten, read_sent, stamp_of
from actors.core.files.container_files import SYSTEM_FOLDERS, is_from_container
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import REPLACEABLE
from actors.core.supervisor.launch import Work
from actors.core.text.artifact_paths import as_collected, base_of, relative_only
from actors.folders.archives import TAR_END
from actors.folders.collecting import matching_files
from actors.folders.walking import is_folder
from actors.model.job_files import Changes
from actors.runners.job_supervisor.containers.engine import (
    COPY_ERRORS,
    CopyError,
    Handle,
    Search,
    Written,
)
from actors.runners.job_supervisor.containers.keeping import keep_container
from actors.runners.job_supervisor.containers.places import (
    code_directory,
    read_places,
    sent_stamps,
)
from actors.runners.job_supervisor.containers.work import WORK, is_within, moved_to, normal_path
from actors.runners.job_supervisor.incoming import incoming_artifacts, members_from, scratch_file
from actors.runners.job_supervisor.volume_copies import VolumeCopies


class ContainerFiles:
    """The files that a container has left. `folder` is that of a resumable job.

    Methods raise EngineAwayError.
    """

    def __init__(self, handle: Handle, work: Work, folder: str) -> None:
        self._handle = handle
        self._work = work
        self._folder = folder
        self.directory = Path(work.directory)  # of the attempt, on the node
        self._places = read_places(self.directory)
        self._works_in_folder = bool(folder) and self._places.work == WORK
        self._sent = sent_stamps(self.directory, self._places)
        self._volumes = VolumeCopies(
            work,
            folder,
            (*self._places.hidden, *self._places.chosen_volumes),
            lambda path: moved_to(self._places.work, normal_path(path)),
        )
        self.changed: frozenset[str] | None = None  # until a search needs them
        self.collected: set[str] = set()  # the paths of the artifacts in the container
        self._unwritten: dict[str, Stamp] = {}  # among the artifacts from the image's directories
        # Whether artifacts may lie outside of the work volume, which outlasts the container.
        has_absolute = any(map(posixpath.isabs, work.artifacts))
        self._needs_container = has_absolute or not is_within(self._places.start, [WORK])

    def copy_out(self) -> str:
        """Write the artifacts to the attempt's directory. Return why that is impossible, or ""."""
        try:
            patterns = list(filterfalse(self._is_in_folder, self._work.artifacts))
            if not (patterns or self._work.changes):
                return ""
            with incoming_artifacts(self._work) as archive:
                self._copy_changes(archive)
                self._copy_relative(archive, relative_only(patterns))
                self._copy_absolute(archive)
                archive.write(TAR_END)
                if self._unwritten:
                    note_unwritten(self.directory, self._unwritten)
        except COPY_ERRORS as error:
            why = getattr(error, "strerror", None) or error
            return f"its artifacts can't be copied out of the container ({why}){self._remedy()}"
        return ""

    def _remedy(self) -> str:
        """Keep the container if only that has the artifacts, and say so."""
        if self._needs_container and self._handle.reads_any_path and keep_container(self.directory):
            return "; until JobD can copy them, the container stays, and `docker cp` can read it"
        return ""

    def _copy_changes(self, archive: BinaryIO) -> None:
        """Append what the job has written in the copies of relative volumes."""
        volumes = self._volumes
        for copy in volumes.copies:
            search = self._search_for(copy)._replace(at_home=partial(volumes.at_home, copy))
            # Only the whole list of the written files tells which of them are caches.
            with scratch_file(self._work) as found:
                self._handle.copy_artifacts(search, found)
                self.collected |= volumes.append(copy, found, search.base, archive)

    def _search_for(self, copy: Changes) -> Search:
        """Return the search for the written files in a copy, which may be a file itself."""
        base, name = (WORK, ".") if copy.path == WORK else posixpath.split(copy.path)
        sent = self._volumes.sent
        if is_within(copy.path, [WORK]):
            written = Written(sent, (WORK,), Patterns(REPLACEABLE), began_empty=True)
        else:
            self._needs_container = True
            written = self._written(REPLACEABLE)._replace(sent=sent)
        hidden = {*self._places.hidden, *self._volumes.mounts_in(copy)}
        return Search(base, Patterns([glob.escape(name)]), tuple(sorted(hidden)), written)

    def _copy_relative(self, archive: BinaryIO, patterns: Sequence[str]) -> None:
        places, unwritten = self._places, patterns
        if not self._works_in_folder:
            unwritten = self._copy_all(archive, places.work, patterns)
        # A match that was only sent, such as the last run's model, must not hide the new result.
        for base in places.others:
            unwritten = self._copy(archive, base, unwritten, only_written=True)
        # A result in a relative volume may be up to date, as `make` leaves it.
        copies = [copy.path for copy in self._volumes.copies]
        for base in places.others:
            in_copies = [e for e in unwritten if is_within(normal_path(f"{base}/{e}"), copies)]
            self._copy(archive, base, in_copies, may_be_sent=True)

    def _copy_absolute(self, archive: BinaryIO) -> None:
        by_base: dict[str, list[str]] = {}
        for pattern in filter(posixpath.isabs, self._work.artifacts):
            by_base.setdefault(base_of(pattern), []).append(pattern)
        for base, patterns in by_base.items():
            self._copy_all(archive, base, patterns)

    def _copy_all(self, archive: BinaryIO, base: str, patterns: Sequence[str]) -> list[str]:
        """Like `_copy`, for all matches. A wildcard in / would read the whole image, though."""
        if base != "/":
            return self._copy(archive, base, patterns)
        broad = [pattern for pattern in patterns if Patterns([pattern]).roots() == [""]]
        narrow = [pattern for pattern in patterns if pattern not in broad]
        unwritten = self._copy(archive, base, narrow)
        return unwritten + self._copy(archive, base, broad, only_written=True, skip=SYSTEM_FOLDERS)

    def _written(self, ignored: Sequence[str]) -> Written:
        if self.changed is None:
            self.changed = self._handle.changes()
        volumes = (*self._places.chosen_volumes, *self._places.image_volumes)
        return Written(self._sent, volumes, Patterns(ignored), self.changed)

    def _copy(
        self,
        archive: BinaryIO,
        base: str,
        patterns: Sequence[str],
        *,
        only_written: bool = False,
        may_be_sent: bool = False,
        skip: Sequence[str] = (),
    ) -> list[str]:
        """Append the matches in a folder. Return the patterns for which the job wrote no file."""
        if not patterns:
            return []
        if base != WORK:
            self._needs_container = True
        offset = archive.tell()
        search = Search(base, Patterns(map(as_collected, patterns)), self._places.hidden)
        if only_written:
            search = search._replace(written=self._written(skip))
        elif may_be_sent or self._may_have_code(base):
            with suppress(CopyError):  # all matches then count as written
                search = search._replace(written=self._written(skip), takes_unwritten=True)
        self._unwritten |= self._handle.copy_artifacts(search, archive)
        unwritten = {pattern: Patterns([as_collected(pattern)]) for pattern in patterns}
        for member in (each for each in members_from(archive, offset) if not each.isdir()):
            matched = [pattern for pattern, own in unwritten.items() if own.covers(member.name)]
            self.collected.add(path := posixpath.join(base, member.name))
            if self._sent.get(path) != (member.size, int(member.mtime)):
                for pattern in matched:
                    del unwritten[pattern]
        return list(unwritten)

    def _may_have_code(self, base: str) -> bool:
        """Return whether a folder may have files that came into the image with the job's code."""
        if self._folder or not code_directory(self._places):
            return False
        return not is_within(base, [WORK, *self._places.chosen_volumes])

    def _is_in_folder(self, pattern: str) -> bool:
        """Return whether a resumable job has written a match in its folder."""
        if not self._works_in_folder or posixpath.isabs(pattern):
            return False
        top = Path(self._folder)
        sent = read_sent(top.parent)
        return any(
            not is_folder(found.stat) and sent.find(found.path, stamp_of(found.stat)) is None
            for found in matching_files(top, Patterns([pattern]), [])
            if not is_from_container(found.path)
        )
