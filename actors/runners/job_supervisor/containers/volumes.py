"""Prepare the directories of a node that a container mounts."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path

from msgspec.structs import replace

from actors.backends.engines.volume_sources import with_checked_volumes
from actors.core.supervisor.launch import Container, Launch, Volume
from actors.core.supervisor.volume import is_name
from actors.errors import InvalidInput
from actors.folders.access_lists import keep_deletable
from actors.runners.job_supervisor.checkpoint import make_checkpoint
from actors.runners.job_supervisor.containers.problems import CannotStartError
from actors.runners.job_supervisor.containers.work import WORK, moved_to, normal_path


def with_volumes_ready(launch: Launch, note: Callable[[str], None]) -> Launch:
    """Return a launch whose volumes an engine can mount as they are. Raises CannotStartError."""
    assert launch.container is not None, "what this runner starts is a container"
    if launch.checkpoint:
        _provide_checkpoint(launch.checkpoint)
    try:
        return replace(launch, container=with_checked_volumes(launch.container, note))
    except InvalidInput as error:
        raise CannotStartError(error.message, "volume") from None


def first_directory(container: Container) -> str | None:
    """Return the target of the first volume that is a directory, other than a dataset."""
    volumes = (v for v in container.volumes if not _is_dataset(v))
    directories = (v for v in volumes if is_name(v.source) or Path(v.source).is_dir())
    return next((volume.target for volume in directories), None)


def may_be_in_volume(container: Container, target: str, path: str) -> bool:
    """Return whether the user's volume at `target` may have a file. A named volume can't tell."""
    for volume in container.volumes:
        if not volume.is_own and normal_path(volume.target) == target:
            is_readable = not is_name(volume.source) and os.access(volume.source, os.X_OK)
            return not is_readable or os.path.lexists(Path(volume.source, path))
    return False


def chosen_mounts(container: Container) -> tuple[str, ...]:
    """Return the targets of the volumes and of the folders in memory that a job has asked for."""
    volumes = (volume.target for volume in container.volumes if not volume.is_own)
    return tuple(map(normal_path, (*volumes, *container.tmpfs)))


def borrowed_mounts(container: Container) -> tuple[str, ...]:
    """Return the targets of secrets and datasets, and of the mounts that hide the node's data."""
    return tuple(normal_path(volume.target) for volume in container.volumes if _is_dataset(volume))


def with_borrowed_moved(
    container: Container, directory: str, *, keeps_originals: bool
) -> Container:
    """Mount the secrets and datasets of `WORK` in the directory that takes its place."""
    volumes = []
    for volume in container.volumes:
        if _is_dataset(volume):
            volumes.append(replace(volume, target=moved_to(directory, volume.target)))
        if keeps_originals or not _is_dataset(volume):
            volumes.append(volume)
    return replace(container, volumes=tuple(dict.fromkeys(volumes)))


def has_dataset_in_work(launch: Launch) -> bool:
    """Return whether a dataset or a secret is mounted inside a container's working directory."""
    volumes = launch.container.volumes if launch.container is not None else ()
    return any(_is_dataset(each) and each.target.startswith(f"{WORK}/") for each in volumes)


def needs_label(volume: Volume) -> bool:
    """Return whether JobD has made a volume's source, and so has to label it for SELinux."""
    return volume.is_own and volume.source != os.devnull


def _is_dataset(volume: Volume) -> bool:
    return volume.is_own and volume.read_only


def _provide_checkpoint(path: str) -> None:
    """Create a checkpoint directory for whatever user a container has. Raises CannotStartError."""
    try:
        make_checkpoint(path, 0o777)
    except OSError as error:
        raise CannotStartError(
            f"the checkpoint directory can't be created: {error.strerror}"
        ) from None
    keep_deletable(path, is_shared=True)
