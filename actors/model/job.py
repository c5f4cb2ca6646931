"""The stored records of jobs, tasks and attempts. `actors/core/job` defines how they change."""

from __future__ import annotations

from typing import Final, Literal

import msgspec

from actors.model.cache_lookup import CacheLookup
from actors.model.call import ChildInputs
from actors.model.cause import Cause
from actors.model.end_cause import EndCause
from actors.model.gpu import GpuGrant
from actors.model.leftovers import Leftovers
from actors.model.metric import Metric
from actors.model.notice import Notice
from actors.model.saved_place import WorkNode
from actors.model.used_image import UsedImage

JobState = Literal[
    "scheduled", "waiting", "pending", "running", "succeeded", "failed", "cancelled", "expired"
]
Outcome = Literal["succeeded", "failed", "lost", "superseded", "cancelled", "preempted"]
Standing = Literal["running", "queued", "waiting", "held"]  # of an unfinished job, in the queue
CounterName = Literal["epoch", "step"]

TERMINAL: Final = frozenset(("succeeded", "failed", "cancelled", "expired"))
OWNER: Final = "jobd.owner"  # the label that ties a job to its submitter
CALLERS: Final = 16


class Summary(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The result of one attempt. Times are Unix milliseconds."""

    n: int
    outcome: Outcome
    reason: str
    node: str
    started_ms: int
    ended_ms: int
    exit_code: int | None = None
    signal: int | None = None
    detail: str = ""
    cpu_ms: int = 0
    max_rss_bytes: int = 0
    cause: EndCause = ""  # read it with `cause_of`
    percent: int = 0  # the progress in its log, if it has a `cause`
    lacks_state: bool = False  # it ran in a pool, and its last checkpoint didn't come back
    image: UsedImage | None = None
    notices: tuple[Notice, ...] = ()  # from its job supervisor; only the latest attempt keeps them
    log_lines: int = 0  # tells a deleted log from an empty one


class Reservation(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The node and the GPUs on which room is being made for a job with `preempt`."""

    node: str
    gpus: tuple[GpuGrant, ...] = ()


class FreshStart(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An attempt that started without its job's latest checkpoint. Nodes are given by name."""

    task: int
    n: int
    node: str
    left: str  # the node with that checkpoint, or "" if it had been removed
    has_older: bool  # an earlier attempt had run on `node`
    has_copy: bool = False  # it started from a copy of `copy_every`
    is_after_pool: bool = False  # which has lost the checkpoint, so `left` means nothing
    copy_age_ms: int = 0  # of that copy when the earlier attempt ended, if it is known
    busy: str = ""  # names the files whose latest version that copy lacks


class UnusedGpu(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An attempt that has held a GPU for `GPU_UNUSED_S` without using it."""

    task: int
    n: int
    is_long: bool  # for `GPU_UNUSED_RUNNING_S`


class KeptGpu(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The attempt of an idle actor, and a job that waits for its GPU."""

    n: int
    waiter: str
    is_first: bool  # no other waiter has come before it


class StartedOver(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An attempt whose epochs or steps began with `first`, after another had `reached` more."""

    task: int
    n: int
    counter: CounterName
    first: float
    reached: float


class Progress(msgspec.Struct, frozen=True, array_like=True, gc=False, kw_only=True):
    """The fields that a task shares with a job that has no fan-out."""

    state: JobState
    since_ms: int  # when this state began
    n: int = 0  # number of the last attempt, never reused
    fails: int = 0
    requeues: int = 0
    due_ms: int = 0  # while scheduled: when it becomes pending
    eligible_ms: int = 0  # since when it waits for a slot
    reason: str = ""  # why it is where it is, one of the contract's words
    detail: str = ""  # the same for a person
    started_ms: int = 0  # the first attempt's start
    last: tuple[Summary, ...] = ()  # the last eight attempts


class Task(Progress, frozen=True, array_like=True, kw_only=True):
    """task/<job>/<index>: one task of a fan-out.

    `Progress` can't grow without moving a job's fields, so later common fields are in both classes.
    """

    place_ms: int = 0
    reservation: Reservation | None = None
    displaced_by: str = ""
    unsaved: int = 0
    metrics: tuple[Metric, ...] = ()
    left: Leftovers | None = None


class Job(Progress, frozen=True, array_like=True, kw_only=True):
    """job/<id>: the changing part of a job. Its spec has a key of its own."""

    name: str
    type: str
    submitted_ms: int
    cancel_ms: int = 0  # when a cancel was asked for; never unset
    stop: bool = False  # a fan-out whose min_success can't be reached any more
    tasks: int = 1
    priority: int = 50
    labels: dict[str, str] = {}
    retry_of: str | None = None
    principal: str = ""  # id of the token that submitted it
    body_hash: str = ""  # of the request, for idempotent replay
    cancel_reason: str = ""  # see `actors/core/job/stopping/stop_reasons.py`
    trace: str = ""  # the traceparent of the request that submitted it
    cause: Cause | None = None  # what started it; None: a request
    run: str = ""  # the run that it is a step of
    step: str = ""  # likewise: the step's name
    parent: str = ""  # its submitter's job, if that is a durable function, which replays its result
    awaits: int = 0  # the number of the call for which it is suspended
    is_awaited: bool = False  # a server's job for which a running job waits; it takes no slot
    child_inputs: ChildInputs | None = None  # for its cached result, and for a durable parent
    place_ms: int = 0  # after an interruption: when it first joined the queue
    front_ms: int = 0  # when a user moved it to the front of the queue
    is_held: bool = False
    released_ms: int = 0  # when its last hold ended
    timeout_ms: int = 0  # replaces the timeout of its spec
    resumes: str = ""  # the job that created the checkpoint which it has taken over
    reservation: Reservation | None = None
    displaced_by: str = ""  # the job for which it is interrupted, or `MACHINE_OWNER`
    unsaved: int = 0  # the interrupted attempts in a row that left its checkpoint unchanged
    metrics: tuple[Metric, ...] = ()  # of its finished attempts
    commits: dict[str, str] | None = None  # like those of a run, if it is no step
    undone_n: int = 0  # a restore has undone attempts up to this number, so new attempts skip them
    stop_cause: EndCause = ""  # of its cancel
    fresh_start: FreshStart | None = None  # the latest, of any task
    left: Leftovers | None = None  # the files that exist only on its nodes
    callers: tuple[str, ...] = ()  # the first `CALLERS` jobs for which a server's job `is_awaited`
    cache_lookup: CacheLookup | None = None  # replaces that of its spec once its commits are known
    caller: str = ""  # the token that made a call by name, or the narrow token that started it
    unused_gpu: UnusedGpu | None = None
    date: str = ""  # if it has taken over the date of another job or run
    move_warning: str = ""  # only earlier releases moved work
    workspace: str = ""  # the id of the workspace in which it runs
    after_failure: str = ""  # the run for which it has waited there, if that didn't succeed
    submitter: str = ""  # the key of the attempt that has submitted it, unless it is detached
    replaces: str = ""  # the call that an earlier attempt of its parent had made in its place
    started_over: StartedOver | None = None  # the first, of any task
    stays_with: str = ""  # the key of its ancestor's definition or app, if a lone node holds that
    work_node: WorkNode | None = None  # that of its definition, when the job was accepted
    kept_gpu: KeptGpu | None = None

    @property
    def original(self) -> str:
        """The id of the job that it retries or replaces, or ""."""
        return self.retry_of or self.replaces

    @property
    def submitted_by(self) -> str:
        """The id of the job that it belongs to, or "". An older release stored only a `parent`."""
        return self.submitter.split("/")[1] if self.submitter else self.parent

    @property
    def repeats(self) -> str:
        """The id of the job that it retries or resumes, or ""."""
        if self.cause is not None and self.cause.kind == "retry":
            return self.cause.id
        return self.retry_of or self.resumes

    def has_started_over(self, task: int, n: int) -> bool:
        """Return whether this attempt is known to have begun its training anew."""
        start = self.started_over
        return start is not None and (start.task, start.n) == (task, n)


class Attempt(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """attempt/<job>/<task>/<n>: written once; its revision is the fence.

    `node` has claimed it. In a `pool`, it belongs to whichever node holds that pool now.
    """

    node: str
    slot: int
    supervisor: str  # instance of the job supervisor that will hold it
    started_ms: int  # when it was claimed
    permits: tuple[str, ...] = ()
    gpus: tuple[GpuGrant, ...] = ()  # what it holds of the cards of its node
    pool: str = ""
    port: int = 0  # on which a server's job is to listen
    can_set_timeout: bool = False  # its job supervisor can change its timeout while it runs


class Permit(msgspec.Struct, frozen=True, array_like=True):
    """permit/<hash>/<i>: one unit of a concurrency key, taken by an attempt."""

    key: str
    attempt: str
    per_ms: int = 0  # the window of a rate limit, whose permits outlive their attempts
    expires_ms: int = 0  # the end of that window; 0 until the job controller has set it


class Output(msgspec.Struct, frozen=True, array_like=True):
    """output/<job>/<task>: an output as inline JSON, or the digest of an output file.

    For a failed task, it holds the digest of the rejected output.
    """

    json: bytes | None
    size_bytes: int
    digest: str | None = None  # sha256 in hex
    ignores_json: bool = False  # it is the last line of a file whose earlier lines are JSON too
