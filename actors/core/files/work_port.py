"""The ports and names with which a node handles the files of its attempts."""

from __future__ import annotations

import re
from collections.abc import AsyncGenerator, Callable
from typing import Final, Literal, NamedTuple

from actors.core.files.patterns import Patterns

WORK_ROOT: Final = "work"  # in the data directory
FINISHED: Final = ".finished"  # follows the name of a project's folder while no attempt uses it
# The names in an attempt's directory, which the node shares with the job supervisor.
FILES: Final = "files"
READY: Final = "ready"  # says that the attempt may have run
GENERATION: Final = "generation"  # of a workspace; see `core/job/files/workspace_life.py`
DIGESTS: Final = "digests"  # of the files in a workspace that have been read
FOR_WORKER: Final = "worker"
SECRETS: Final = "secrets"  # the list of its secret files, and those that a container mounts
ENTRIES: Final = "entries"
BUILD_ENTRIES: Final = "build-entries"  # the list of the files from which its image is built
ARCHIVE: Final = "artifacts.tar"
LEFT_FOLDER: Final = "folder.tar"  # the working directory, as a pool of 0.9.0 has returned it
MOUNTED: Final = "mounted"  # the kept files of a container of containerd
IN_ENGINE: Final = "in-engine"  # an empty file: Docker or Podman keeps the working directory
IN_CONTAINER: Final = "in-container"  # an empty file: only the exited container has some files
FROM_IMAGE: Final = "image"  # the id of the image whose directory is in `files`
SEEN_AT: Final = "seen-at"  # a link: the path of `files` in a container, besides /jobd/work
PARTIAL: Final = ".part"  # follows the name of a file that is still arriving

# The folders that a job may write without anyone missing them afterwards.
REPLACEABLE: Final = ("**/__pycache__", "**/.venv", "**/venv", "**/node_modules")
_REPLACEABLE: Final = Patterns(REPLACEABLE)
_BYTECODE_OR_METADATA: Final = re.compile(r"/__pycache__/|\.pyc$|\.(egg|dist)-info/|/_version\.py$")

# new: the attempt has never run. restarted: it was made ready before the machine last started.
Stage = Literal["new", "ready", "restarted"]

# Long work calls this regularly. It raises if the work has been cancelled.
Check = Callable[[], None]

# Yields the body at a URL, within the URL policy. Raises InvalidInput, which says what went wrong.
Download = Callable[[str], AsyncGenerator[bytes, None]]


def is_bytecode_or_metadata(path: str) -> bool:
    """Return whether Python writes a file merely by building or importing a project."""
    return _BYTECODE_OR_METADATA.search(f"/{path}") is not None


def is_replaceable(path: str) -> bool:
    """Return whether a file or a folder is a package or bytecode."""
    return _REPLACEABLE.covers(path) or is_bytecode_or_metadata(path)


class CopyReport(NamedTuple):
    """A job folder got a regular copy from an attempt in a pool, or a `problem` prevented that."""

    attempt: str
    at_ms: int
    problem: str
    busy: str = ""  # names the files that made the copy partial
