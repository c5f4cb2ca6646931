"""The folders that a node keeps of jobs. `core/job/kept_files/folder_dates.py` has their rules.

A folder is named by the key of an attempt. The *job folder*, which all attempts and resumes of a
task with a checkpoint share, has the attempt number 0 and the id of the job that created it.
A workspace is a job folder whose creator is `workspace-<id>`.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import msgspec

from actors.model import keys
from actors.model.leftovers import SkippedCache

WORKSPACE: Final = "workspace-"


def job_folder(creator: str, task: int) -> str:
    """Return the name of a job folder."""
    return keys.attempt(creator, task, 0)


def is_job_folder(name: str) -> bool:
    """Return whether a folder outlasts attempts, instead of belonging to one."""
    return keys.attempt_parts(name)[2] == 0


def workspace_folder(workspace_id: str) -> str:
    """Return the name of a workspace's folder."""
    return job_folder(WORKSPACE + workspace_id, 0)


def workspace_named(creator: str) -> str:
    """Return the id of the workspace for which a folder's creator stands, or ""."""
    return creator.removeprefix(WORKSPACE) if creator.startswith(WORKSPACE) else ""


def is_workspace(name: str) -> bool:
    """Return whether a folder is a workspace."""
    return name.startswith(keys.ATTEMPTS + WORKSPACE)


class KeptFolder(msgspec.Struct, frozen=True):
    """A folder's marker. `kept_until` decides whether the folder outlasts `until_ms`."""

    attempt: str  # the folder's name
    until_ms: int
    is_uncollected: bool
    seen_ms: int  # when its node was last known to be running
    is_protected: bool = False
    is_left: bool = False  # it stays only because the job wrote files
    work_ms: int = 0  # how long it took to write them, if that work was costly
    size_bytes: int = 0  # 0 until it has been measured
    used_by: str = ""  # of a job folder: the last attempt that has ended in it

    @property
    def job_id(self) -> str:
        """The id of the job that created the folder."""
        return keys.attempt_parts(self.attempt)[0]

    def resumed(self, started_ms: int) -> KeptFolder:
        """Postpone the deadline by the time that the node was stopped before this start."""
        stopped_ms = max(0, started_ms - self.seen_ms)
        return msgspec.structs.replace(
            self, until_ms=self.until_ms + stopped_ms, seen_ms=self.seen_ms + stopped_ms
        )


class FolderSize(msgspec.Struct, frozen=True):
    """The space that a folder takes, and whether it is a volume of the container engine."""

    size_bytes: int
    is_in_engine: bool
    problem: str = ""  # why the size lacks that volume


class WrittenFile(NamedTuple):
    """A file or a link that a job has created or changed."""

    path: str
    size_bytes: int
    modified_ns: int


class CacheReport(msgspec.Struct, frozen=True):
    """The caches that weren't copied out of a container."""

    skipped: tuple[SkippedCache, ...] = ()


class Selection(msgspec.Struct, frozen=True):
    """The files of a kept folder that match some patterns.

    With `is_artifacts`, these are the job's own patterns, so an archive of its artifacts will do.
    With `checkpoint`, they are in that job's checkpoint directory, as the attempt has left it.
    With the id of a `move`, they are a whole job folder, except for the datasets at `patterns`.
    With `is_aside`, that move takes only the states that are set aside in the job folder.
    The `secret_places` of a working directory are left out.
    """

    attempt: str
    patterns: tuple[str, ...]
    is_artifacts: bool = False
    checkpoint: str = ""
    move: str = ""
    is_aside: bool = False
    secret_places: tuple[str, ...] = ()


class Source(NamedTuple):
    """Files of a kept folder, and the node that has them."""

    node: str
    selection: Selection
