"""What six kinds of actors report about themselves. Reports are never stored.

A report has no spec, input, output or secret. Nodes are given by id. A list is cut off at the
request's limit, and the field with the suffix `_total` has its full length.
"""

from __future__ import annotations

from typing import Final, Literal, TypeAlias, get_args

import msgspec

from actors import limits
from actors.model.gpu import CardState, GpuUse

SlotPhase = Literal[
    "free",
    "cut_off",
    "connecting",
    "reading",
    "preparing",
    "starting",
    "running",
    "stopping",
    "archiving",
    "collecting",
    "recording",
    "releasing",
]
IdleReason = Literal[
    "shutting_down",
    "cut_off",
    "unrecorded_cancel",
    "not_ready",
    "cluster_hold",
    "cordoned",
    "no_work",
    "no_slot",
    "no_fit",
]
CommandPhase = Literal["announced", "received", "proposed", "accepting", "recovering", "committed"]
Undecided = Literal["advance", "hand_over"]


class Report(msgspec.Struct, frozen=True):
    """Asks an actor for its report, with at most `limit` entries in each list."""

    limit: int = limits.REPORT_ITEMS


class ReportAttempt(msgspec.Struct, frozen=True):
    """Asks a scheduler for the report of the slot that holds an attempt. Fails with NotFound."""

    attempt: str


class _Report(msgspec.Struct, frozen=True, tag_field="kind"):
    pass


class SlotReport(_Report, frozen=True, kw_only=True, tag="slot"):
    """What a slot is doing for an attempt, and for how long it has been in that phase.

    A `free` slot has no `job`. `problem` says why the last try to record the result failed.
    """

    phase: SlotPhase
    phase_s: float
    job: str | None = None
    task: int = 0
    attempt: int = 0
    problem: str = ""


class SlotHolder(msgspec.Struct, frozen=True):
    """The work that has a slot. `attempt` is 0 while its claim is undecided."""

    slot: int
    job: str
    task: int
    attempt: int


class SchedulerReport(_Report, frozen=True, kw_only=True, tag="scheduler"):
    """What a scheduler holds, and why it is claiming nothing more.

    `idle_reason` is null while one of its `claims` is undecided. `conditions` keep some kinds of
    jobs from starting. `queued` counts the cluster's waiting attempts. The `skipped` nodes have
    missed their turn to claim, so this scheduler doesn't wait for them for a while.
    """

    idle_reason: IdleReason | None
    conditions: tuple[str, ...]
    queued: int
    holders: tuple[SlotHolder, ...]
    holders_total: int
    claims: tuple[SlotHolder, ...]
    claims_total: int
    skipped: tuple[str, ...]
    skipped_total: int


class OpenStep(msgspec.Struct, frozen=True):
    """An unfinished step. `items` counts the unfinished items of a map."""

    name: str
    state: str
    job: str | None = None
    items: int = 0


class RunReport(_Report, frozen=True, kw_only=True, tag="run"):
    """A pipeline run, as one voter sees it. The `owner` has the `rank` 0, and decides first.

    `undecided` is the transaction whose result the run has been awaiting for `undecided_s`: its own
    `advance`, or the `hand_over` of a step's end.
    """

    run: str
    owner: str
    rank: int | None
    steps: tuple[OpenStep, ...]
    steps_total: int
    undecided: Undecided | None
    undecided_s: float


class Follower(msgspec.Struct, frozen=True):
    """Another replica of a partition, as the owner knows it.

    `end` is null until it has joined the owner's epoch. `silent_s` is how long it has been down, or
    has left a request unanswered.
    """

    node: str
    end: int | None
    in_sync: bool
    silent_s: float
    disk_full: bool


class PartitionReport(_Report, frozen=True, kw_only=True, tag="partition"):
    """One replica of a partition, which has the offsets from `start` up to but excluding `end`.

    A majority has the records below `acknowledged`. Only the owner knows its `followers`. The role
    is `none` while this node has no usable replica.
    """

    topic: str
    partition: int
    role: Literal["owner", "follower", "none"]
    owner: str
    epoch: int
    start: int
    end: int
    acknowledged: int
    followers: tuple[Follower, ...]
    followers_total: int


class PendingCommand(msgspec.Struct, frozen=True):
    """A consensus command that a replica has heard of, and has not executed yet.

    `acknowledged_by` is known only to the replica that leads the command's current round.
    """

    id: str
    coordinator: str
    phase: CommandPhase
    ballot: int
    acknowledged_by: tuple[str, ...]
    age_s: float


class ReplicaPeer(msgspec.Struct, frozen=True):
    """Another replica. `executed` is null until it has said how many commands it has executed."""

    node: str
    linked: bool
    executed: int | None


class ReplicaReport(_Report, frozen=True, kw_only=True, tag="replica"):
    """The state of consensus on one node. The `pending` commands are listed oldest first.

    `waiting` counts the writes and reads that await their result. The `ignored` nodes have
    contradicted this replica, and are ignored until they restart.
    """

    role: str
    epoch: int
    executed: int
    waiting: int
    pending: tuple[PendingCommand, ...]
    pending_total: int
    peers: tuple[ReplicaPeer, ...]
    peers_total: int
    ignored: tuple[str, ...]
    ignored_total: int


class CardHolder(msgspec.Struct, frozen=True):
    """An attempt that has reserved GPU memory, or whose `idle_worker` keeps that reservation."""

    job: str
    task: int
    attempt: int
    memory_bytes: int
    idle_worker: bool
    use: GpuUse | None


class CardReport(msgspec.Struct, frozen=True, kw_only=True):
    """A GPU or a MIG instance. A figure is null if the driver doesn't report it."""

    uuid: str
    index: int
    name: str
    state: CardState
    reason: str
    holders: tuple[CardHolder, ...]
    holders_total: int
    load_percent: int | None = None
    used_bytes: int | None = None
    temperature_c: int | None = None


class GpusReport(_Report, frozen=True, kw_only=True, tag="gpus"):
    """A node's GPUs. `age_s` is the age of their latest measurement, or null if there is none."""

    cards: tuple[CardReport, ...]
    cards_total: int
    age_s: float | None


ActorReport: TypeAlias = (
    SchedulerReport | SlotReport | RunReport | PartitionReport | ReplicaReport | GpusReport
)
REPORT_TYPES: Final[tuple[type[msgspec.Struct], ...]] = (
    Report,
    ReportAttempt,
    *get_args(ActorReport),
)
