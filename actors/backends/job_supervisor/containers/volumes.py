"""Prepare the directories of a node that a container mounts."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path

from msgspec.structs import replace

from actors.backends.job_supervisor.checkpoint import keep_deletable, make_checkpoint
from actors.backends.job_supervisor.containers.problems import CannotStartError
from actors.backends.job_supervisor.containers.work import WORK
from actors.backends.volume_sources import with_checked_volumes
from actors.core.supervisor.launch import Container, Launch, Volume
from actors.core.supervisor.volume import is_name
from actors.errors import InvalidInput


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
    keep_deletable(path)
