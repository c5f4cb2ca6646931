"""Give a name and a home to a container's user that its image knows only by number."""

from __future__ import annotations

import io
import os
import re
import tarfile
from collections.abc import Iterable
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Final

from docker.api.client import APIClient
from docker.errors import NotFound
from requests.exceptions import HTTPError

from actors.core.files.listing import FileEntry
from actors.folders.archives import TAR_END, tar_header
from actors.folders.tar_reader import TarReader
from actors.runners.job_supervisor.containers.docker.files import Pieces, archive_at
from actors.runners.job_supervisor.containers.environment import HOME

_USERS: Final = "/etc/passwd"
_MOST_BYTES: Final = 1024 * 1024


def name_user(client: APIClient, container: str, user: str, mounts: Iterable[str]) -> None:
    """Add a user to the image's list, from which Docker takes HOME unless that variable is set."""
    uid = user.partition(":")[0]
    if (
        not uid.isdecimal()
        or not int(uid)
        or any(map(PurePosixPath(_USERS).is_relative_to, mounts))
    ):
        return
    known = _users(client, container)
    if known is not None and not re.search(rf"(?m)^[^:]*:[^:]*:{uid}:".encode(), known):
        lines = (*known.splitlines(), f"jobd:x:{uid}:0::{HOME}:/bin/sh\n".encode())
        file = tarfile.TarInfo(_USERS[1:])
        file.size = len(data := b"\n".join(lines))
        home = tar_header(FileEntry(HOME[1:], "directory"), world_writable=True)
        padding = bytes(-file.size % tarfile.BLOCKSIZE)
        client.put_archive(container, "/", home + file.tobuf() + data + padding + TAR_END)


def homes_in(client: APIClient, container: str) -> list[str]:
    """Return the homes of a container's users."""
    with suppress(HTTPError):  # Podman can't read a mounted file
        return re.findall(
            r"(?m)^(?:[^:\n]*:){5}(/[^:\n]*)", os.fsdecode(_users(client, container) or b"")
        )
    return []


def _users(client: APIClient, container: str) -> bytes | None:
    """Return the list of users, or None if something unusual is in its place."""
    with suppress(NotFound), archive_at(client, container, _USERS) as pieces:
        archive = TarReader(io.BufferedReader(Pieces(pieces)))
        if not (member := next(iter(archive))).isreg() or member.size > _MOST_BYTES:
            return None
        return archive.read(member.size)
    return b""
