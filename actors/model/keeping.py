"""The stored records that say how long a job's results stay, and when and why they went."""

from __future__ import annotations

from typing import Final, Literal

import msgspec

FOREVER_MS: Final = 1 << 62  # later than every deadline

ResultKind = Literal["artifacts", "folder", "checkpoint", "logs", "output"]
Reason = Literal["age", "share", "limit", "disk", "replaced", "pruned", "record"]
FolderId = tuple[int, int]  # the task and the attempt, which is 0 for a job folder


class Keep(msgspec.Struct, frozen=True, array_like=True):
    """keep/<job>: the promise of `jobctl job keep`, which holds this many `tasks` in the store."""

    until_ms: int
    tasks: int = 1


class Deletion(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """deleted/<job>/<kind>: the latest deletion of a costly result. It outlives the job's record.

    `node` is the id of the node that lacked room or had the files, or "". `folders` are all that
    the job has lost, or empty if that is unknown. They need no schema for that reason.
    """

    kind: ResultKind
    reason: Reason
    at_ms: int
    size_bytes: int = 0
    node: str = ""
    was_promised: bool = False
    is_for_new_files: bool = False  # the node lacked room in its share for files, not on its disk
    folders: tuple[FolderId, ...] = ()


class Uptime(msgspec.Struct, frozen=True, array_like=True):
    """uptime/<node>: when each of the latest hours ended in which a node was up."""

    hours: tuple[int, ...]
