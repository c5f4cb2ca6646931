"""The health of schedules, triggers, pipelines and hooks as the API returns it."""

from __future__ import annotations

import msgspec

from jobd.api.base.stamp import Stamp


class FailedWork(msgspec.Struct, frozen=True, kw_only=True):
    """A failure that the next run doesn't make up for. `input` is like `event 42-0`."""

    work: str | None
    input: str | None
    problem: str
    at: Stamp


class WorkHealth(msgspec.Struct, frozen=True, kw_only=True):
    """The health of a schedule, a trigger, a pipeline or a hook.

    `state` is `healthy`, `failed`, `expired`, `missed`, `skipped`, `stuck`, `overdue` or
    `disabled`. Unless it is `healthy`, `problem` gives the cause and `work` the job or run, as in
    `job/ID`. `since` is the last break or recovery, and `failures` counts the failed, missed and
    skipped runs in a row. `failed_work` has the last failures of work that had its own input or
    that a person started, newest first.
    """

    state: str
    problem: str | None
    work: str | None
    since: Stamp | None
    last_result: str | None
    last_result_at: Stamp | None
    last_success_at: Stamp | None
    failures: int
    failed_work: list[FailedWork] = []
