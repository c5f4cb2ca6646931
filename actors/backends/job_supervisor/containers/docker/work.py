"""Copy a job's `files` into its container, and its `artifacts` out of it, as streamed archives.

The working directory is a volume of the engine, which every user may write to. Nothing of the node
is mounted, so the container's users own nothing there.
"""

from __future__ import annotations

import io
import os
import posixpath
import tarfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from itertools import takewhile
from pathlib import Path, PurePosixPath
from typing import Any, BinaryIO, Final

from docker.api.client import APIClient
from docker.errors import NotFound
from requests.exceptions import HTTPError

from actors.backends.disk import check_room
from actors.backends.job_supervisor.containers.docker.files import (
    PIECE_BYTES,
    Pieces,
    archive_at,
    stat_of,
)
from actors.backends.job_supervisor.containers.docker.names import volume_prefix
from actors.backends.job_supervisor.containers.problems import CannotStartError
from actors.backends.job_supervisor.containers.work import WORK, files_of
from actors.backends.job_supervisor.work_files import archive_of
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.supervisor.launch import Launch, Work
from actors.errors import JobdError
from actors.folders.archives import TAR_END, tar_header
from actors.folders.tar_reader import TarReader
from actors.limits import FILE_SET_ENTRIES, FILE_SILENT_S

_DIRECTORY_BIT: Final = 1 << 31  # of a mode, as the engine reports it

_Members = Iterator[tuple[tarfile.TarInfo, TarReader]]  # each with the reader of its data


def is_work_volume(volume: str, attempt: str) -> bool:
    """Return whether a volume was made as an attempt's working directory."""
    return volume.startswith(volume_prefix(attempt)) and volume.endswith("work")


def work_mount(prefix: str, labels: Mapping[str, str]) -> dict[str, Any]:
    """Return the mount of a container's working directory."""
    return {
        "Type": "volume",
        "Source": f"{prefix}work",
        "Target": WORK,
        "VolumeOptions": {"Labels": labels},
    }


def give_folder_to_root(client: APIClient, container: str, launch: Launch) -> None:
    """Let root own a resumable job's mounted folder if it runs the job, as it owns a work volume.

    Programs such as Git refuse to work in another user's directory. The node keeps its access.
    """
    if not launch.folder or Path(launch.folder).stat().st_uid != os.geteuid():
        return
    user = client.inspect_container(container)["Config"].get("User", "")
    if user.partition(":")[0] in ("", "0", "root"):
        header = tar_header(FileEntry(CONTAINER_WORK, "directory"), world_writable=True)
        client.put_archive(container, "/", header + TAR_END)


def copy_in(client: APIClient, container: str, work: Work, is_given_up: Callable[[], bool]) -> None:
    """Copy a job's files into its container. Raises CannotStartError, and the engine's errors."""
    entries = _without_existing_tops(client, container, files_of(work))
    _check_room(client, Path(work.directory), sum(entry.size_bytes for entry in entries))
    failures: list[JobdError] = []

    def archive() -> Iterator[bytes]:
        pieces = archive_of(work, entries, world_writable=True)
        try:
            yield from takewhile(lambda _: not is_given_up(), pieces)
        except JobdError as error:
            failures.append(error)

    url = client._url("/containers/{0}/archive", container)
    answer = client.put(url, params={"path": "/"}, data=archive(), timeout=FILE_SILENT_S)
    if failures:
        raise CannotStartError(f"its files can't be read: {failures[0].message}", "files")
    if not answer.ok and not is_given_up():
        why = answer.text.strip()
        raise CannotStartError(f"its files can't be copied into the container: {why}", "files")


def _check_room(client: APIClient, directory: Path, size_bytes: int) -> None:
    """Refuse files that would fill the node's disk, if the engine keeps its volumes there too."""
    try:
        check_room(directory, size_bytes)
    except OSError as error:
        root = Path(client.info()["DockerRootDir"])
        with suppress(OSError):  # the engine runs in a virtual machine, for example
            if root.stat().st_dev == directory.stat().st_dev:
                why = f"its files can't be copied into the container: {error.strerror}"
                raise CannotStartError(why, "files") from None


def _without_existing_tops(
    client: APIClient, container: str, entries: list[FileEntry]
) -> list[FileEntry]:
    """Leave existing folders, such as `/etc`, as they are when files are put into them.

    The folder in which the container starts is made writable, unless it lies in a job's volume.
    """
    paths = {entry.path for entry in entries}

    def stays_as_it_is(path: str) -> bool:
        if (found := stat_of(client, container, path)) is None:
            return False
        inspected = client.inspect_container(container)
        mounted = (PurePosixPath(mount["Destination"]) for mount in inspected["Mounts"])
        return (
            not found["mode"] & _DIRECTORY_BIT
            or inspected["Config"]["WorkingDir"].rstrip("/") != path
            or any(map(PurePosixPath(path).is_relative_to, mounted))
        )

    return [
        entry
        for entry in entries
        if entry.kind != "directory"
        or entry.path == CONTAINER_WORK
        or entry.path.rpartition("/")[0] in paths
        or not stays_as_it_is(f"/{entry.path}")
    ]


