"""Find files in an exited container, and stream them as a tar archive.

The engine follows the links in a requested path, so below the base of a search, only paths that
lead through real folders are requested. Podman also follows a link at the end of a path.
"""

from __future__ import annotations

import copy
import io
import posixpath
import re
import tarfile
from collections.abc import Callable, Collection, Generator, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from itertools import filterfalse
from typing import BinaryIO, Final

from docker.api.client import APIClient
from docker.errors import NotFound
from requests.exceptions import HTTPError

from actors.backends.job_folders.sent_files import Stamp
from actors.core.files.nesting import folders_of
from actors.core.files.patterns import names_of
from actors.folders.archives import TAR_END, member_pieces
from actors.folders.tar_reader import TarReader
from actors.limits import FILE_SET_ENTRIES
from actors.runners.job_supervisor.containers.docker.files import (
    DIRECTORY_BIT,
    link_target,
    members_at,
    open_folder,
    real_path,
    stat_of,
)
from actors.runners.job_supervisor.containers.docker.podman_links import PodmanLinks
from actors.runners.job_supervisor.containers.engine import Search, Written
from actors.runners.job_supervisor.containers.images import time_ms
from actors.runners.job_supervisor.containers.work import WORK, is_within, normal_path
from actors.runners.job_supervisor.link_contents import LinkContents

_DELETED: Final = 2  # a kind of change
_FEW_ROOTS: Final = 32  # for more paths, one archive of their folder is faster
_MANY_ROOTS: Final = 256  # for more, even a folder with an avoided one inside is read whole
_FEW_TARGETS: Final = 8  # like `_FEW_ROOTS`, for the targets of links, which often share a folder
_GLANCE_BYTES: Final = 8 * 1024 * 1024  # of a folder's archive; for more, `changes_of` is faster
# The engine's list of changes has this mark for each byte that isn't UTF-8. Archives have the byte.
_MARK: Final = "\ufffd"
_RAW_BYTE: Final = re.compile("[\udc80-\udcff]")
_GARBLED: Final = re.compile(f"{_MARK}|{_RAW_BYTE.pattern}")
_WILDCARD: Final = re.compile(r"[*?[\\]")  # as Podman takes these in a requested path

_Members = Iterator[tuple[tarfile.TarInfo, TarReader]]  # each with the reader of its data
_RootsFor = Callable[[Collection[str]], list[str]]


def changes_of(client: APIClient, container: str) -> frozenset[str]:
    """Return the innermost paths that differ from the image. The engine doesn't look into volumes.

    The engine examines every file of the image for this.
    """
    changes = client.diff(container) or ()
    paths = {change["Path"] for change in changes if change["Kind"] != _DELETED}
    return frozenset(paths - {posixpath.dirname(change["Path"]) for change in changes})


