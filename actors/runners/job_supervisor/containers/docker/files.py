"""Copy `$JOBD_INPUT` into a container and `$JOBD_OUTPUT` out of it, as tar archives."""

from __future__ import annotations

import io
import json
import os
import posixpath
import shutil
import tarfile
from base64 import urlsafe_b64decode
from collections.abc import Iterator
from contextlib import contextmanager
from decimal import Decimal
from pathlib import Path
from typing import Any, Final

from docker.api.client import APIClient
from requests import Response
from requests.exceptions import HTTPError

from actors.backends.engines.owners import SPARE_NAME, Changes
from actors.core.files.links import MOST_LINKS
from actors.core.files.patterns import names_of
from actors.core.supervisor.launch import Launch
from actors.folders.archives import TAR_END
from actors.folders.tar_reader import TarReader
from actors.folders.walking import is_folder
from actors.runners.job_supervisor.containers.engine import CopyError
from actors.runners.job_supervisor.containers.environment import INPUT, OUTPUT
from actors.runners.job_supervisor.containers.placeholder import PLACEHOLDER, placeholder
from actors.runners.job_supervisor.output_copy import NOT_A_FILE, stand_in_output

_ANSWER_S: Final = 60.0
_STAT: Final = "X-Docker-Container-Path-Stat"
PIECE_BYTES: Final = 1024 * 1024
DIRECTORY_BIT: Final = 1 << 31  # of a mode, as the engine reports it
_LINK_BIT: Final = 1 << 27


def files(launch: Launch) -> bytes:
    """Return an archive of $JOBD_INPUT and an empty $JOBD_OUTPUT, for whatever user there is.

    An interactive job also gets its placeholder.
    """
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        directory = tarfile.TarInfo(os.path.dirname(OUTPUT)[1:])  # noqa: PTH120 - not a path here
        directory.type, directory.mode = tarfile.DIRTYPE, 0o777
        tar.addfile(directory)
        for path, mode, data in (
            (OUTPUT, 0o666, b""),
            (INPUT, 0o444, launch.input_json),
            (PLACEHOLDER, 0o555, placeholder() if launch.interactive else None),
        ):
            if data is not None:
                member = tarfile.TarInfo(path[1:])
                member.mode, member.size = mode, len(data)
                tar.addfile(member, io.BytesIO(data))
        # Closing adds padding. Podman stops reading before it, and may report a broken pipe.
        return archive.getvalue() + TAR_END


def fetch_output(client: APIClient, container: str, path: Path, most: int) -> None:
    """Copy what a container has written to $JOBD_OUTPUT, if it has, to a path of this machine."""
    found = stat_of(client, container, OUTPUT)
    if found is not None and found["size"]:
        with archive_at(client, container, OUTPUT) as pieces:
            _unpack(pieces, path, most)


@contextmanager
def archive_at(client: APIClient, container: str, path: str) -> Iterator[Iterator[bytes]]:
    """Yield the pieces of the archive of a path in a container. Raises NotFound.

    The engine answers no other request about the container until the archive has been read or its
    connection is closed. The package's `get_archive` offers no way to close it.
    """
    url = client._url("/containers/{0}/archive", container)
    headers = {"Accept-Encoding": "identity"}
    with client._get(url, params=_query(path), headers=headers, stream=True) as response:
        client._raise_for_status(response)
        yield client._stream_raw_result(response, PIECE_BYTES, False)


@contextmanager
def members_at(client: APIClient, container: str, path: str) -> Iterator[TarReader]:
    """Like `archive_at`, for the members of the archive."""
    with archive_at(client, container, path) as pieces:
        yield TarReader(io.BufferedReader(Pieces(pieces), PIECE_BYTES))