def write_artifacts(client: APIClient, container: str, patterns: Patterns, file: BinaryIO) -> None:
    """Write the artifacts of an exited container to a tar archive. Raises as its client does."""
    try:
        _write_archive(client, container, patterns.roots(), patterns, file)
    except HTTPError:  # Podman fails on some paths that are links, but not on their folder
        file.truncate(file.seek(0))
        _write_archive(client, container, [""], patterns, file)


def _write_archive(
    client: APIClient, container: str, roots: list[str], patterns: Patterns, file: BinaryIO
) -> None:
    with tarfile.open(fileobj=file, mode="w", copybufsize=PIECE_BYTES) as archive:  # type: ignore[call-overload]
        links: dict[str, str] = {}
        for root in roots:
            if _has_folders_above(client, container, root):
                for link, target in _copy_matches(client, container, root, patterns, archive):
                    if len(links) < FILE_SET_ENTRIES:  # the node refuses an archive with more
                        links[link] = target
        if links:
            root = "" if roots == [""] else posixpath.commonpath(list(links.values()))
            while not _has_folders_above(client, container, root):
                root = posixpath.dirname(root)
            with _members(client, container, root) as members:
                _copy_targets(members, links, archive)


def _has_folders_above(client: APIClient, container: str, root: str) -> bool:
    """Return whether only real folders lead to a path. The engine would follow links."""
    names = root.split("/")
    above = ("/".join((WORK, *names[:count])) for count in range(1, len(names)))
    found = (stat_of(client, container, path) for path in above)
    return all(each is not None and each["mode"] & _DIRECTORY_BIT for each in found)


def _copy_matches(
    client: APIClient, container: str, root: str, patterns: Patterns, archive: tarfile.TarFile
) -> Iterator[tuple[str, str]]:
    """Copy the artifacts at a path, and yield each link whose target is missing among them."""
    without_data: list[str] = []  # hard links whose data came with a name that is no artifact
    with _members(client, container, root) as members:
        for member, source in members:
            path = member.name
            if not patterns.covers(path):
                continue
            if member.islnk() and not patterns.covers(member.linkname):
                if len(without_data) <= FILE_SET_ENTRIES:  # enough for the node to refuse them
                    without_data.append(path)
                continue
            _add(archive, member, source)
            if member.issym() and (target := patterns.missed_target(path, member.linkname)):
                yield path, target
    for path in without_data:  # the engine sends one archive of a container at a time
        yield from _copy_matches(client, container, path, patterns, archive)


def _copy_targets(members: _Members, links: Mapping[str, str], archive: tarfile.TarFile) -> None:
    """Add the files behind links under the links' names, for which the last member counts."""
    names: dict[str, list[str]] = {}
    for link, target in links.items():
        names.setdefault(target, []).append(link)
    for member, source in members:
        if member.isreg() and member.name in names:
            member.name, *others = names[member.name]
            _add(archive, member, source)
            for other in map(tarfile.TarInfo, others):
                other.type, other.linkname = tarfile.LNKTYPE, member.name
                _add(archive, other, source)


def _add(archive: tarfile.TarFile, member: tarfile.TarInfo, source: TarReader) -> None:
    archive.addfile(member, source)
    archive.members.clear()  # type: ignore[attr-defined]


@contextmanager
def _members(client: APIClient, container: str, root: str) -> Iterator[_Members]:
    """Give the entries at or below a path, which may be missing."""
    path = f"{WORK}/{root}".rstrip("/")
    with ExitStack() as stack:
        try:
            pieces = stack.enter_context(archive_at(client, container, path))
        except NotFound:
            yield iter(())
        else:
            yield _renamed(TarReader(io.BufferedReader(Pieces(pieces), PIECE_BYTES)), root)


def _renamed(source: TarReader, root: str) -> _Members:
    """Yield the entries of the archive of a path, named by their paths in the working directory."""

    def path_of(name: str) -> str:
        """The engine's archive has the last name of the root at its top."""
        return f"{root}/{name.partition('/')[2]}".strip("/")

    for member in source:
        member.name = path_of(member.name)
        member.linkname = path_of(member.linkname) if member.islnk() else member.linkname
        if member.name:
            yield member, source
