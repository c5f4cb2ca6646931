"""Turn the files that a job has written in the copies of relative volumes into artifacts.

All paths are absolute paths in the job's container.
"""

from __future__ import annotations

import copy
import posixpath
import shutil
import tarfile
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import BinaryIO

from actors.backends.job_folders.sent_files import Stamp, note_unwritten
from actors.backends.job_folders.work_files import folder_stamps, listed_in
from actors.core.files.caches import Caches
from actors.core.files.container_files import FROM_CONTAINER
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.nesting import is_inside, names_below
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import ENTRIES, is_replaceable
from actors.core.supervisor.launch import Work
from actors.folders.archives import tar_padding, time_in_archive
from actors.model.job_files import Changes


class VolumeCopies:
    """The copies of an attempt. `placed` says where a path of its launch is in the container.

    `mounts` are the job's other volumes and its secret files. Methods raise OSError.
    """

    def __init__(
        self,
        work: Work,
        job_folder: str,
        mounts: Iterable[str],
        placed: Callable[[str], str] = posixpath.normpath,
    ) -> None:
        self.copies = [Changes(placed(path), to) for path, to in work.changes]
        self._directory = Path(work.directory)
        self._other_mounts = frozenset(mounts)
        self._mounts = (*self._other_mounts, *(each.path for each in self.copies))
        entries = listed_in(self._directory / ENTRIES) if self.copies else ()
        stamps = {f"/{each.path}": (each.size_bytes, time_in_archive(each)) for each in entries}
        if job_folder and self.copies:
            stamps |= folder_stamps(job_folder)
        self.sent = {placed(path): stamp for path, stamp in stamps.items()}
        # In a Pod, a link has the time at which it arrived.
        self._sent_links = {placed(f"/{e.path}"): e.target for e in entries if e.kind == "link"}

    def mounts_in(self, volume: Changes) -> tuple[str, ...]:
        """Return the mounts inside a copy, whose files don't belong to it."""
        return tuple(each for each in self._mounts if each.startswith(f"{volume.path}/"))

    def candidates(self, volume: Changes, stamps: Mapping[str, tuple[int, float]]) -> list[str]:
        """Return the files of a copy that may be results, given their sizes and times."""
        foreign = (*self.mounts_in(volume), f"/{CONTAINER_WORK}/{FROM_CONTAINER}")
        prefixes = tuple(f"{each}/" for each in foreign)
        written = [
            path
            for path, stamp in stamps.items()
            if self.sent.get(path) != stamp
            if not is_replaceable(path[1:]) and not f"{path}/".startswith(prefixes)
        ]
        caches = Caches((path[1:] for path in written), own=(volume.path, *self.sent))
        return [path for path, cache in caches.sort(written, lambda path: path[1:]) if not cache]

    def at_home(self, volume: Changes, stamps: Mapping[str, tuple[int, float]]) -> list[str]:
        """Return the files that the user's folder will have: the results, and what was sent."""
        return [*self.candidates(volume, stamps), *self.sent]

    def take_matches(
        self, patterns: Iterable[str], start: str, stamps: Mapping[str, tuple[int, int]]
    ) -> list[str]:
        """Return the matches among the files of copies, relative to the folder `start`.

        Those that the job hasn't written are recorded, so that they don't pass for its work.
        """
        names = filter(Patterns(patterns).covers, names_below(start, stamps))
        paths = {name: posixpath.normpath(posixpath.join(start, name)) for name in names}
        matches = {e: path for e, path in paths.items() if not is_inside(self._other_mounts, path)}
        unwritten = {
            name: Stamp(stamps[path][0], stamps[path][1] * 10**9)
            for name, path in matches.items()
            if self.sent.get(path) == stamps[path]
        }
        if unwritten:
            note_unwritten(self._directory, unwritten)
        return list(matches)

    def append(self, volume: Changes, found: BinaryIO, base: str, archive: BinaryIO) -> set[str]:
        """Append the results in `found`, an archive of `base`, under their names at home.

        Return their paths.
        """
        appended = set()
        found.seek(0)
        with tarfile.open(fileobj=found, mode="r:") as tar:
            last = {posixpath.normpath(posixpath.join(base, each.name)): each for each in tar}
            members = {path: each for path, each in last.items() if not each.isdir()}
            stamps = {path: (each.size, int(each.mtime)) for path, each in members.items()}
            for path in self.candidates(volume, stamps):
                if members[path].issym() and members[path].linkname == self._sent_links.get(path):
                    continue
                inner = posixpath.relpath(path, volume.path)
                _append(tar, members[path], posixpath.normpath(f"{volume.to}/{inner}"), archive)
                appended.add(path)
        return appended


def _append(tar: tarfile.TarFile, member: tarfile.TarInfo, name: str, archive: BinaryIO) -> None:
    if member.islnk():  # the name that has its data may be left out
        member = tar.getmember(member.linkname)
    header = copy.copy(member)
    header.name = name
    header.pax_headers = {key: value for key, value in member.pax_headers.items() if key != "path"}
    archive.write(header.tobuf(tarfile.PAX_FORMAT))
    if member.isreg() and (data := tar.extractfile(member)):
        shutil.copyfileobj(data, archive)
        archive.write(tar_padding(member.size))
