"""Count jobs by group and by time. The store and the history each count their own jobs."""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

import msgspec

from actors.core.history.start_time import shown_start_ms
from actors.model.job import TERMINAL, Job, JobState

LAST_RESULTS: Final = 24
GroupBy = Literal["name", "state", "node"]


class Result(NamedTuple):
    """How a job ended; `run_ms` is None if it never started."""

    id: str
    state: JobState
    submitted_ms: int
    finished_ms: int
    run_ms: int | None


class Group(msgspec.Struct, array_like=True):
    """The id of a group's newest job, its jobs by state, and its last results, newest first."""

    newest: str
    states: dict[str, int] = {}
    last: list[Result] = []


class Tally(msgspec.Struct, array_like=True):
    """Jobs by the key of their group, and by the start of the time step of their submission."""

    groups: dict[str, Group] = {}
    steps: dict[int, dict[str, int]] = {}

    def add(self, key: str, step_start_ms: int, job_id: str, job: Job) -> None:
        """Count a job that is older than all before it."""
        group = self.groups.setdefault(key, Group(job_id))
        for counts in (group.states, self.steps.setdefault(step_start_ms, {})):
            _add(counts, {job.state: 1})
        if job.state in TERMINAL and len(group.last) < LAST_RESULTS:
            run_ms = job.since_ms - job.started_ms if shown_start_ms(job) else None
            group.last.append(Result(job_id, job.state, job.submitted_ms, job.since_ms, run_ms))

    def merge(self, other: Tally) -> None:
        """Add the counts of other jobs."""
        for start_ms, states in other.steps.items():
            _add(self.steps.setdefault(start_ms, {}), states)
        for key, theirs in other.groups.items():
            group = self.groups.setdefault(key, Group(theirs.newest))
            group.newest = max(group.newest, theirs.newest)
            group.last = sorted(group.last + theirs.last, reverse=True)[:LAST_RESULTS]
            _add(group.states, theirs.states)


def _add(counts: dict[str, int], more: dict[str, int]) -> None:
    for state, count in more.items():
        counts[state] = counts.get(state, 0) + count
