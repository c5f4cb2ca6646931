"""Decide whether finished work can do without the files that it was given.

The work itself stays, with its log and its results. Only a retry needs the files, and it asks for
them again.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property

from actors import limits
from actors.core.dag.evict import in_use
from actors.core.dag.resumed_steps import steps_with_checkpoints
from actors.core.job.evict import held_by
from actors.core.job.files.checkpoint import awaits_resume
from actors.core.records.retention_policy import policy_of
from actors.core.retention.keep import kept_records
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.run import RUN_SUCCEEDED, RUN_TERMINAL, Run


class OldInputs:
    """Decides from one revision of a view."""

    def __init__(self, view: View, now_ms: int) -> None:
        self._view = view
        self._now_ms = now_ms

    def can_do_without(self, owner: str) -> bool:
        """Return whether the record with this key no longer needs the sets that it refers to."""
        if keys.is_under(owner, keys.SPECS):
            return self._is_old_job(keys.last(owner))
        if keys.is_under(owner, keys.RUNS):
            run = self.settled_run(keys.last(owner))
            return run is not None and self._is_old(run.since_ms, run.state in RUN_SUCCEEDED)
        if keys.is_under(owner, keys.DEFINITIONS):
            return all(map(self.can_do_without, self._users[keys.last(owner)]))
        return False

    def settled_run(self, run_id: str) -> Run | None:
        """Return a run's outermost run, unless it is unfinished, kept, reused or resumable."""
        entry = self._view.get(keys.run(run_id))
        if entry is None or entry.record.state not in RUN_TERMINAL or run_id in self._reused:
            return None
        if self._view.get(keys.run(entry.record.of_run)) is not None:
            return self.settled_run(entry.record.of_run)
        if keys.run(run_id) in self._kept or steps_with_checkpoints(self._view, run_id):
            return None
        return entry.record

    def _is_old_job(self, job_id: str) -> bool:
        entry = self._view.get(keys.job(job_id))
        if entry is None or entry.record.state not in TERMINAL:
            return False
        if keys.job(job_id) in self._kept or awaits_resume(self._view, job_id):
            return False
        if holder := held_by(self._view, entry.record):
            return self.can_do_without(holder)
        return self._is_old(entry.record.since_ms, entry.record.state == "succeeded")

    def _is_old(self, ended_ms: int, has_succeeded: bool) -> bool:
        age_ms = self._now_ms - ended_ms
        if has_succeeded:
            return age_ms >= limits.TERMINAL_KEEP_S * 1000
        # A costly failure stays for as long as its node has room, which may be years. Its files
        # must not fill a small voter beyond the time for which a retry is promised.
        return age_ms >= policy_of(self._view).finished_ms

    @cached_property
    def _kept(self) -> set[str]:
        return kept_records(self._view)

    @cached_property
    def _reused(self) -> dict[str, str]:
        return in_use(self._view)

    @cached_property
    def _users(self) -> defaultdict[str, list[str]]:
        """The keys of the pipelines and runs, by their definitions."""
        users = defaultdict[str, list[str]](list)
        for key, pipeline in self._view.scan(keys.PIPELINES):
            users[pipeline.record.definition].append(key)
        for run_key, run in self._view.scan(keys.RUNS):
            users[run.record.definition].append(run_key)
        return users
