"""The directories of a node that a container may see."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

from actors.backends.job_supervisor.checkpoint import keep_deletable, make_checkpoint
from actors.backends.job_supervisor.containers.problems import CannotStartError
from actors.core.supervisor.supervisor_protocol import Container, Volume
from actors.core.supervisor.volume import is_name, is_relative


def source_of(volume: Volume, roots: Sequence[str]) -> str:
    """Return the path on the node that a volume shows. Raises CannotStartError."""
    given = f"the volume's source {volume.source}"
    if is_relative(volume.source):
        raise CannotStartError(
            f"{given} is a relative path, which a node can't resolve; use an absolute path, or "
            "submit the file with `jobctl job create -f`, which resolves it",
            "volume",
        )
    try:
        source = Path(os.path.expanduser(volume.source)).resolve(strict=True)  # noqa: PTH111
    except OSError as error:
        raise CannotStartError(
            f"{given} can't be used ({error.strerror}); create it on this node first", "volume"
        ) from None
    if not any(source.is_relative_to(os.path.realpath(root)) for root in roots):
        allowed = ", ".join(roots) or "none"
        raise CannotStartError(
            f"{given} is outside the directories that containers may mount on this node "
            f"({allowed}); an operator can add it to execution.container.volume_roots",
            "volume",
        )
    return str(source)


def check_label(source: str) -> None:
    """Raise CannotStartError if a path must not get an SELinux label."""
    if Path.home().resolve().is_relative_to(source):
        raise CannotStartError(
            f"an SELinux label on {source} would lock programs such as sshd out of the home "
            "directory of the node's user; mount a directory below it",
            "volume",
        )


def first_directory(container: Container) -> str | None:
    """Return the target of the first volume that is a directory. Raises CannotStartError."""
    directories = (
        volume.target
        for volume in container.volumes
        if is_name(volume.source) or Path(source_of(volume, container.volume_roots)).is_dir()
    )
    return next(directories, None)


def provide_checkpoint(path: str) -> None:
    """Create a checkpoint directory for whatever user a container has. Raises CannotStartError."""
    try:
        make_checkpoint(path, 0o777)
    except OSError as error:
        raise CannotStartError(
            f"the checkpoint directory can't be created: {error.strerror}"
        ) from None
    keep_deletable(path)
