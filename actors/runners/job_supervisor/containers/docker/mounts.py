"""Build a container's mounts: host paths that the operator allows, and the engine's volumes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from actors.core.supervisor.launch import Container, Volume
from actors.core.supervisor.volume import is_name
from actors.runners.job_supervisor.containers.problems import CannotStartError
from actors.runners.job_supervisor.containers.volumes import needs_label
from actors.runners.job_supervisor.containers.work import normal_path

_LABELS: Final = {"": "", "shared": "z", "private": "Z"}  # as the engines write them


def mounts(container: Container, *, has_selinux: bool = False) -> list[dict[str, Any]]:
    """Return its volumes as the engine takes them. Raises CannotStartError."""
    return [
        _mount(volume, "z" if has_selinux and needs_label(volume) else _LABELS[volume.selinux])
        for volume in container.volumes
    ]


def _mount(volume: Volume, label: str) -> dict[str, Any]:
    source = volume.source
    mount = {
        "Type": "volume" if is_name(source) else "bind",
        "Source": source,
        "Target": volume.target,
        "ReadOnly": volume.read_only,
    }
    if not label:
        return mount
    if ":" in source + volume.target:
        raise CannotStartError(
            f"the volume {source} can't get an SELinux label, because one of its paths contains a "
            "colon; rename that directory",
            "volume",
        )
    return mount | {"Label": label}


def tmpfs_mounts(container: Container) -> list[dict[str, Any]]:
    """Return its directories in memory, which every user may write to."""
    return [
        {"Type": "tmpfs", "Target": path, "TmpfsOptions": {"SizeBytes": size, "Mode": 0o1777}}
        for path, size in container.tmpfs.items()
    ]


def image_mounts(
    paths: Sequence[str],
    given: Sequence[Mapping[str, Any]],
    labels: Mapping[str, str],
    prefix: str,
) -> list[dict[str, Any]]:
    """Return the mounts that an image asks for and the job doesn't give.

    The engine would make them by itself, but without labels: if it is killed while it makes or
    removes the container, nobody could tell whose they are. One that stops makes a volume and
    forgets its labels, so the name tells it, too.
    """
    targets = {normal_path(mount["Target"]) for mount in given}
    return [
        {
            "Type": "volume",
            "Source": f"{prefix}{number}",
            "Target": path,
            "VolumeOptions": {"Labels": labels},
        }
        for number, path in enumerate(paths)
        if normal_path(path) not in targets
    ]


def engine_mount(socket: str) -> dict[str, Any]:
    """Return the mount that lets a container use the engine, where its programs look for it."""
    return {"Type": "bind", "Source": socket, "Target": "/var/run/docker.sock"}
