"""Turn the files that a job has written in the copy of a relative volume into artifacts."""

from __future__ import annotations

import copy
import posixpath
import shutil
import tarfile
from collections.abc import Iterator, Mapping
from typing import BinaryIO

from actors.backends.job_supervisor.containers.work import WORK, is_within
from actors.core.files.caches import Caches
from actors.core.files.container_files import FROM_CONTAINER
from actors.core.files.pool_folder import is_replaceable
from actors.folders.archives import tar_padding
from actors.model.job_files import Changes


def append_changes(
    found: BinaryIO,
    base: str,
    changes: Changes,
    sent: Mapping[str, tuple[int, int]],
    archive: BinaryIO,
) -> set[str]:
    """Append the results in `found`, an archive of the folder `base`, under their names at home.

    Return their paths in the container, by which `sent` has the sizes and times of the sent files.
    """
    appended = set()
    with tarfile.open(fileobj=found, mode="r:") as tar:
        members = {posixpath.join(base, member.name): member for member in tar}
        for path in list(_results(members, changes.path, sent)):
            inner = posixpath.relpath(path, changes.path)
            _append(tar, members[path], posixpath.normpath(f"{changes.to}/{inner}"), archive)
            appended.add(path)
    return appended


def _results(
    members: Mapping[str, tarfile.TarInfo], top: str, sent: Mapping[str, tuple[int, int]]
) -> Iterator[str]:
    written = [
        path
        for path, member in members.items()
        if not member.isdir() and sent.get(path) != (member.size, int(member.mtime))
        if not is_replaceable(path[1:]) and not is_within(path, [f"{WORK}/{FROM_CONTAINER}"])
    ]
    caches = Caches((path[1:] for path in written), own=(top, *sent))
    return (path for path, cache in caches.sort(written, lambda path: path[1:]) if not cache)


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
