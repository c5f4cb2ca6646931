"""The directories that stand in for Docker's volumes and archives, which CRI lacks.

    <data>/mounts/<container>/jobd      /jobd, with the input and the output
    <data>/mounts/<container>/files     the job's files, at their paths in the container
    <data>/mounts/<container>/hosts     /etc/hosts
    <data>/volumes/<name>               a named volume
    /dev/shm/jobd-<owner>-<container>   the log, which may hold secrets, and its own /dev/shm

Every user of a container may write to the directories that it sees. The directories above them are
closed to all other users of the machine.
"""

from __future__ import annotations

import hashlib
import os
from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.spool.endpoint import seat_in, seat_suffix
from actors.backends.spool.spool import attempt_of, directory_name
from actors.folders.access_lists import keep_deletable
from actors.folders.removing import remove_tree
from actors.runners.job_supervisor.complaints import complain

MEMORY: Final = Path("/dev/shm")  # noqa: S108 - each directory there is created exclusively


class Places(NamedTuple):
    """The two directories of one container."""

    disk: Path
    memory: Path


class Directories:
    """The directories of one owner's containers."""

    def __init__(self, data: Path, owner: str) -> None:
        self._mounts = data / f"mounts{seat_suffix(seat_in(owner))}"
        self._volumes = data / "volumes"
        self._owner = owner

    def of(self, attempt: str) -> Places:
        """Return the directories of an attempt's container."""
        return Places(self._mounts / directory_name(attempt), _in_memory(self._owner, attempt))

    def create(self, attempt: str) -> None:
        """Create the directories of an attempt's container. Raises OSError, also if they exist."""
        self._mounts.mkdir(0o700, exist_ok=True)
        for directory in self.of(attempt):
            directory.mkdir(0o700)

    def remove(self, attempt: str) -> None:
        """Remove the directories of an attempt's container."""
        for directory in reversed(self.of(attempt)):
            try:
                remove_tree(directory)
            except OSError as error:
                complain(
                    f"{directory} can't be deleted ({error.strerror}); a container may have "
                    "restricted files in it"
                )

    def attempts(self) -> set[str]:
        """Return the attempts that have directories."""
        return {attempt for each in self._mounts.glob("*") if (attempt := attempt_of(each.name))}

    def volume(self, name: str) -> Path:
        """Return a named volume, which is created at its first use. Raises OSError."""
        self._volumes.mkdir(0o700, exist_ok=True)
        if not (self._volumes / name).exists():
            share(self._volumes / name)
        return self._volumes / name


def stray_mark(owner: str, attempt: str) -> Path:
    """Return the file which says that another node has stopped a container."""
    return _in_memory(owner, attempt) / "stray"


def _in_memory(owner: str, attempt: str) -> Path:
    digest = hashlib.sha256(owner.encode()).hexdigest()[:12]
    return MEMORY / f"jobd-{digest}-{directory_name(attempt)}"


def share(directory: Path, mode: int = 0o777) -> Path:
    """Provide a directory in which any user may create files. Raises OSError."""
    directory.mkdir(exist_ok=True)
    directory.chmod(mode)
    if os.geteuid() != 0:
        keep_deletable(str(directory))
    return directory
