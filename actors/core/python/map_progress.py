"""Work out the progress of a `map` from the labels, states and details of its jobs.

A map has no record of its own. Each job counts its own items, and a job that repeats items takes
back what the earlier job has counted for them.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple, Protocol

from actors.core.python.groups import LISTED_BY_JOB, NUMBER, failures_in, left_in
from actors.model.ids import is_id
from actors.model.job import Job

MAP: Final = "map"  # the map's id
RANGE: Final = "map.items"  # the job's first and last item, such as 12-17
TOTAL: Final = "map.total"
REPEATS: Final = "map.repeats"  # `failed` or `lost`: why its items run again

_LISTED: Final = 100
_RANGE: Final = re.compile(f"({NUMBER})-({NUMBER})")


class MapJob(Protocol):
    """A job of a map, as lists show it."""

    @property
    def id(self) -> str: ...  # noqa: D102

    @property
    def labels(self) -> Mapping[str, str]: ...  # noqa: D102

    @property
    def state(self) -> str: ...  # noqa: D102

    @property
    def detail(self) -> str: ...  # noqa: D102


class FailedItem(NamedTuple):
    """The index of a failed item, and the job whose log has its traceback."""

    index: int  # type: ignore[assignment]
    job: str


class MapProgress(NamedTuple):
    """The counts of a map's items. `failed_items` lists only the first failures."""

    total: int | None
    succeeded: int
    failed: int
    failed_items: list[FailedItem]


def map_of(job: Job) -> str:
    """Return the id of the map that a job belongs to, or "".

    Users may have a label `map` of their own, and a job that you run again keeps its labels.
    """
    map_id = job.labels.get(MAP, "")
    return map_id if is_id(map_id) and job.type == "python" and not job.retry_of else ""


def has_failed_items(job: Job) -> bool:
    """Return whether a map's job has succeeded although some of its items have failed."""
    return job.state == "succeeded" and bool(map_of(job) and failures_in(job.detail)[0])


def has_several_items(job: Job) -> bool:
    """Return whether a job belongs to a map, and has more than one item."""
    given = _RANGE.fullmatch(job.labels.get(RANGE, ""))
    return bool(given and given[1] != given[2] and map_of(job))


def progress_of(jobs: Iterable[MapJob]) -> MapProgress:
    """Return the progress of the map with these jobs. Jobs without a range count for nothing."""
    total, succeeded, failed = None, 0, 0
    failures: dict[int, str] = {}
    for job in sorted(jobs, key=lambda job: job.id):
        if re.fullmatch(NUMBER, job.labels.get(TOTAL, "")):
            total = int(job.labels[TOTAL])
        if not (given := _RANGE.fullmatch(job.labels.get(RANGE, ""))):
            continue
        items = range(int(given[1]), int(given[2]) + 1)
        if job.labels.get(REPEATS) == "failed":
            failed -= len(items)
            for index in items if len(items) < len(failures) else list(failures):
                if index in items:
                    failures.pop(index, None)
        elif REPEATS in job.labels:
            succeeded -= len(items)
        good, bad, listed = _counts(job, items)
        succeeded, failed = succeeded + good, failed + bad
        failures |= dict.fromkeys(listed, job.id)
    first = [FailedItem(index, failures[index]) for index in sorted(failures)[:_LISTED]]
    return MapProgress(total, max(succeeded, 0), max(failed, 0), first)


def _counts(job: MapJob, items: range) -> tuple[int, int, Iterable[int]]:
    """Return how many of a job's items have succeeded and failed, and the first that failed."""
    if job.state in ("failed", "expired"):
        return 0, len(items), items[:LISTED_BY_JOB]
    if job.state != "succeeded":
        return 0, 0, ()
    failed, listed = failures_in(job.detail)
    return len(items) - failed - left_in(job.detail), failed, listed
