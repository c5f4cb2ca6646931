"""Decide what the files of a run do to those in its workspace. Your edits win.

Each path is compared with the version that the workspace last received, and not with the file that
is there, which a job may have written. A version is `CONTENTS@TIME`.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

import msgspec

from actors.core.files.listing import FileEntry, Read
from actors.errors import InvalidInput
from actors.model.notice import Notice
from actors.model.workspace_files import AskedFile, There

LOCAL_STATE: Final = ".jobd-workspace"  # the folder on the user's machine, which is never sent
CHANGES_FILE: Final = "changes.json"  # among a run's files, it is in a folder of the same name
REPLACED: Final = ".jobd-replaced"  # has the files that a download or an edit has replaced
MOUNT: Final = "mount:"  # begins the version of a dataset's file or a volume's link
_CHANGES_BYTES: Final = 64 * 2**20


class Download(msgspec.Struct, frozen=True, omit_defaults=True):
    """A file that you have downloaded. It `is_artifact` if `--from-job` can bring it too."""

    file: AskedFile
    job_id: str
    is_artifact: bool = False


class LocalChanges(msgspec.Struct, frozen=True, omit_defaults=True):
    """The facts about the user's folder that its files don't show."""

    gone: frozenset[str] = frozenset()  # they were once sent, and are no longer on the disk
    downloads: frozenset[str] = frozenset()  # unchanged results of jobs outside the workspace
    # An edit may restore the very version that was sent before the download of this job.
    edited_downloads: dict[str, str] = {}
    # Ignored paths, each with a digest of your files as this run or an earlier run has sent them.
    sends: dict[str, str] = {}
    relies_on: dict[str, str] = {}
    unchecked: tuple[Download, ...] = ()  # the client couldn't learn whether the run gets them
    own_downloads: frozenset[str] = frozenset()  # unchanged results of the workspace, for an image


class Visit(NamedTuple):
    """The circumstances in which an attempt enters a workspace."""

    path: str
    is_isolated: bool
    notices: tuple[Notice, ...] = ()
    changes: LocalChanges = LocalChanges()
    copies: Collection[str] = ()  # another job's artifacts; they count as written


class LastVisit(NamedTuple):
    """The last job that got its files in a workspace."""

    job_id: str
    path: str  # at which the last command saw the workspace
    was_isolated: bool  # this job, or an earlier one
    was_container: bool


def take_changes(entries: Sequence[FileEntry], read: Read) -> tuple[list[FileEntry], LocalChanges]:
    """Separate a run's files from the changes that are sent among them. Raises InvalidInput."""
    files = [entry for entry in entries if entry.path.partition("/")[0] != LOCAL_STATE]
    path = f"{LOCAL_STATE}/{CHANGES_FILE}"
    if (listed := next((entry for entry in entries if entry.path == path), None)) is None:
        return files, LocalChanges()
    if listed.size_bytes > _CHANGES_BYTES:
        raise InvalidInput(f"{path} is too large")
    try:
        return files, msgspec.json.decode(b"".join(map(read, listed.chunks)), type=LocalChanges)
    except msgspec.DecodeError as error:
        raise InvalidInput(f"{path} is invalid: {error}") from None


def replaces(there: There, received: str | None, version: str, *, is_download: bool) -> bool:
    """Return whether a sent version takes the place of what the workspace has at its path."""
    if there == "written":  # a new time alone is no reason to discard a job's work
        is_edit = received is None or _contents(received) != _contents(version)
        return is_edit and not is_download
    # The place of a dataset or a volume depends on the node.
    return received != version or version.startswith(MOUNT)


def is_deleted(path: str, received: str, changes: LocalChanges) -> bool:
    """Return whether a file that a run doesn't send goes, provided that no job has written it."""
    return path in changes.gone or received.startswith(MOUNT)


def _contents(version: str) -> str:
    return version.rpartition("@")[0] or version
