"""Choose the directory in which a container starts."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Collection, Sequence
from typing import Final, NamedTuple

from actors.core.supervisor.launch import Container, Launch
from actors.runners.job_supervisor.containers.engine import Image
from actors.runners.job_supervisor.containers.named_scripts import named_scripts
from actors.runners.job_supervisor.containers.volumes import (
    chosen_mounts,
    first_directory,
    may_be_in_volume,
)
from actors.runners.job_supervisor.containers.work import WORK, is_within, normal_path

_PROBED_SCRIPTS: Final = 8  # each costs a request to the engine


class Start(NamedTuple):
    """A container's first directory.

    If that `is_work`, it gets the sent files and has the relative artifacts, in place of `WORK`.
    """

    directory: str
    is_work: bool = False


def choose_start(
    launch: Launch,
    image: Image,
    earlier: str,
    job_files: Collection[str],
    image_has_any: Callable[[Sequence[str]], bool],
) -> Start:
    """Return where a container starts. `earlier` is that of the last attempt in its job folder.

    `job_files` and the arguments of `image_has_any` are absolute paths in the container.
    """
    container = launch.container
    assert container is not None, "a launch of this runner has a container"
    own_directory = normal_path(image.directory)
    is_built = container.build is not None
    # Sent files must never overwrite the files in one of the user's volumes.
    may_be_work = not is_within(own_directory, [WORK, *chosen_mounts(container)])

    if chosen := launch.cwd or earlier:
        is_own_directory = normal_path(chosen) == own_directory
        return Start(normal_path(chosen), is_work=is_built and is_own_directory and may_be_work)
    if is_built:
        return Start(own_directory, is_work=may_be_work)

    usual = _usual_directory(launch, container, own_directory)
    if usual == own_directory or not may_be_work:
        return Start(usual)
    lacking = [
        normal_path(f"{own_directory}/{script}")
        for script in _own_scripts(container, image)
        if f"{usual}/{script}" not in job_files
        if not may_be_in_volume(container, usual, script)
    ]
    if lacking and image_has_any(lacking):
        return Start(own_directory, is_work=True)
    return Start(usual)


def _usual_directory(launch: Launch, container: Container, own_directory: str) -> str:
    work = launch.work
    if work is not None and work.has_relative_paths:
        return WORK
    if own_directory != "/":  # some builders write / into images that name no directory
        return own_directory
    if work is not None and work.first_folder:
        return work.first_folder
    return normal_path(first_directory(container) or "/")


def _own_scripts(container: Container, image: Image) -> list[str]:
    # Python finds the modules on its path from any directory.
    python_path = map(posixpath.normpath, image.python_path.split(":"))
    with_modules = normal_path(image.directory) not in python_path
    scripts = named_scripts(_own_command(container, image), with_modules=with_modules)
    return scripts[:_PROBED_SCRIPTS]


def _own_command(container: Container, image: Image) -> tuple[str, ...]:
    """Return the part of the command line that comes from the image."""
    if container.entrypoint is not None:
        return ()
    if container.command:
        return image.entrypoint
    return (*image.entrypoint, *image.command)


def start_note(launch: Launch, image: Image, start: Start) -> str:
    """Return a sentence for the log if a container starts away from its code or files, or ""."""
    container = launch.container
    assert container is not None, "a launch of this runner has a container"
    own_directory = normal_path(image.directory)
    if launch.cwd or start.is_work:
        return ""
    if start.directory == own_directory:
        has_files = launch.work is not None and launch.work.has_relative_paths
        if has_files and is_within(own_directory, chosen_mounts(container)):
            return f"the job starts in a volume at {own_directory}, so sent files are in {WORK}"
        return ""
    # The entrypoint of an image without a directory is a tool that runs anywhere.
    is_tool = own_directory == "/" and bool(container.command)
    if is_tool or not _own_command(container, image):
        return ""
    return (
        f"the image's command starts in {start.directory}; if it needs the image's own directory, "
        f"add `--cwd {own_directory}`"
    )
