"""Decide what the files of a job do to those in its workspace or resumed folder. Your edits win.

Each path is compared with the version that the folder last received, and not with the file that is
there, which a job may have written. In a workspace, a version is `CONTENTS@TIME`.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors.core.files.listing import FileEntry, Read, check_path, digest_of
from actors.core.files.nesting import is_inside
from actors.errors import InvalidInput
from actors.model.job_files import FileSource
from actors.model.workspace_files import AskedFile, There

LOCAL_STATE: Final = ".jobd-workspace"  # the folder on the user's machine, which is never sent
CHANGES_FILE: Final = "changes.json"  # among a run's files, it is in a folder of the same name
REPLACED: Final = ".jobd-replaced"  # has the files that a download or an edit has replaced
MOUNT: Final = "mount:"  # begins the version of a dataset's file or a volume's link
ANSWERS_SCHEMA: Final = 13  # older nodes overlook `given_up`
_CHANGES_BYTES: Final = 64 * 2**20


class Download(msgspec.Struct, frozen=True, omit_defaults=True):
    """A download from an older run. `stamp` is that of the workspace's file then, if known."""

    file: AskedFile
    id: str
    stamp: str = ""


class LocalChanges(msgspec.Struct, frozen=True, omit_defaults=True):
    """The facts about the user's folder that its files don't show."""

    gone: frozenset[str] = frozenset()  # they were once sent, and are no longer on the disk
    given_up: dict[str, str] = {}  # the id of the answer that has deleted each path
    named: frozenset[str] = frozenset()  # they return if they were deleted as a whole
    folders: dict[str, str] = {}  # `SET@TIMES` by target; the node skips a set that it has had
    downloads: frozenset[str] = frozenset()  # they replace no file that a job has written
    # An edit may restore the very version that was sent before a download, so it gets a tag.
    edited_downloads: dict[str, str] = {}
    # The run fails if an edit would replace another version than the download that you have edited,
    # unless that edit is `yielding`. It also fails if an `older` download differs from its file.
    bases: tuple[AskedFile, ...] = ()
    yielding: frozenset[str] = frozenset()
    older: tuple[Download, ...] = ()
    own_downloads: frozenset[str] = frozenset()  # as in `Downloads`
    sets: frozenset[str] = frozenset()  # those of a resume; a later resume may inherit this list


class Downloads(msgspec.Struct, frozen=True, array_like=True):
    """Your unchanged downloads, which replace no file that a job has written.

    The folder's `own` results also stay away once a job has deleted them. The `others` fill a gap.
    """

    own: frozenset[str] = frozenset()
    others: frozenset[str] = frozenset()


class Visit(NamedTuple):
    """The circumstances in which an attempt enters a workspace."""

    path: str
    is_isolated: bool
    copies: Collection[str] = ()  # another job's artifacts; they count as written


class LastVisit(NamedTuple):
    """The last job that got its files in a workspace."""

    job_id: str
    path: str  # at which the last command saw the workspace
    was_isolated: bool  # this job, or an earlier one
    was_container: bool


def read_changes(entries: Sequence[FileEntry], read: Read) -> LocalChanges:
    """Read the set that a job's `files` have at `LOCAL_STATE`. Raises InvalidInput."""
    path = f"{LOCAL_STATE}/{CHANGES_FILE}"
    if (listed := next((entry for entry in entries if entry.path == CHANGES_FILE), None)) is None:
        return LocalChanges()
    if listed.size_bytes > _CHANGES_BYTES:
        raise InvalidInput(f"{path} is too large")
    try:
        changes = msgspec.json.decode(b"".join(map(read, listed.chunks)), type=LocalChanges)
    except msgspec.DecodeError as error:
        raise InvalidInput(f"{path} is invalid: {error}") from None
    unchecked = (download.file.path for download in changes.older)
    for listed_path in (*changes.given_up, *changes.named, *changes.folders, *unchecked):
        check_path(listed_path)
    return changes


def own_folders(changes: LocalChanges, sources: Sequence[FileSource]) -> dict[str, str]:
    """Return the `folders` that get the listed set and nothing else. A resume may add sources."""

    def is_alone(folder: str, version: str) -> bool:
        inside = [source for source in sources if is_inside((folder,), source.target)]
        return [(e.target, e.set, e.job) for e in inside] == [(folder, contents_in(version), "")]

    return {folder: it for folder, it in changes.folders.items() if is_alone(folder, it)}


def replaces(there: There, received: str | None, version: str, *, is_download: bool) -> bool:
    """Return whether a sent version takes the place of what the workspace has at its path."""
    if there == "written":  # a new time alone is no reason to discard a job's work
        is_edit = received is None or contents_in(received) != contents_in(version)
        return is_edit and not is_download
    # The place of a dataset or a volume depends on the node.
    return received != version or version.startswith(MOUNT)


def sent_contents(entry: FileEntry, tag: str) -> str:
    """Return a sent file's version without its time. `tag` is from `edited_downloads`."""
    return digest_of(msgspec.msgpack.encode(replace(entry, modified_ns=msgspec.UNSET))) + tag


def contents_in(version: str) -> str:
    """Return a version without its time."""
    return version.rpartition("@")[0] or version
