"""Free a file set that only finished work holds, for a node that would have to refuse files.

Rules:
F1  A set is freed only if all of its references can go. Recent jobs and runs stay, as do those that
    the history lacks or a rerun is using, and artifacts that haven't reached their age.
F2  Artifacts that only a failure holds go without their run, whose rerun then repeats that step.
F3  The set is then marked idle at once, so that the node may release the last copy.
F4  A cached result goes before its time, because its job can run again.
F5  Work that can be resumed stays, because its checkpoint would go with it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from functools import cached_property, partial
from typing import Final

from actors import limits
from actors.core import dag, job
from actors.core.dag.evict import in_use
from actors.core.dag.resumed_steps import steps_with_checkpoints
from actors.core.files import references
from actors.core.job import cache
from actors.core.job.artifact_records import expires_ms, run_of
from actors.core.job.checkpoint import awaits_resume
from actors.core.retention.artifacts import deletion
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.run import RUN_TERMINAL

_MOST_OWNERS: Final = 1_000  # no set is worth more jobs, and reading them would stall the loop
_Step = Callable[[], Txn | None]


class Room:
    """Decides from one revision of a view. At a later one, `can_free` is only an estimate."""

    def __init__(self, view: View, recorded: int, now_ms: int) -> None:
        self._view = view
        self._recorded = recorded
        self._now_ms = now_ms

    def can_free(self, digest: str) -> bool:
        """Return whether a set has references, all of which can go (F1)."""
        return self._first_step(digest) is not None

    def free(self, digest: str) -> Txn | None:
        """Return the next transaction that frees a set, or None if it is idle or must stay."""
        if not references.is_referenced(self._view, digest):
            return references.expire(self._view, digest, self._now_ms)  # F3
        step = self._first_step(digest)
        return None if step is None else step()

    def _first_step(self, digest: str) -> _Step | None:
        prefix = keys.file_references_of(digest)
        if self._view.count(prefix) > _MOST_OWNERS:
            return None
        owners = (key.removeprefix(prefix) for key, _ in self._view.scan(prefix))
        return _first_of_all([self._drop(owner) for owner in owners])

    def _drop(self, owner: str) -> _Step | None:
        """Return the next step towards deleting a record that refers to a set, if it may go."""
        view = self._view
        if keys.is_under(owner, keys.SPECS):
            return self._evict_job(keys.last(owner))
        if keys.is_under(owner, keys.RUNS):
            return self._evict_run(keys.last(owner))
        if keys.is_under(owner, keys.DEFINITIONS):
            return self._collect(keys.last(owner))
        if keys.is_under(owner, keys.CACHED):
            return partial(cache.delete, view, owner, self._now_ms)  # F4
        if keys.is_under(owner, keys.ARTIFACTS) and (record := view.get(owner)) is not None:
            is_old = expires_ms(view, record.noun) <= self._now_ms
            if is_old and self._evict_run(run_of(view, owner)):
                return partial(deletion, view, owner, self._now_ms)  # F2
        return None

    def _collect(self, digest: str) -> _Step | None:
        users = self._users[digest]
        if any(key.startswith(keys.PIPELINES) for key in users):
            return None
        collect = partial(dag.collect, self._view, digest, self._now_ms)
        return _first_of_all([*(self._evict_run(keys.last(key)) for key in users), collect])

    def _evict_job(self, job_id: str) -> _Step | None:
        entry = self._view.get(keys.job(job_id))
        if entry is None or entry.noun.state not in TERMINAL:
            return None
        if job.held_by(self._view, entry.noun):
            return self._evict_run(entry.noun.run)
        if not self._is_kept(entry.revision, entry.noun.since_ms) or awaits_resume(
            self._view, job_id
        ):
            return None
        return partial(job.evict, self._view, [job_id], now_ms=self._now_ms)

    def _evict_run(self, run_id: str) -> _Step | None:
        view = self._view
        entry = view.get(keys.run(run_id))
        if entry is None or entry.noun.state not in RUN_TERMINAL or run_id in self._in_use:
            return None
        if view.get(keys.run(entry.noun.of_run)) is not None:
            return self._evict_run(entry.noun.of_run)
        if not self._is_kept(entry.revision, entry.noun.since_ms):
            return None
        if steps_with_checkpoints(view, run_id):
            return None
        return partial(dag.evict_runs, view, [run_id], now_ms=self._now_ms, reused=self._in_use)

    def _is_kept(self, revision: int, ended_ms: int) -> bool:
        is_recent = self._now_ms < ended_ms + limits.TERMINAL_KEEP_S * 1000
        return revision < self._recorded and not is_recent

    @cached_property
    def _in_use(self) -> dict[str, str]:
        return in_use(self._view)

    @cached_property
    def _users(self) -> defaultdict[str, list[str]]:
        """The keys of the pipelines and runs, by their definitions."""
        users = defaultdict[str, list[str]](list)
        for key, pipeline in self._view.scan(keys.PIPELINES):
            users[pipeline.noun.definition].append(key)
        for run_key, run in self._view.scan(keys.RUNS):
            users[run.noun.definition].append(run_key)
        return users


def _first_of_all(steps: list[_Step | None]) -> _Step | None:
    return steps[0] if steps and all(steps) else None
