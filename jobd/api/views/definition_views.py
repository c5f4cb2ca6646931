"""Saved jobs, schedules, triggers and pipelines, in the form that they have in common."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.unpinned import RunsOn
from jobd.api.base.stamp import Stamp
from jobd.api.views.health_views import WorkHealth
from jobd.api.views.page import Page
from jobd.api.views.schedule_views import ScheduleView
from jobd.api.views.trigger_views import TriggerView

DefinitionKind = Literal["pipeline", "schedule", "trigger"]


class DefinitionResult(msgspec.Struct, frozen=True, kw_only=True):
    """A finished job or run of a definition."""

    id: str
    state: str
    at: Stamp


class DefinitionOwner(msgspec.Struct, frozen=True):
    """The source of a definition, which will overwrite changes that you make elsewhere.

    `kind` is `apply`, `app`, `job` or `pipeline`. `name` is the named set of files if there is one,
    the app, the id of the JavaScript job that registered the definition, or the pipeline whose
    steps wait for this webhook. `file` is the applied file.
    """

    kind: str
    name: str
    file: str = ""


class DefinitionView(msgspec.Struct, frozen=True, kw_only=True):
    """A definition, as it appears in a list. A pipeline includes its own schedule and trigger.

    `kind` names the routes that change the definition; a saved job is a `trigger`. `starts` is like
    `job/NAME` or `pipeline/NAME`, and is null for a trigger that only emits events. `runs` and
    `started_by` are short texts for people. `paused` is true if the schedule or the trigger is
    paused. `results` has the last finished jobs or runs, newest first.
    """

    name: str
    kind: DefinitionKind
    description: str
    starts: str | None
    runs: str
    started_by: str
    paused: bool
    next_at: Stamp | None
    results: list[DefinitionResult]
    health: WorkHealth | None
    owner: DefinitionOwner | None
    created_at: Stamp | None
    schedule: ScheduleView | None
    trigger: TriggerView | None


class DefinitionDetail(DefinitionView, frozen=True, kw_only=True):
    """A definition with its saved values.

    `spec` is the spec of the job or the pipeline that it starts. `input` is the input of a run that
    you start without changes. For a pipeline, it has the defaults and the schedule's `inputs`.
    """

    spec: dict[str, Any] | None
    input: Any
    input_schema: dict[str, Any] | None
    runs_on: RunsOn | None = None


class DefinitionPage(Page[DefinitionView], frozen=True):
    """A page of definitions, sorted by name."""
