"""Schedules as the API returns them."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.schedule import FireOutcome
from actors.model.unpinned import RunsOn
from jobd.api.base.problem import Place
from jobd.api.base.stamp import Stamp
from jobd.api.views.health_views import WorkHealth
from jobd.api.views.page import Page


class FireView(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of one scheduled time, or of `count` consecutive times.

    A `count` of 0 means that there were too many to count. `started` is the job or run that was
    started, and `result` is its state. If the run was skipped, `detail` identifies the work that
    was still running.
    """

    nominal: Stamp
    until: Stamp | None
    at: Stamp
    outcome: FireOutcome
    reason: str
    count: int
    started: str | None
    detail: str
    result: str | None = None


class BackfillView(msgspec.Struct, frozen=True, kw_only=True):
    """A backfill in progress: its range, its position, and its started and remaining runs."""

    id: str
    first: Stamp
    last: Stamp
    done_until: Stamp
    at_once: bool
    fires: int
    remaining: int | None = None


class ScheduleView(msgspec.Struct, frozen=True, kw_only=True):
    """A schedule, as it appears in a list.

    `next_at` is its next scheduled time, and `due_at` is that time with jitter applied. Both are
    null unless the schedule is active. `at` is set for a schedule that runs only once.
    `last_missed_at` is when a scheduled run was last missed or skipped, and is null if none of the
    last 16 results is such a run.
    """

    name: str
    starts: Literal["job", "pipeline"]
    state: Literal["active", "paused", "finished"]
    cron: list[str]
    every_ms: int
    at: Stamp | None
    timezone: str
    next_at: Stamp | None
    due_at: Stamp | None
    last: FireView | None
    fires: int
    missed: int
    skipped: int
    running: list[str]
    queued: int
    created_at: Stamp
    revision: int
    last_missed_at: Stamp | None = None
    health: WorkHealth | None = None


class ScheduleDetail(ScheduleView, frozen=True, kw_only=True):
    """A schedule with its definition and the results of its recent runs.

    `spec` is the spec of its jobs. `reasons` explains why it is not starting anything right now.
    After you create or update the schedule, `warnings` lists settings that are valid but probably
    mistakes. `registered_by` is the JavaScript job that registered the schedule, if any.
    """

    recurrence: dict[str, Any]
    spec: dict[str, Any] | None
    recent: list[FireView]
    backfills: list[BackfillView]
    reasons: list[dict[str, str]]
    warnings: list[Place] = []
    registered_by: str | None = None
    runs_on: RunsOn | None = None


class SchedulePage(Page[ScheduleView], frozen=True):
    """A page of schedules, sorted by name."""


class Fired(msgspec.Struct, frozen=True):
    """The job or run that was started manually, with its date.

    `inputs_summary` shows its inputs to people, and is empty without the scope `read`.
    Only a node of 0.9.0 returns `warnings`.
    """

    id: str
    idempotency_key: str
    date: str = ""
    inputs_summary: str = ""
    warnings: list[Place] = []


class Backfilled(msgspec.Struct, frozen=True):
    """A new backfill with the number of its `runs`. They wait while the schedule is `paused`."""

    id: str
    idempotency_key: str
    runs: int | None = None
    paused: bool = False


class BackfillWork(msgspec.Struct, frozen=True):
    """A backfill's `remaining` runs have yet to start, and its `unfinished` runs have started."""

    id: str
    schedule: str
    remaining: int
    unfinished: int
