"""Give a container its first directory, and the mounts that follow from that choice."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from actors.backends.spool.spool import PASSABLE
from actors.core.files.work_port import READY
from actors.core.supervisor.launch import Launch
from actors.errors import JobdError
from actors.runners.job_supervisor.containers.engine import Handle, Image, Log
from actors.runners.job_supervisor.containers.places import Places, artifact_notices, save_places
from actors.runners.job_supervisor.containers.problems import cannot
from actors.runners.job_supervisor.containers.resumable import JobFolder
from actors.runners.job_supervisor.containers.start import Start, choose_start, start_note
from actors.runners.job_supervisor.containers.volumes import (
    borrowed_mounts,
    chosen_mounts,
    with_borrowed_moved,
)
from actors.runners.job_supervisor.containers.work import WORK, files_of, is_within, normal_path
from actors.runners.job_supervisor.containers.workspace import WorkspaceFolder, is_in_workspace


def place(
    launch: Launch,
    directory: Path,
    image: Image,
    handle: Handle,
    log: Log,
    is_given_up: Callable[[], bool],
) -> tuple[Launch, str]:
    """Return a launch with its `cwd`, and the directory into which its sent files are copied.

    `directory` is that of the attempt on the node. Raises as `Handle.create` does.
    """
    try:
        kind = WorkspaceFolder if is_in_workspace(launch) else JobFolder
        folder = kind(launch, image, handle, log.warn, is_given_up) if launch.folder else None
        launch, places = _place(launch, image, handle, log, folder)
        if launch.work is not None:
            save_places(directory, places)
        elif places.keeps_all:
            _provide(directory)
            save_places(directory, places)
    except (OSError, JobdError) as error:
        raise cannot("its folder can't be written", str(error)) from None
    for notice in artifact_notices(launch, places, reads_any_path=handle.reads_any_path):
        log.warn(notice)
    return launch, places.work


def _provide(directory: Path) -> None:
    """Create the directory of a job without files. The node would sync it, and delay quick jobs."""
    for each in (directory.parent, directory):
        each.mkdir(PASSABLE, exist_ok=True)
    (directory / READY).touch()


def _place(
    launch: Launch,
    image: Image,
    handle: Handle,
    log: Log,
    folder: JobFolder | None,
) -> tuple[Launch, Places]:
    container = launch.container
    assert container is not None, "a launch of this runner has a container"
    start = _start(launch, image, handle, log, folder)
    mounts = folder.mounts_for(start) if folder is not None else []
    work = WORK
    if mounts:
        container = with_borrowed_moved(container, mounts[0].target, keeps_originals=True)
        container = replace(container, volumes=(*container.volumes, *mounts))
    elif start.is_work:
        work = start.directory
        container = with_borrowed_moved(container, work, keeps_originals=folder is not None)

    others = [start.directory]
    if normal_path(image.directory) != "/":
        others.append(normal_path(image.directory))
    places = Places(
        artifacts=launch.work.artifacts if launch.work is not None else (),
        start=start.directory,
        work=work,
        others=tuple(other for other in dict.fromkeys(others) if other != work),
        hidden=borrowed_mounts(container),
        chosen_volumes=chosen_mounts(container),
        image_volumes=tuple(map(normal_path, image.volumes)),
        keeps_all=launch.keeps_all_after_ms is not None,
        job_folder=launch.folder,
    )
    if container.build is not None and work == WORK and folder is None:
        places = replace(places, built=_built_directory(image, places))
    return replace(launch, cwd=start.directory, container=container), places


def _start(
    launch: Launch, image: Image, handle: Handle, log: Log, folder: JobFolder | None
) -> Start:
    if isinstance(folder, WorkspaceFolder):
        return folder.start_of(launch)
    job_files = {f"/{entry.path}" for entry in files_of(launch.work)}
    earlier = ""
    if folder is not None:
        job_files |= folder.sent_paths()
        earlier = folder.earlier_start()
    start = choose_start(launch, image, earlier, job_files, partial(handle.image_has_any, image))
    if text := start_note(launch, image, start):
        log.note(text)
    return start


def _built_directory(image: Image, places: Places) -> str:
    """Return where a built job works if it has a `cwd`, or "" if that is in a volume."""
    if is_within(places.start, [WORK, *places.chosen_volumes]):
        return ""
    own_directory = normal_path(image.directory)
    if own_directory != "/" and is_within(places.start, [own_directory]):
        return own_directory
    return places.start
