"""The working directory of a container: where it is, the `files` in it, and its `artifacts`.

The artifacts become a tar archive, which the node reads into a file set.
"""

from __future__ import annotations

import tarfile
from typing import Final

from actors.backends.job_supervisor.containers.engine import CopyError, Handle, Image
from actors.backends.job_supervisor.containers.problems import CannotStartError
from actors.backends.job_supervisor.incoming import incoming_artifacts
from actors.backends.job_supervisor.work_files import entries_of
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.supervisor.launch import Launch, Work

WORK: Final = f"/{CONTAINER_WORK}"


def start_directory(launch: Launch, image: Image, first_volume: str | None) -> str | None:
    """Return the directory in which a container starts; None leaves that to its image."""
    if launch.cwd:
        return launch.cwd
    if launch.work is not None and launch.work.has_volume:
        return WORK
    if image.directory not in ("", "/"):  # some builders write / into images that name none
        return None
    return first_volume if launch.work is None else launch.work.first_folder


def files_of(work: Work) -> list[FileEntry]:
    """Return the files that a container starts with. Raises CannotStartError."""
    try:
        return entries_of(work)
    except OSError as error:
        raise CannotStartError(f"its files can't be read: {error.strerror}", "files") from None


def copy_out(handle: Handle, work: Work) -> str:
    """Write the artifacts of an exited container to its attempt's directory.

    Returns why that is impossible, or an empty text. Raises EngineAwayError.
    """
    try:
        with incoming_artifacts(work) as archive:
            handle.copy_artifacts(Patterns(work.artifacts), archive)
    except (CopyError, OSError, tarfile.TarError) as error:
        why = getattr(error, "strerror", None) or error
        return f"its artifacts can't be copied out of the container ({why})"
    return ""