class Matches:
    """The result of a search. Paths are relative to its base. Raises as its client does."""

    def __init__(
        self, client: APIClient, container: str, search: Search, podman: PodmanLinks | None = None
    ) -> None:
        self._podman = podman
        self._client = client
        self._container = container
        self._search = search
        self._started_s = 0
        self._base = search.base
        if search.base != WORK or search.hidden:  # the usual search needs no further requests
            self._base = real_path(client, container, search.base)
        # A link may give a secret a second path.
        real_hidden = [real_path(client, container, path) for path in search.hidden]
        self._hidden = {*search.hidden, *real_hidden}
        self._has_links = False
        self._folders: set[str] = set()  # whose headers have been sent
        self._changed: set[str] = set()
        self._mounts: set[str] = set()
        self.roots = search.patterns.roots()
        self._unwritten: dict[str, Stamp] = {}
        self._only = None if search.takes_unwritten else search.written
        if search.written is not None:
            found = client.inspect_container(container)
            self._started_s = time_ms(found["State"]["StartedAt"]) // 1000
            self._mounts = {normal_path(mount["Destination"]) for mount in found["Mounts"]}
            self._changed = self._changed_matches(search.written)
        if self._only is not None:
            self.roots = self._written_roots(self._only)

    def write(self, file: BinaryIO) -> dict[str, Stamp]:
        """Append the archive with its links' contents, and return the unwritten files in it."""
        offset = file.tell()
        try:
            self._write_from(file, offset, self._roots_of_targets)
        except HTTPError:  # Podman fails on some paths that are links, but not on their folder
            self.roots = [""]
            self._write_from(file, offset, lambda _: [""])
        return self._unwritten

    def pieces(self) -> Generator[bytes, None, None]:
        """Yield the archive. The container is locked until the generator ends or is closed."""
        for root in self.roots:
            if self._has_folders_of(root):
                yield from self._matches_at(root)
        yield TAR_END

    def files(self) -> Generator[tuple[str, int], None, None]:
        """Yield the absolute path and the size of each written match, under the same lock."""
        written = self._only
        assert written is not None, "the search is for written files"
        for root in filter(self._has_folders_of, self.roots):
            with self._members(root) as members:
                for member, _ in members:
                    if self._is_match(member.name) and self._is_written(member, written):
                        yield self._absolute(member.name), member.size

    # -- the files that the job wrote

    def stamps(self) -> dict[str, tuple[int, int]] | None:
        """Return the size and the time of each match, unless the folder is large or has a mount."""
        if any(is_within(mount, [self._base]) for mount in self._mounts):
            return None
        found, read_bytes = {}, 0
        with suppress(HTTPError), self._members("") as members:
            for member, _ in members:
                read_bytes += tarfile.BLOCKSIZE + member.size
                if read_bytes > _GLANCE_BYTES:
                    return None
                if not member.isdir() and self._is_match(member.name):
                    found[member.name] = member.size, int(member.mtime)
            return found
        return None

    def _changed_matches(self, written: Written) -> set[str]:
        # The engine has created the mounts, and a checkpoint may be large.
        paths = written.changed - self._mounts
        inside = (self._relative(path) for path in paths if is_within(path, [self._base]))
        return {path for path in inside if path and self._is_match(path)}

    def _written_roots(self, written: Written) -> list[str]:
        """Return a few paths that contain all written matches."""
        paths = {_before(_GARBLED, path) for path in self._changed}
        paths.update(self._roots_in_volumes(written))
        avoided = (self._relative(e) for e in written.avoided if is_within(e, [self._base]))
        holders = {folder for path in avoided if path for folder in ("", *folders_of([path]))}
        return self._fewer(paths, holders, _MANY_ROOTS if holders else _FEW_ROOTS)

    def _fewer(self, paths: Collection[str], holders: Collection[str], most: int) -> list[str]:
        """Return the roots of `_roots_of` in each entry of the base, or else the whole base."""
        by_top = _grouped(paths, "")
        if "" in paths or (len(by_top) > most and self._base != "/"):
            return [""]
        return [root for group in by_top for root in _roots_of(group, holders, most)]

    def _roots_in_volumes(self, written: Written) -> Iterator[str]:
        patterns = self._search.patterns
        for root in patterns.roots():
            if is_within(self._absolute(root), written.volumes):
                yield root
                continue
            for volume in written.volumes:
                is_below = is_within(volume, [self._absolute(root)])
                if is_below and patterns.may_cover_inside(self._relative(volume)):
                    yield self._relative(volume)

    def _is_written(self, member: tarfile.TarInfo, written: Written) -> bool:
        if member.isdir():
            return False
        as_sent = written.sent.get(posixpath.join(self._search.base, member.name))
        if as_sent == (member.size, int(member.mtime)):
            return False
        if is_within(self._absolute(member.name), written.volumes):
            return written.began_empty or member.mtime >= self._started_s
        return member.name in self._changed or _as_listed(member.name) in self._changed

    def _note_if_unwritten(self, member: tarfile.TarInfo) -> None:
        written = self._search.written
        if written is None or member.isdir() or self._is_written(member, written):
            return
        if is_within(self._absolute(member.name), self._mounts.difference(written.volumes)):
            return  # it is in the checkpoint, for example
        if len(self._unwritten) < FILE_SET_ENTRIES:  # the node refuses more
            self._unwritten[member.name] = Stamp(member.size, int(member.mtime) * 10**9)

    # -- the archive

    def _is_match(self, path: str) -> bool:
        written = self._only
        if written is not None and written.ignored.covers(path):
            return False
        return self._search.patterns.covers(path)

    def _matches_at(self, root: str) -> Iterator[bytes]:
        patterns, written = self._search.patterns, self._only
        without_data: list[str] = []  # hard links whose data may have come with another name
        with self._members(root) as members:
            for member, source in members:
                path = member.name
                if not self._is_match(path) or (written and not self._is_written(member, written)):
                    continue
                if member.islnk() and (written or not patterns.covers(member.linkname)):
                    if len(without_data) <= FILE_SET_ENTRIES:  # enough for the node to refuse them
                        without_data.append(path)
                    continue
                self._note_if_unwritten(member)
                yield from self._placed(member, source)
                self._has_links |= member.issym()
        for path in without_data:  # the engine sends one archive of a container at a time
            yield from self._matches_at(path)

    def _placed(self, member: tarfile.TarInfo, source: TarReader) -> Iterator[bytes]:
        """Yield a member. In the folder `into`, real folders replace whatever is above it."""
        target = posixpath.normpath(posixpath.join(posixpath.dirname(member.name), member.linkname))
        if self._only and member.issym() and names_of(target)[:1] == [".."]:
            member.linkname = self._absolute(target)  # Docker can't unpack a link that climbs out
        if self._search.into:
            member.name = f"{self._search.into}/{member.name}"
            for folder in sorted(folders_of([member.name]) - self._folders):
                self._folders.add(folder)
                yield open_folder(folder, self._started_s * 10**9)
        yield from member_pieces(member, source)

    # -- links

    def _write_from(self, file: BinaryIO, offset: int, roots_for: _RootsFor) -> None:
        self._write_matches(file, offset)
        if not self._has_links:
            return
        # What a link means depends on the folder in which it really is.
        if self._podman is not None and self._podman.stop_guessing():
            self._write_matches(file, offset)
        links = LinkContents(file, offset, self._base, self._search.patterns, self._search.at_home)
        while links.roots:
            with closing(self._members_of(roots_for(links.roots))) as members:
                links.append(members)
        file.write(TAR_END)

    def _write_matches(self, file: BinaryIO, offset: int) -> None:
        if file.tell() > offset:  # this replaces an earlier try
            file.truncate(file.seek(offset))
        with closing(self.pieces()) as pieces:
            file.writelines(pieces)

    def _roots_of_targets(self, targets: Collection[str]) -> list[str]:
        """Return a few paths that contain the targets of links, or the links that lead to them."""
        paths = {_before(_WILDCARD, target) for target in targets}
        roots = self._fewer(paths, folders_of(paths), _FEW_TARGETS)
        return sorted(set(map(self._real_part, roots)))

    def _has_folders_of(self, root: str) -> bool:
        return self._real_part(root) == root

    def _real_part(self, root: str) -> str:
        """Return a path up to its first name that is no real folder."""
        return next(filterfalse(self._is_folder, sorted(folders_of([root]))), root)

    def _is_folder(self, root: str) -> bool:
        if self._podman is not None and self._link_at(root):
            return False
        found = stat_of(self._client, self._container, self._absolute(root))
        return found is not None and bool(found["mode"] & DIRECTORY_BIT)

    def _link_at(self, root: str) -> tarfile.TarInfo | None:
        """Return the member for a path if that is a link."""
        path = self._absolute(root)
        if self._podman is not None and self._podman.is_in_volume(path):
            link = copy.copy(self._podman.link_at(path))
            if link is not None:
                link.name = root
            return link
        if not (target := link_target(self._client, self._container, path)):
            return None
        link = tarfile.TarInfo(root)
        link.type, link.mtime = tarfile.SYMTYPE, self._started_s
        link.linkname = posixpath.relpath(target, posixpath.dirname(path))
        return link

    # -- the engine's archives

    def _members_of(self, roots: list[str]) -> Generator[tuple[tarfile.TarInfo, TarReader]]:
        for root in roots:
            with self._members(root) as members:
                yield from members

    @contextmanager
    def _members(self, root: str) -> Iterator[_Members]:
        """Give the entries at or below a path, which may be missing. Its folders must be real."""
        path = self._absolute(root)
        if is_within(path, self._hidden):
            yield iter(())
            return
        is_written = self._only is not None and root in self._changed  # then on any engine
        if root and (self._podman or is_written) and (link := self._link_at(root)):
            yield iter([(link, TarReader(io.BytesIO()))])
            return
        with ExitStack() as stack:
            try:
                source = stack.enter_context(members_at(self._client, self._container, path))
            except NotFound:
                yield iter(())
            else:
                yield self._renamed(source, root)

    def _renamed(self, source: TarReader, root: str) -> _Members:
        """Yield the entries that aren't hidden, named by their paths below the base."""
        is_whole_container = self._absolute(root) == "/"

        def path_of(name: str) -> str:
            if is_whole_container:
                return "/".join(names_of(name))
            # The engine's archive has the last name of the root at its top.
            return f"{root}/{name.partition('/')[2]}".strip("/")

        for member in source:
            member.name = path_of(member.name)
            if member.islnk():
                member.linkname = path_of(member.linkname)
            if member.name and not is_within(self._absolute(member.name), self._hidden):
                yield member, source

    def _absolute(self, path: str) -> str:
        return normal_path(f"{self._base}/{path}")

    def _relative(self, path: str) -> str:
        return path.removeprefix(self._base).strip("/")


def _as_listed(path: str) -> str:
    return _RAW_BYTE.sub(_MARK, path)


def _before(sign: re.Pattern[str], path: str) -> str:
    """Return a path, or the folder above its first name that has a sign."""
    found = sign.search(path)
    return posixpath.dirname(path[: found.start()]) if found else path


def _grouped(paths: Collection[str], folder: str) -> list[list[str]]:
    """Group the paths below a folder by the entry of that folder to which they belong."""
    groups: dict[str, list[str]] = {}
    for path in sorted(paths):
        groups.setdefault(path.removeprefix(folder).lstrip("/").partition("/")[0], []).append(path)
    return list(groups.values())


def _roots_of(paths: list[str], holders: Collection[str], most: int) -> list[str]:
    """Return the folder that has some paths or, if that is among `holders`, the paths in it."""
    roots, groups = list[str](), [paths]
    while groups:
        common = posixpath.commonpath(group := groups.pop())
        inner = _grouped(group, common) if common in holders and common not in group else []
        if inner and len(roots) + len(groups) + len(inner) <= most:
            groups += inner
        else:
            roots.append(common)
    return sorted(roots)
