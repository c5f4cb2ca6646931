"""The cause of a job or run: what started it, and how long the chain of causes is."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

CauseKind = Literal[
    "request",
    "schedule",
    "backfill",
    "event",
    "webhook",
    "run",
    "retry",
    "hook",
    "job",
    "broadcast",
    "stream",
]


class Cause(msgspec.Struct, frozen=True, array_like=True):
    """The direct cause of a job, a run or an event.

    `id` is `<schedule>@<nominal time>` for a schedule or a backfill, `<revision>-<k>` for an event,
    and `<path>/<delivery id>` for a webhook. For a stream it is `<topic>/<partition>/<first
    offset>-<last offset>`, followed by `/<job>` if a job produced the records. Otherwise it is the
    id of the run, broadcast or job.

    `depth` counts the earlier links that JobD started by itself, and not those that jobs submitted.
    """

    kind: CauseKind
    id: str
    depth: int = 0
    via: tuple[str, ...] = ()  # keys of the triggers and hooks that the chain went through


def retried(id_: str, behind: Cause | None) -> Cause:
    """Return the cause of a retry or a rerun, which takes the original's place in its chain."""
    return Cause("retry", id_, behind.depth, behind.via) if behind else Cause("retry", id_)


class _CauseObject(msgspec.Struct, frozen=True):
    """A cause as an object: in the data of an event, and in the history."""

    kind: CauseKind
    id: str
    depth: int = 0
    via: tuple[str, ...] = ()


def read_cause(told: Any) -> Cause | None:
    """Convert an object to a Cause. Return None if it doesn't have a cause's fields."""
    try:
        read = msgspec.convert(told, _CauseObject)
    except msgspec.ValidationError:
        return None
    return Cause(read.kind, read.id, read.depth, read.via)
