"""A comparison of jobs as the API returns it."""

from __future__ import annotations

from typing import Literal

import msgspec

from actors.model.job import JobState
from jobd.api.views.notice_views import NoticeView


class ComparedJob(msgspec.Struct, frozen=True, kw_only=True):
    """A job, a `task` of a fan-out, or an `item` of a Python map.

    `results` has the numbers in the output and the last value of each metric in the log. If both
    have a name, the output counts. A metric's best value is called `NAME.best`. A value that JSON
    lacks is a string, such as `NaN`. `duration_ms` is the time for which a finished job has run.
    A `running` job has a `pool_wait` while it still waits in its pool.

    `mark` is set on the runs that lead in the comparison's `marked_by`. It is `best` only if that
    name says whether higher or lower is better.
    """

    id: str
    name: str
    task: int | None = None
    item: int | None = None
    state: JobState
    duration_ms: int | None = None
    parameters: dict[str, str]
    results: dict[str, int | float | str]
    mark: Literal["", "best", "lowest", "highest"] = ""
    pool_wait: str | None = None


class Comparison(msgspec.Struct, frozen=True):
    """A table whose columns are the `parameters` that differ, and the `results`.

    `main_metrics` are the few results to show, with validation first. Unless the request has a
    `sort`, the rows are ranked by the first of them if its direction is known, and failed runs come
    last. `marked_by` is the result that decided the marks: the `sort`, or else that first result,
    unless it is from training. `best` is the `id` of the first run that is marked `best`, or null.
    If several rows have that id, it means the first one. `warnings` says if the table is
    incomplete, or why no run is marked. `notices` has the same warnings with their codes.
    A `truncated` table lacks some rows, columns or values.
    """

    items: list[ComparedJob]
    parameters: list[str]
    results: list[str]
    warnings: list[str]
    main_metrics: list[str] = []
    best: str | None = None
    marked_by: str | None = None
    notices: list[NoticeView] = []
    truncated: bool = False
