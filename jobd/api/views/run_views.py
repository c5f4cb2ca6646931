"""Pipelines and their runs as the API returns them."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.run import RunState, StepKind
from actors.model.unpinned import RunsOn
from jobd.api.base.problem import Place
from jobd.api.base.stamp import Stamp
from jobd.api.views.fire_views import CronPreview
from jobd.api.views.health_views import WorkHealth
from jobd.api.views.notice_views import NoticeView
from jobd.api.views.page import Page

ShownState = Literal[
    "pending",
    "running",
    "waiting",
    "succeeded",
    "failed",
    "cancelled",
    "skipped",
    "omitted",
]


class PipelineView(msgspec.Struct, frozen=True, kw_only=True):
    """A pipeline, as it appears in a list. `steps` is the number of steps.

    `paused` is true if its own schedule or trigger is paused.
    """

    name: str
    revision: int
    steps: int
    labels: dict[str, str]
    definition: str
    created_at: Stamp | None
    updated_at: Stamp
    updated_by: str
    warnings: list[str]
    health: WorkHealth | None = None
    description: str = ""
    paused: bool = False


class PipelineDetail(PipelineView, frozen=True, kw_only=True):
    """A pipeline, including its spec in the form that you would write."""

    spec: dict[str, Any]


class StepView(msgspec.Struct, frozen=True, kw_only=True):
    """A step of a run. `kind` is `job`, `pipeline` or `gate`.

    A `pending` step is waiting for other steps. `items` counts the items of a map step by state.
    `continued` is true if the step did not succeed but the steps that depend on it run anyway.
    `reused` is the id of the earlier run whose result was reused. `description` is the step's
    description, which the history does not keep. `answered_by_name` is the name of the token
    `answered_by`, or empty if that token no longer exists. `warnings` name doubtful values, and
    change no state. A `waiting` step needs approval, unless `waits_for` names a time, an event or
    a webhook.
    """

    name: str
    state: ShownState
    kind: StepKind
    needs: list[str]
    is_final: bool
    reason: str
    detail: str
    job: str | None
    run: str | None
    started_at: Stamp | None
    finished_at: Stamp | None
    due_at: Stamp | None
    items: dict[str, int] | None
    continued: bool
    reused: str | None
    answered_by: str | None
    answered_by_name: str = ""
    description: str = ""
    warnings: list[str] = []
    waits_for: str = ""


class WaitingGate(msgspec.Struct, frozen=True):
    """A step that needs approval, and a short form of its description."""

    step: str
    description: str


class RunView(msgspec.Struct, frozen=True, kw_only=True):
    """A run, as it appears in a list. `steps` counts its steps by state.

    `inputs_summary` is a short form of its inputs for people to read, such as `env=prod`. `gates`
    lists the first three steps that need approval. `caller` is the id of the narrow token that
    started the run, if any. An `archived` run is only in the history, and can't be rerun.
    If it is `withheld`, you need the scope `run` to see its inputs and outputs.
    """

    id: str
    pipeline: str
    state: RunState
    reason: str
    detail: str
    created_at: Stamp
    started_at: Stamp | None
    finished_at: Stamp | None
    stop_requested: bool
    steps: dict[str, int]
    labels: dict[str, str]
    parent_run: str | None
    rerun_from: str | None
    of_run: str | None
    of_step: str | None
    cause: dict[str, Any] | None
    revision: int
    inputs_summary: str = ""
    date: str | None = None
    gates: list[WaitingGate] = []
    caller: str | None = None
    archived: bool = False
    withheld: bool = False


class RunDetail(RunView, frozen=True, kw_only=True):
    """A run with its inputs, outputs and steps. The steps are in the same order as in the spec.

    `checkpoints` lists the steps of a finished run that a rerun can resume. `outdated` is true if
    the pipeline has a newer definition than the run. `commits` has the commit of each Git URL#REF.
    `notices` are the warnings of the run, of its steps, and of their jobs and sub-runs.
    `warnings` has only those about its inputs and outputs, as text.
    If a rerun needs a `from` because of `finally`, `keeping_start` is the one that reuses steps.
    """

    inputs: dict[str, Any]
    outputs: dict[str, Any] | None
    definition: str
    pipeline_revision: int
    graph: list[StepView]
    checkpoints: list[str] = []
    outdated: bool = False
    commits: dict[str, str] = {}
    keeping_start: str = ""
    warnings: list[str] = []
    notices: list[NoticeView] = []


class PipelinePut(msgspec.Struct, frozen=True, kw_only=True):
    """A pipeline that was created or updated. An unchanged spec keeps its revision."""

    name: str
    revision: int
    steps: int
    warnings: list[Place]
    runs_on: RunsOn | None = None


class GraphStep(msgspec.Struct, frozen=True):
    """A step and the steps that it depends on. `is_final` is true for a `finally` step."""

    name: str
    kind: StepKind
    needs: list[str]
    is_final: bool


class PipelineRead(msgspec.Struct, frozen=True, kw_only=True):
    """A valid pipeline, with warnings about anything that could not be verified in advance.

    `spec` is in the form that you would write. `differs` is true if it is not the same as the
    stored pipeline of that name. `cron` is null unless the pipeline has a cron schedule.
    """

    spec: dict[str, Any]
    steps: int
    warnings: list[Place]
    differs: bool
    graph: list[GraphStep] = []
    cron: CronPreview | None = None


class PipelinePage(Page[PipelineView], frozen=True):
    """A page of pipelines, sorted by name."""


class RunBegun(msgspec.Struct, frozen=True, omit_defaults=True):
    """A run that was started and stored durably. Use the key to repeat the request safely.

    In a rerun, `lost_artifacts` lists the steps that run again because their artifacts are gone.
    `unused_checkpoints` lists the steps that `resume` would have continued. `outdated` is true if
    the pipeline has a newer definition than the run. Other runs have their `date` and their
    `inputs_summary`.
    """

    run_id: str
    idempotency_key: str
    lost_artifacts: list[str] = []
    unused_checkpoints: list[str] = []
    outdated: bool = False
    date: str = ""
    inputs_summary: str = ""


class PlannedStep(msgspec.Struct, frozen=True):
    """A step of a rerun. `changed` is true if only a change prevents the step from being kept."""

    name: str
    kept: bool
    reason: str
    changed: bool


class RerunPlan(msgspec.Struct, frozen=True):
    """The steps that a rerun would keep and repeat, and notes about its inputs."""

    steps: list[PlannedStep]
    notes: list[str]


class RunDefinition(msgspec.Struct, frozen=True):
    """The pipeline's spec as it was when a run started."""

    spec: dict[str, Any]


class RunPage(Page[RunView], frozen=True, omit_defaults=True):
    """A page of runs, by default newest first.

    `partial` is true if the history didn't respond in time. Finished runs may then be missing from
    this page, and follow on later pages.
    """

    partial: bool = False
