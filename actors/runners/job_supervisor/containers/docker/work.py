"""Copy a job's `files` into its container, as a streamed archive.

The working directory is a volume of the engine, which every user may write to. Nothing of the node
is mounted, so the container's users own nothing there.

If the image's directory takes its place, /jobd/work is a link to that directory. The volume then
stays empty until the files that the job wrote have to outlast the container.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from itertools import takewhile
from pathlib import Path, PurePosixPath
from typing import Any, Final

from docker.api.client import APIClient
from msgspec.structs import replace

from actors.backends.chunk_store import ChunkReader
from actors.backends.disks.disk import check_room
from actors.backends.job_folders.sent_files import read_sent
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry, Read
from actors.core.supervisor.launch import Launch, Work
from actors.errors import JobdError
from actors.folders.archives import TAR_END, tar_header, tar_pieces
from actors.folders.packing import pack
from actors.folders.walking import walk
from actors.limits import FILE_SILENT_S
from actors.runners.job_supervisor.containers.docker.files import (
    DIRECTORY_BIT,
    stat_of,
)
from actors.runners.job_supervisor.containers.docker.names import volume_prefix
from actors.runners.job_supervisor.containers.problems import CannotStartError
from actors.runners.job_supervisor.containers.volumes import chosen_mounts
from actors.runners.job_supervisor.containers.work import WORK, files_of, is_within, moved_to

_UNUSED_VOLUME: Final = "/jobd/.kept"


def is_work_volume(volume: str, attempt: str) -> bool:
    """Return whether a volume was made as an attempt's working directory."""
    return volume.startswith(volume_prefix(attempt)) and volume.endswith("work")


def work_mount(prefix: str, labels: Mapping[str, str], work_at: str) -> dict[str, Any]:
    """Return the mount of a container's working directory."""
    return {
        "Type": "volume",
        "Source": f"{prefix}work",
        "Target": WORK if work_at == WORK else _UNUSED_VOLUME,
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
    _put(client, container, work, entries, ChunkReader(Path(work.chunks)).read, is_given_up)


def lay_over(
    client: APIClient,
    container: str,
    launch: Launch,
    directory: str,
    is_given_up: Callable[[], bool],
) -> list[str]:
    """Like `copy_in`, with a directory of the image in place of `WORK`.

    Returns the files that are left out, because they would land in one of the job's volumes.
    """
    work = launch.work
    assert work is not None, "only a job with files gets them"
    assert launch.container is not None, "a launch of this runner has a container"
    entries = files_of(work)
    read: Read = ChunkReader(Path(work.chunks)).read
    if launch.folder:  # which can't be mounted at /
        copy_in(client, container, work, is_given_up)
        entries, read = _sent_to(Path(launch.folder))

    volumes, moved, left_out = chosen_mounts(launch.container), [], []
    for entry in entries:
        path = moved_to(directory, f"/{entry.path}")
        if is_within(f"/{entry.path}", [WORK]) and is_within(path, volumes):
            left_out.append(replace(entry, path=path))
        elif entry.path != CONTAINER_WORK:
            moved.append(replace(entry, path=path[1:]))
    moved = _without_existing_tops(client, container, moved)
    if launch.container.build is None and directory != "/":
        # Any user can write to `WORK`, and a job with a ready image may rely on that.
        moved += _without_existing_tops(client, container, [FileEntry(directory[1:], "directory")])
    if not launch.folder:
        moved.append(FileEntry(CONTAINER_WORK, "link", target=directory))
    _put(client, container, work, moved, read, is_given_up)
    has_files = any(entry.kind != "directory" for entry in left_out)  # not only output folders
    return [entry.path for entry in left_out] if has_files else []


def _sent_to(top: Path) -> tuple[list[FileEntry], Read]:
    """Return the files that were sent to a resumable job's folder, and their reader."""
    sent = {f"{CONTAINER_WORK}/{path}" for path in read_sent(top.parent).files}
    try:
        packed = pack(walk(top, CONTAINER_WORK, keep=lambda path, _: path in sent))
    except JobdError as error:
        raise CannotStartError(f"its files can't be read: {error.message}", "files") from None
    return packed.entries, packed.read


def _put(
    client: APIClient,
    container: str,
    work: Work,
    entries: list[FileEntry],
    read: Read,
    is_given_up: Callable[[], bool],
) -> None:
    if not entries:
        return
    size_bytes = sum(entry.size_bytes for entry in entries)
    if why := lack_of_room(client, Path(work.directory), size_bytes):
        raise CannotStartError(f"its files can't be copied into the container: {why}", "files")
    failures: list[JobdError] = []

    def archive() -> Iterator[bytes]:
        pieces = tar_pieces(entries, read, world_writable=True)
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


def lack_of_room(client: APIClient, directory: Path, size_bytes: int) -> str:
    """Return why files don't fit on the node's disk, if the engine keeps its volumes there too."""
    try:
        check_room(directory, size_bytes)
    except OSError as error:
        root = Path(client.info()["DockerRootDir"])
        with suppress(OSError):  # the engine runs in a virtual machine, for example
            if root.stat().st_dev == directory.stat().st_dev:
                return str(error.strerror)
    return ""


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
            not found["mode"] & DIRECTORY_BIT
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
