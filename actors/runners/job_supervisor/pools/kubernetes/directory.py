"""Decide where a Pod's job starts, and where it has its files. This module does no I/O.

The holder never sees an image, and a running container can't get a mount. So where a node would put
the job's folder into the image's directory, the Pod copies that directory into the job's folder.
"""

from __future__ import annotations

import posixpath
from collections.abc import Collection
from pathlib import Path
from typing import Final, Literal, NamedTuple

from actors.core.files.kept import workspace_named
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.nesting import is_inside
from actors.core.supervisor.launch import Launch

WORK: Final = f"/{CONTAINER_WORK}"


class Directory(NamedTuple):
    """`start` is empty for the image's own directory."""

    start: str
    # The job's folder gets the files of `start`, or of the image's own directory.
    takes_code: Literal["", "always", "unless-root"] = ""
    has_artifacts_outside: bool = False  # only the job's container has them

    @property
    def is_second_mount(self) -> bool:
        """Whether the job's folder is at `start` too."""
        return bool(self.takes_code) and self.start != WORK


def directory_of(launch: Launch, mounts: Collection[str] = ()) -> Directory:
    """Return the directory of a job whose container has mounts at these paths."""
    container, work = launch.container, launch.work
    assert container is not None, "a Kubernetes pool runs only containers"
    if work is None:
        return Directory(launch.cwd or "")
    has_absolute = any(map(posixpath.isabs, work.artifacts))
    cwd = posixpath.normpath(launch.cwd) if launch.cwd else ""
    if cwd not in ("", WORK):
        is_mounted = is_inside({WORK, *mounts}, cwd)
        if launch.folder and not is_mounted and cwd != "/":
            return Directory(cwd, takes_code="always", has_artifacts_outside=has_absolute)
        copies = {path for path, _ in work.changes}
        is_outside = bool(work.artifacts) and not is_inside({WORK, *copies}, cwd)
        return Directory(cwd, has_artifacts_outside=has_absolute or is_outside)
    if not (cwd or work.has_relative_paths or (work.has_volume and not has_absolute)):
        return Directory("", has_artifacts_outside=has_absolute)
    # A command that begins with a flag has only arguments for the image's entrypoint.
    is_only_arguments = not container.command or container.command[0].startswith("-")
    runs_own_code = container.entrypoint is None and is_only_arguments
    sends_nothing = launch.folder and not cwd
    if runs_own_code or sends_nothing:
        return Directory(WORK, "always", has_absolute)
    is_workspace = launch.folder and workspace_named(Path(launch.folder).parent.name)
    return Directory(WORK, "unless-root" if is_workspace else "", has_absolute)
