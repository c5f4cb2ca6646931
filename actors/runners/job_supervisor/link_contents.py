"""Give the links in an archive of artifacts their contents, by the rule of `folders/collecting.py`.

The files are in a container or a Pod, so the targets are fetched in rounds, each of which may show
further links. Contents are appended under the links' names, for which the last member counts.
A *name* is relative to the folder of the artifacts, and a *path* to the container's root.
"""

from __future__ import annotations

import posixpath
import tarfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import BinaryIO, NamedTuple

from actors import limits
from actors.core.files.known_links import KnownLinks, Reach
from actors.core.files.links import stays_inside
from actors.core.files.nesting import folders_of, is_inside
from actors.core.files.patterns import Patterns, names_of
from actors.folders.archives import TAR_END, member_pieces
from actors.folders.collecting import stand_in
from actors.folders.tar_reader import Readable, TarReader
from actors.runners.job_supervisor.incoming import members_from

# Given an archive's sizes and times by absolute path, returns the paths that the user will have.
AtHome = Callable[[Mapping[str, tuple[int, float]]], Iterable[str]]


class _Link(NamedTuple):
    name: str  # under which its contents go
    path: str
    outer: tuple[str, ...] = ()  # the paths of the links in whose contents it lies


class LinkContents:
    """Completes the matches in the folder `top`, which an archive has from the offset `start`.

    Call `append` until there are no `roots`. The archive then lacks its end. Raises OSError.
    """

    def __init__(
        self, archive: BinaryIO, start: int, top: str, patterns: Patterns, at_home: AtHome = iter
    ) -> None:
        self._archive, self._patterns = archive, patterns
        self._top = "/".join(names_of(top))
        self._links = KnownLinks(self._top)
        self._wanted: dict[Reach, list[_Link]] = {}
        self._filled: set[str] = set()  # the names of the links whose contents have begun
        self._entries_left, self._bytes_left = limits.FILE_SET_ENTRIES, limits.FILE_SET_BYTES
        stamps, targets = {}, self._links.targets
        for member in members_from(archive, start):
            self._take_room(member)
            path = self._path_of(member.name)
            stamps[f"/{path}"] = member.size, int(member.mtime)
            if member.issym():
                targets[path] = member.linkname
        archive.truncate()
        self._links.see(targets)
        self._present = {path[1:] for path in at_home(stamps)} if targets else set()
        self._present |= folders_of(self._present)
        for path in filter(self._present.__contains__, targets):
            self._begin(_Link(self._name_of(path), path), targets[path])

    @property
    def roots(self) -> set[str]:
        """The names that are needed next, each with its contents or with the link above it."""
        return {self._name_of(reach.path) for reach in self._wanted}

    @property
    def common_root(self) -> str:
        """The innermost name that has all `roots` at or below it."""
        return posixpath.commonpath(list(self.roots))

    def among(self, files: Iterable[str]) -> list[str]:
        """Return those of some files and links that are needed next."""
        roots = self.roots
        above = folders_of(roots)
        return [name for name in files if name in above or is_inside(roots, name)]

    def append_file(self, file: BinaryIO) -> None:
        """Like `append`, for an archive that has just been written and lacks its end."""
        file.write(TAR_END)
        file.seek(0)
        reader = TarReader(file)
        self.append((member, reader) for member in reader)

    def append(self, members: Iterable[tuple[tarfile.TarInfo, Readable]]) -> None:
        """Take at least the entries for the `roots`. No link may have been followed to them."""
        inner: list[_Link] = []
        for member, data in members:
            path = self._path_of(member.name)
            copies = list(self._copies_of(member, path))
            if _is_link(member):
                is_hard, text = member.islnk(), member.linkname
                self._links.targets[path] = f"/{self._path_of(text)}" if is_hard else text
                inner += [_Link(name, path, (*link.outer, link.path)) for name, link in copies]
            else:
                self._write(member, data, [name for name, _ in copies])
        asked, self._wanted = self._wanted, {}
        self._links.see([*(reach.path for reach in asked), *(link.path for link in inner)])
        for reach, links in asked.items():
            for link in (each for each in links if each.name not in self._filled):
                self._want(link, missing=reach)
        for link in inner:
            self._want(link)

    def _path_of(self, name: str) -> str:
        return "/".join(names_of(f"{self._top}/{name}"))

    def _name_of(self, path: str) -> str:
        return path.removeprefix(self._top).lstrip("/")

    # -- which contents are wanted

    def _begin(self, link: _Link, given: str) -> None:
        """Keep a link among the artifacts as a relative link, or else ask for its contents."""
        folder = posixpath.dirname(f"/{link.path}")
        named = posixpath.normpath(posixpath.join(folder, given))
        is_absolute = posixpath.isabs(given)
        text = posixpath.relpath(named, folder) if is_absolute and "/.." not in given else given
        reach = self._links.reach(link.path)
        is_whole = (named[1:] in self._links.targets and self._is_artifact(named[1:])) or (
            reach is not None and (self._is_artifact(reach.path) or reach.encloses(link.path))
        )
        if is_whole and stays_inside(link.name, text):
            if is_absolute:
                self._write_header(link.name, tarfile.SYMTYPE, text)
        elif self._top or not is_absolute:  # a whole container isn't the job's directory
            self._want(link)

    def _is_artifact(self, path: str) -> bool:
        return path in self._present and self._patterns.covers(self._name_of(path))

    def _want(self, link: _Link, missing: Reach | None = None) -> None:
        """Ask for a link's target, unless that is outside, missing or a folder around it."""
        reach = self._links.reach(link.path)
        if reach is None or reach == missing or any(map(reach.encloses, (link.path, *link.outer))):
            self._give_up(link)
        else:
            self._wanted.setdefault(reach, []).append(link)

    def _give_up(self, link: _Link) -> None:
        """Have the node name a link. It does that anyway for a link that is still in the set."""
        if link.outer or link.name in self._filled:
            self._archive.write(stand_in(link.name).tobuf())

    # -- the archive

    def _copies_of(self, member: tarfile.TarInfo, path: str) -> Iterator[tuple[str, _Link]]:
        """Yield each name that an entry gets, with the link whose contents it belongs to."""
        for root in folders_of([path]) | (set() if _is_link(member) else {path}):
            links = self._wanted.get(Reach(root), [])
            for link in links.copy():
                if not self._take_room(member):
                    links.remove(link)
                    self._give_up(link)
                    continue
                if link.name not in self._filled and path != root:
                    self._write_header(link.name, tarfile.DIRTYPE)
                self._filled.add(link.name)
                yield link.name + path.removeprefix(root), link

    def _take_room(self, member: tarfile.TarInfo) -> bool:
        """Return whether an entry still fits into the set. A link may need a stand-in too."""
        entries = 2 if _is_link(member) else 1
        if entries > self._entries_left or member.size > self._bytes_left:
            return False
        self._entries_left -= entries
        self._bytes_left -= member.size
        return True

    def _write(self, member: tarfile.TarInfo, data: Readable, names: list[str]) -> None:
        for name in names:
            if member.isreg() and name != names[0]:
                self._write_header(name, tarfile.LNKTYPE, names[0])
            else:
                member.name = name
                self._archive.writelines(member_pieces(member, data))

    def _write_header(self, name: str, kind: bytes, target: str = "") -> None:
        member = tarfile.TarInfo(name)
        member.type, member.linkname = kind, target
        self._archive.write(member.tobuf())


def _is_link(member: tarfile.TarInfo) -> bool:
    """A hard link counts, because its data has come with another name."""
    return member.issym() or member.islnk()
