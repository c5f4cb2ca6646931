"""Read a directory of an image, and copy its files into a folder of the node with their owners.

Both happen through containers that never start. An engine locks a container during a copy, so a
copy takes two of them.
"""

from __future__ import annotations

import hashlib
import io
import posixpath
import stat
import tarfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from itertools import starmap
from pathlib import Path
from typing import IO, Final, NamedTuple

from docker.api.client import APIClient
from requests.exceptions import HTTPError

from actors.backends.engines.owners import Changes
from actors.backends.job_folders.sent_files import FOLDER, Stamp
from actors.core.files.patterns import names_of
from actors.core.files.work_port import Check
from actors.folders.archives import TAR_END, member_pieces
from actors.runners.job_supervisor.containers.docker.files import (
    DIRECTORY_BIT,
    PIECE_BYTES,
    Pieces,
    access_archive,
    archive_at,
    open_folder,
    stat_of,
)
from actors.runners.job_supervisor.containers.engine import Image
from actors.runners.job_supervisor.containers.work import WORK, is_within, normal_path

_VERSION_CHARS: Final = 24


class _Header(NamedTuple):
    mode: int
    user: int
    group: int
    target: str


def has_any_file(client: APIClient, container: str, paths: Sequence[str]) -> bool:
    """Return whether a container has a file or a link at one of these paths."""
    for path in paths:
        try:
            found = stat_of(client, container, path)
        except HTTPError:  # the path leads through a file, for example
            continue
        if found is not None and not found["mode"] & DIRECTORY_BIT:
            return True
    return False


class DockerImageFolder:
    """Implements `ImageFolder`. The container `writer` has the node's folder at `WORK`."""

    def __init__(
        self, client: APIClient, image: Image, source: str, reader: str, writer: str
    ) -> None:
        self._client = client
        self._image = image
        self._source = source
        self._reader = reader
        self._writer = writer
        self._originals: dict[str, str] = {}  # of hard links
        self._versions: dict[str, tuple[_Header, str]] = {}  # of the members that have data
        self._open = ExitStack()

    def close(self) -> None:
        """End a reading that was interrupted, so that the engine can remove the reader."""
        self._open.close()

    def stamps(self, check: Check) -> dict[str, Stamp]:
        """Return the entries of the image's directory."""
        stamps = dict.fromkeys(self._volumes(), FOLDER)
        for member, data in self._members(check):
            if member.isdir():
                stamps[member.name] = FOLDER
            elif member.islnk():
                original = self._originals[member.name] = "/".join(names_of(member.linkname))
                stamps[member.name] = stamps[original]
            else:
                header = _Header(member.mode, member.uid, member.gid, member.linkname)
                version = _version_of(header, data, check)
                self._versions[member.name] = header, version
                stamps[member.name] = Stamp(member.size, int(member.mtime) * 10**9, version)
        return stamps

    def is_same(self, path: str, file: Path, check: Check) -> bool:
        """Return whether a file has the contents of an entry that `stamps` has returned."""
        header, version = self._versions[self._originals.get(path, path)]
        with suppress(OSError):
            if header.target or not stat.S_ISREG(file.lstat().st_mode):
                return str(file.readlink()) == header.target
            with file.open("rb") as data:
                return _version_of(header, data, check) == version
        return False

    def _volumes(self) -> Iterator[str]:
        """Yield the image's volumes in the directory. The image itself may lack these folders."""
        for target in map(normal_path, self._image.volumes):
            if target != self._source and is_within(target, [self._source]):
                yield posixpath.relpath(target, self._source)

    def copy(self, stamps: Mapping[str, Stamp], check: Check) -> None:
        """Copy some of the entries that `stamps` has returned, and give them these times."""
        if stamps:
            self._client.put_archive(self._writer, WORK, self._archive(stamps, check))

    def _archive(self, stamps: Mapping[str, Stamp], check: Check) -> Iterator[bytes]:
        names: dict[str, list[str]] = {}  # by the member that has their data
        for path in stamps:
            names.setdefault(self._originals.get(path, path), []).append(path)
        for member, data in self._members(check):
            for path in names.pop(member.name, ()):
                member.name = path
                if not member.isdir():
                    member.mtime = stamps[path].modified_ns // 10**9
                for piece in member_pieces(member, data):
                    check()
                    yield piece
                member.type, member.linkname, member.size = tarfile.LNKTYPE, path, 0
        for volume in names:
            yield open_folder(volume, 0)
        yield TAR_END

    def unlock(self, directory: Path, folders: Mapping[str, int]) -> None:
        """Open some folders in the node's folder to all users."""
        headers = b"".join(starmap(open_folder, folders.items()))
        self._client.put_archive(self._writer, WORK, headers + TAR_END)

    def change_access(self, directory: Path, changes: Changes) -> None:
        """Change the owners of some files and folders in the node's folder."""
        self._client.put_archive(self._writer, WORK, access_archive(changes))

    def _members(self, check: Check) -> Iterator[tuple[tarfile.TarInfo, IO[bytes]]]:
        """Yield the entries with their data. Unlike `TarReader`, `tarfile` reads their owners."""
        if stat_of(self._client, self._reader, self._source) is None:
            return
        with self._open:
            archive = archive_at(self._client, self._reader, f"{self._source}/.")
            stream = io.BufferedReader(Pieces(self._open.enter_context(archive)), PIECE_BYTES)
            tar = self._open.enter_context(tarfile.TarFile.open(fileobj=stream, mode="r|"))
            while (member := tar.next()) is not None:
                check()
                tar.members.clear()  # type: ignore[attr-defined]
                data = tar.extractfile(member) if member.isreg() else None
                member.name = "/".join(names_of(member.name))
                # The other headers would override a new name or time.
                headers = member.pax_headers.items()
                member.pax_headers = {key: value for key, value in headers if ".xattr." in key}
                if member.name:
                    yield member, data or io.BytesIO()


def _version_of(header: _Header, data: IO[bytes], check: Check) -> str:
    """Identify a file without its time, which a build may renew or set to a constant."""
    digest = hashlib.sha256(ascii(tuple(header)).encode())
    while piece := data.read(PIECE_BYTES):
        check()
        digest.update(piece)
    return digest.hexdigest()[:_VERSION_CHARS]
