"""The calls, classes and schedules of a deployed app."""

from __future__ import annotations

import msgspec

from jobd.api.base.problem import ProblemDetails
from jobd.api.views.job_views import JobView
from jobd.api.views.schedule_views import ScheduleView
from jobd.api.views.trigger_views import ServerView


class FunctionStatus(msgspec.Struct, kw_only=True):
    """The calls of a function. `failed` counts those that can be retried, and haven't been.

    It leaves out the calls that a parent may submit again.
    `first_waiting` is the oldest waiting call, and `last_failed` the newest of the `failed` calls.
    `worker_starts` counts the finished calls that started a reused worker, in all versions, and
    `worker_reason` is the latest known reason for such a start.
    """

    name: str
    waiting: int = 0
    running: int = 0
    failed: int = 0
    first_waiting: JobView | None = None
    last_failed: JobView | None = None
    worker_starts: int = 0
    worker_reason: str | None = None


class AppStatus(msgspec.Struct, frozen=True, kw_only=True):
    """The work of an app. `calls` are the newest of the calls that its `functions` count.

    `deployers` has the names of the tokens that deployed its versions, by their ids.
    """

    functions: list[FunctionStatus]
    calls: list[JobView]
    classes: list[ServerView]
    schedules: list[ScheduleView]
    deployers: dict[str, str]


class RetriedFunction(msgspec.Struct, frozen=True):
    """How many `calls` of a function were retried.

    `repeated_children` counts their other calls, which will run again too, by their names.
    """

    name: str
    calls: int
    repeated_children: dict[str, int]


class RetriedCalls(msgspec.Struct, frozen=True):
    """The number of `failed` calls, and the ids of their `retries`. A `problem` stopped others.

    `left_to_parents` counts the further failed calls, which their parents may submit again.
    `failed_parents` names up to ten failed jobs that would repeat these calls if you retried them.
    """

    failed: int
    retries: list[str]
    problem: ProblemDetails | None = None
    functions: list[RetriedFunction] = []
    left_to_parents: int = 0
    failed_parents: list[str] = []


class CancelledCalls(msgspec.Struct, frozen=True):
    """The number of calls that were `unfinished`, and how many of them have been `cancelled`."""

    unfinished: int
    cancelled: int