def stat_of(client: APIClient, container: str, path: str) -> dict[str, Any] | None:
    """Return the `size` and `mode` of a path in a container, or None if it doesn't exist.

    The package can only fetch a file, for which the engine starts a process.
    """
    answer = _head(client, container, path)
    if answer.status_code == 404:
        return None
    answer.raise_for_status()
    return _decoded(answer.headers[_STAT])


def link_target(client: APIClient, container: str, path: str) -> str:
    """Return the absolute path to which a link leads, even if that is missing, or else ""."""
    header = _head(client, container, path).headers.get(_STAT)
    found = _decoded(header) if header else None
    return str(found["linkTarget"]) if found and found["mode"] & _LINK_BIT else ""


def _decoded(header: str) -> dict[str, Any]:
    """Podman uses the alphabet of base64 for URLs, and Docker the usual one. This takes both."""
    return dict(json.loads(urlsafe_b64decode(header)))


def _head(client: APIClient, container: str, path: str) -> Response:
    url = client._url("/containers/{0}/archive", container)
    answer: Response = client.head(url, params=_query(path), timeout=_ANSWER_S)
    return answer


def _query(path: str) -> dict[str, bytes]:
    return {"path": path.encode(errors="surrogateescape")}  # a name in an archive may be no UTF-8


def real_path(client: APIClient, container: str, path: str) -> str:
    """Return an absolute path in a container without the links in it."""
    real, names, links = "/", names_of(path), 0
    while names:
        step = posixpath.normpath(posixpath.join(real, names.pop(0)))
        try:
            found = stat_of(client, container, step)
        except HTTPError:  # Podman can't describe a mounted file, such as a secret
            found = None
        if found is None or not found["mode"] & _LINK_BIT:
            real = step
            continue
        links += 1
        if links > MOST_LINKS:
            raise CopyError(f"{path} leads through too many symbolic links")
        names = names_of(posixpath.join(real, found["linkTarget"])) + names
        real = "/"
    return real


def open_folder(path: str, modified_ns: int) -> bytes:
    """Return the tar header of a folder that all users may change."""
    member = tarfile.TarInfo(path)
    member.type, member.mode = tarfile.DIRTYPE, 0o777
    return _header(member, modified_ns)


def access_archive(changes: Changes) -> Iterator[bytes]:
    """Yield an archive that changes owners. A file gets its owner through a hard link."""
    for found, access in changes:
        member = tarfile.TarInfo(found.path)
        member.type = tarfile.DIRTYPE
        if not is_folder(found.stat):
            member.type, member.name, member.linkname = tarfile.LNKTYPE, SPARE_NAME, found.path
        member.uid, member.gid, member.mode = access
        yield _header(member, found.stat.st_mtime_ns)
    yield TAR_END


def _header(member: tarfile.TarInfo, modified_ns: int) -> bytes:
    member.pax_headers = {"mtime": f"{Decimal(modified_ns).scaleb(-9):f}"}
    return member.tobuf(tarfile.PAX_FORMAT, "utf-8")


class Pieces(io.RawIOBase):
    """An archive that comes in pieces, as a file."""

    def __init__(self, pieces: Iterator[bytes]) -> None:
        self._pieces = pieces
        self._piece = b""

    def readable(self) -> bool:
        """Return True."""
        return True

    def readinto(self, buffer: Any) -> int:
        """Fill a buffer from the current piece, and return the number of bytes."""
        self._piece = self._piece or next(self._pieces, b"")
        size = min(len(buffer), len(self._piece))
        buffer[:size], self._piece = self._piece[:size], self._piece[size:]
        return size


def _unpack(pieces: Iterator[bytes], path: Path, most: int) -> None:
    """Extract an archive's first member, or a stand-in if it is too large or not a file."""
    archive = TarReader(io.BufferedReader(Pieces(pieces)))
    member = next(iter(archive), None)
    assert member is not None, "the engine found it"
    if not stand_in_output(path, member.size if member.isreg() else NOT_A_FILE, most):
        with path.open("wb") as target:
            shutil.copyfileobj(archive, target)
