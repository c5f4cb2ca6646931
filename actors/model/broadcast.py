"""A broadcast: one job on each of many nodes, and how their outputs become one result."""

from __future__ import annotations

from typing import Final, Literal

import msgspec

from actors.model.cause import Cause
from actors.model.spec import JobSpec

BroadcastState = Literal["running", "reducing", "succeeded", "failed", "cancelled"]
Strategy = Literal["collect", "merge", "sum", "concat", "min", "max", "avg", "js", "sql"]

BROADCAST_TERMINAL: Final = frozenset(("succeeded", "failed", "cancelled"))


class Targets(msgspec.Struct, frozen=True, array_like=True):
    """Which nodes take part. Without `count` and `percent`, all that match."""

    labels: dict[str, str] = {}
    exclude: tuple[str, ...] = ()  # names or ids
    count: int = 0
    percent: int = 0


class Policy(msgspec.Struct, frozen=True, array_like=True):
    """Where and when a broadcast's jobs start, and how many of them must succeed."""

    targets: Targets = Targets()
    include_joiners: bool = False
    stagger_ms: int = 0
    max_unavailable: int = 0  # jobs at a time; 0: all
    wait_for_all: bool = True
    timeout_ms: int = 600_000
    min_success: int | str = "100%"


class Reduce(msgspec.Struct, frozen=True, array_like=True):
    """How outputs are combined; `query` belongs to the strategy `sql`."""

    strategy: Strategy = "collect"
    query: str = ""


class BroadcastSpec(msgspec.Struct, frozen=True):
    """A normalized broadcast request. `reducer` is the job for the strategy `js`."""

    job: JobSpec
    policy: Policy
    reduce: Reduce
    reducer: JobSpec | None


class Member(msgspec.Struct, frozen=True, array_like=True):
    """One node of a broadcast. Once `missing` gives a reason, its job no longer counts."""

    node: str
    name: str
    job: str = ""
    missing: str = ""


class Broadcast(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """broadcast/<id>. Its jobs are made from spec/<id>, a reducer from spec/<id>/reducer."""

    state: BroadcastState
    since_ms: int  # when this state began
    created_ms: int
    name: str
    type: str
    policy: Policy
    reduce: Reduce
    members: tuple[Member, ...]  # by name
    principal: str
    trace: str = ""
    cause: Cause | None = None
    next_start_ms: int = 0  # with a stagger, no job starts before
    reducer_job: str = ""
    result_digest: str = ""  # of content
    reason: str = ""
    detail: str = ""


MemberState = Literal["pending", "running", "ok", "failed", "missing"]


class NodeCounts(msgspec.Struct, frozen=True):
    """Counts of a broadcast's nodes. `needed` nodes must succeed. `pending` includes running."""

    total: int
    needed: int
    ok: int
    failed: int
    missing: int
    pending: int
