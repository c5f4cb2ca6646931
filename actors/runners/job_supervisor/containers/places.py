"""The folders of a container that may have artifacts.

They are saved before the start, because another job supervisor may have to collect the artifacts.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import msgspec

from actors.backends.job_folders.work_files import folder_stamps, listed_in
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import BUILD_ENTRIES, ENTRIES
from actors.core.supervisor.launch import Launch
from actors.folders.archives import time_in_archive
from actors.model.notice import Notice
from actors.runners.job_supervisor.containers.work import WORK, is_within, moved_to, normal_path

_FILE: Final = "places"  # in the attempt's directory
_IN_MEMORY: Final = ("/dev", "/proc", "/sys")


class Places(msgspec.Struct, frozen=True, kw_only=True):
    """The patterns of a job's artifacts, and normal paths in its container."""

    artifacts: tuple[str, ...] = ()
    start: str = WORK
    work: str = WORK  # has the relative artifacts
    others: tuple[str, ...] = ()  # are searched if the job wrote no match in `work`
    hidden: tuple[str, ...] = ()  # secrets, datasets and the node's own data
    chosen_volumes: tuple[str, ...] = ()
    image_volumes: tuple[str, ...] = ()
    built: str = ""  # has a built job's code, if `work` doesn't
    keeps_all: bool = False  # if its work is costly
    job_folder: str = ""  # on the node, if the job is resumable


def code_directory(places: Places) -> str:
    """Return the directory of the image in which the job has its code, or ""."""
    return places.work if places.work != WORK else places.built


def save_places(directory: Path, places: Places) -> None:
    """Save the places of an attempt. Raises OSError."""
    (directory / _FILE).write_bytes(msgspec.msgpack.encode(places))


def read_places(directory: Path) -> Places:
    """Return the places of an attempt. Earlier releases saved none, and used only `WORK`."""
    try:
        return msgspec.msgpack.decode((directory / _FILE).read_bytes(), type=Places)
    except (OSError, msgspec.DecodeError):
        return Places()


def sent_stamps(directory: Path, places: Places) -> dict[str, tuple[int, int]]:
    """Return the size and the time of each file that was copied into a container, by its path."""
    stamps = {
        f"/{e.path}": (e.size_bytes, time_in_archive(e)) for e in listed_in(directory / ENTRIES)
    }
    if places.job_folder and places.work != WORK:  # the folder can't be mounted at /
        stamps |= folder_stamps(places.job_folder)
    return {moved_to(places.work, path): stamp for path, stamp in stamps.items()}


def built_stamps(directory: Path, places: Places) -> dict[str, tuple[int, int]]:
    """Like `sent_stamps`, for the files of a job's build if they were copied to its code."""
    code = code_directory(places)
    entries = listed_in(directory / BUILD_ENTRIES) if code else ()
    return {posixpath.join(code, e.path): (e.size_bytes, time_in_archive(e)) for e in entries}


def artifact_notices(launch: Launch, places: Places, *, reads_any_path: bool) -> Iterator[Notice]:
    """Yield a notice for each artifact that JobD can't collect, or that a resume won't find."""
    container, work = launch.container, launch.work
    if container is None or work is None:
        return
    in_memory = (*_IN_MEMORY, *map(normal_path, container.tmpfs))
    lasting = [normal_path(volume.target) for volume in container.volumes]
    readable = [WORK, *(normal_path(path) for path, _ in work.changes)]  # on any engine
    for pattern in work.artifacts:
        (root,) = Patterns([posixpath.join(launch.cwd or WORK, pattern)]).roots()
        path = f"/{root}"
        if is_within(path, places.hidden):
            yield _uncollectable(
                f"JobD won't collect {path}, because secrets and datasets are never artifacts",
                "write these files to another folder",
            )
        elif is_within(path, in_memory):
            yield _uncollectable(
                f"JobD can't collect {path}, which is in memory and goes when the container exits",
                "write these files to another folder",
            )
        elif path == WORK and places.work != WORK and not launch.folder:
            yield _uncollectable(
                f"JobD can't collect {WORK}, which is only a link to {places.work} in this "
                "container",
                "name the files by a relative path",
            )
        elif not reads_any_path and not is_within(path, readable):
            yield _uncollectable(
                f"JobD can't collect {path} with this node's containerd",
                f"write these files to {WORK}, or run the job on a node with Docker or Podman",
            )
        elif launch.folder and posixpath.isabs(pattern) and not is_within(path, lasting):
            yield Notice(
                "not_kept_for_resume",
                f"the next attempt won't find {path}, which is outside the job's folder",
                "to resume from these files, save them in the working directory or in a volume",
            )


def _uncollectable(text: str, remedy: str) -> Notice:
    return Notice("uncollectable_artifact", text, remedy)
