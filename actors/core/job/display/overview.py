"""Choose the rows of a screen of jobs, so that routine work and a long queue hide nothing."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container
from typing import NamedTuple

from actors.core.job.origin.starter import runs_around, starter_of
from actors.core.python.map_progress import map_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL, Job


class Row(NamedTuple):
    """A job, which stands for the successes of its `definition`, or for the jobs of its map."""

    id: str
    state: str
    definition: str
    jobs: Counter[str]  # by state
    successes: list[str]  # their ids, except in the row of a map
    runs: dict[str, str]  # in a pipeline's row, the id of each step's outermost run


class Rows:
    """Add the unfinished jobs first, and the jobs of each state from the newest to the oldest.

    The `unstarted` jobs have the state `running`, but still wait in their pool.
    """

    def __init__(
        self, view: View, unstarted: Container[str], *, folds_successes: bool, folds_maps: bool
    ) -> None:
        self._view = view
        self._unstarted = unstarted
        self._folds_successes = folds_successes
        self._folds_maps = folds_maps
        self._rows: dict[str, Row] = {}
        self._successes: dict[str, tuple[str, str]] = {}  # by the id of a run
        self.ids: set[str] = set()

    def map_of(self, job: Job) -> str:
        """Return the id of the map in whose row a job belongs, or ""."""
        return map_of(job) if self._folds_maps else ""

    def add(self, job_id: str, job: Job) -> None:
        """Count a job in its row, unless it has been counted."""
        if job_id in self.ids:
            return
        self.ids.add(job_id)
        map_id = self.map_of(job)
        is_folded = self._folds_successes and job.state == "succeeded" and not map_id
        definition, run_id = self._success_of(job) if is_folded else ("", "")
        key = f"map/{map_id}" if map_id else definition or job_id
        if key not in self._rows:
            self._rows[key] = Row(job_id, job.state, definition, Counter(), [], {})
        self._rows[key].jobs[job.state] += 1
        if job.state == "succeeded" and not map_id:
            self._rows[key].successes.append(job_id)
        if run_id:
            self._rows[key].runs[job_id] = run_id

    def first(self, limit: int) -> list[Row]:
        """Return the running, the other unfinished and the finished rows, each newest first.

        Jobs that only wait leave half of their room to the finished jobs.
        """
        rows = sorted(self._rows.values(), key=lambda row: row.id, reverse=True)
        running = list(filter(self._runs, rows))[:limit]
        finished = [row for row in rows if row.state in TERMINAL]
        waiting = [row for row in rows if not self._runs(row) and row.state not in TERMINAL]
        room = limit - len(running)
        return [*running, *waiting[: room - min(len(finished), room // 2)], *finished][:limit]

    def _runs(self, row: Row) -> bool:
        return row.state == "running" and row.id not in self._unstarted

    def _success_of(self, job: Job) -> tuple[str, str]:
        """Return the definition that has succeeded with a job, if any, and the id of its run."""
        if not job.run:
            return starter_of(self._view, job.cause), ""
        if job.run not in self._successes:
            self._successes[job.run] = self._success_of_run(job.run)
        return self._successes[job.run]

    def _success_of_run(self, run_id: str) -> tuple[str, str]:
        entry = self._view.get(keys.run(run_id))
        if entry is None:
            return "", ""
        *inner, outermost = runs_around(self._view, entry.record)
        if outermost.state != "succeeded":
            return "", ""
        return keys.pipeline(outermost.pipeline), inner[-1].of_run if inner else run_id
