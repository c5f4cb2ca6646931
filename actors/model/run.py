"""The stored records of pipeline runs and steps. `actors/core/dag` defines how they change."""

from __future__ import annotations

from typing import Any, Final, Literal

import msgspec

from actors.model.cause import Cause
from actors.model.end_cause import EndCause
from actors.model.event import Place
from actors.model.notice import NoticeGroup, StoredNotice
from actors.model.trigger import EventSource

RunState = Literal[
    "pending", "running", "succeeded", "succeeded_with_warnings", "failed", "cancelled"
]
StepState = Literal["running", "waiting", "succeeded", "failed", "cancelled", "skipped", "omitted"]
StepKind = Literal["job", "pipeline", "gate"]

RUN_SUCCEEDED: Final = frozenset(("succeeded", "succeeded_with_warnings"))
RUN_TERMINAL: Final = RUN_SUCCEEDED | {"failed", "cancelled"}
STEP_TERMINAL: Final = frozenset(("succeeded", "failed", "cancelled", "skipped", "omitted"))


class Run(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """run/<id>: one run of a pipeline. Times are Unix milliseconds."""

    state: RunState
    since_ms: int
    pipeline: str
    definition: str  # the digest of what it runs, also when the pipeline changes
    pipeline_revision: int
    created_ms: int
    started_ms: int = 0
    inputs: dict[str, Any] = {}
    outputs: dict[str, Any] | None = None
    reason: str = ""
    detail: str = ""
    stop_ms: int = 0  # when it was asked to stop; never unset
    stop_reason: str = ""  # `timeout`, else a cancel's reason
    stop_finally: bool = False  # asked for again: the steps of `finally` end too
    slot: str = ""  # the key of its place under the pipeline's concurrency limit
    parent_run: str = ""  # what it runs again
    rerun_from: str = ""  # failed, start or a step
    reuses: tuple[str, ...] = ()  # runs whose steps it may refer to
    of_run: str = ""  # a sub-pipeline's: the run and the step that began it
    of_step: str = ""
    cause: Cause | None = None
    principal: str = ""
    trace: str = ""
    body_hash: str = ""
    labels: dict[str, str] = {}
    # Of inputs and outputs that are larger than a record: content of their own.
    inputs_digest: str = ""
    outputs_digest: str = ""
    caller: str = ""  # the narrow token that started it; `principal` then defined the pipeline
    no_cache: bool = False  # its steps run even if their results are cached
    datasets: dict[str, str] = {}  # the set that each name had when the run began
    resumes: str = ""  # the run whose checkpoints its steps take over
    latest: bool = False  # a rerun whose definition, inputs and datasets may be new
    commits: dict[str, str] = {}  # of the Git repositories in its `files`, by URL#REF
    date: str = ""  # so that it outlasts the schedule and the earlier runs
    stop_cause: EndCause = ""
    timeout_ms: int = 0  # of the step that began it; its pipeline may have a shorter one
    after: Place | None = None  # its steps take the events that follow this position
    node: str = ""  # of the steps that stay together, if an earlier release has begun the run
    warnings: tuple[StoredNotice, ...] = ()  # about its inputs and outputs
    notices: tuple[NoticeGroup, ...] | None = None  # all that it and its work had when it finished
    # The JSON of `inputs` and `outputs`, if it has a number such as 1.10, whose text they lose.
    inputs_text: str = ""
    outputs_text: str = ""
    withheld: bool = False  # it may pass on a withheld output; see `actors/core/job/output.py`

    @property
    def repeats(self) -> str:
        """The id of the run that it repeats, with the same inputs or with others, or ""."""
        if self.cause is not None and self.cause.kind == "retry":
            return self.cause.id
        return self.parent_run


class Wait(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A step's trigger, with its templates filled in. Without events or a time, it is manual."""

    events: EventSource | None = None
    path: str = ""  # of a webhook, whose requests are the events
    after: Place = (0, 0)  # where the search for events began
    until_ms: int = 0
    payload: str = ""  # the digest of what has arrived
    payload_name: str = ""  # its name in the input: event, webhook or approval


class Step(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """step/<run>/<name>: one step of a run. Item i of a map is step/<run>/<name>/<i>.

    A step has no record while it waits for other steps.
    """

    state: StepState
    since_ms: int
    started_ms: int = 0
    job: str = ""  # the id of the job that does it
    run: str = ""  # the run of a sub-pipeline that does it
    reason: str = ""
    detail: str = ""
    due_ms: int = 0  # a gate's timeout, or the start of the next sub-run after a failure
    members: int = -1  # of a map: how many items its list has
    warned: bool = False  # it succeeded, but something in it failed and was passed over
    reused: str = ""  # the run that did it; its members are there
    by: str = ""  # whose token approved or rejected it
    retries: int = 0  # how many sub-runs failed before `run`
    warnings: tuple[StoredNotice, ...] = ()  # about doubtful values; they change no state
    wait: Wait | None = None

    @property
    def needs_approval(self) -> bool:
        """Whether the step is waiting for a person."""
        return self.state == "waiting" and self.reason == "gate"


class StepSummary(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A step's record, together with its place in the pipeline's graph.

    `step` is None if the step has no record. `items` counts the items of a map by state.
    """

    name: str
    kind: StepKind
    needs: tuple[str, ...]
    is_final: bool
    may_fail: bool
    step: Step | None
    items: dict[str, int] = {}


class RunSummary(msgspec.Struct, frozen=True, array_like=True, tag="run"):
    """A run with its steps in the definition's order, which can be read without the definition."""

    id: str
    revision: int
    run: Run
    steps: tuple[StepSummary, ...]


class RunSlot(msgspec.Struct, frozen=True, array_like=True):
    """runslot/<hash>/<i>: one unit of a pipeline's concurrency limit, held by a run."""

    key: str
    run: str
