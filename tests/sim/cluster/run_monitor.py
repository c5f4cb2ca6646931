"""The invariants of runs of pipelines on a cluster, checked at every commit.

C-r  a step or member has one job or sub-run, ever
C-s  when a run has ended, each of its steps has, and none of its jobs is open: a retry that waits
     dies with it; nothing of it begins afterwards
C-t  an ended run or step never changes
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from actors.core.store.state import State
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.run import RUN_TERMINAL, STEP_TERMINAL
from tests.sim.violation import ViolationError, need


class RunMonitor:
    """Judges what a commit has put; the state is that after it."""

    def __init__(self, truth: State, coverage: Counter[str]) -> None:
        self._truth = truth
        self._coverage = coverage
        self._work_of: dict[str, str] = {}  # step → its job or sub-run
        self._ended: dict[str, Any] = {}  # of runs and steps
        self._open: set[str] = set()  # runs

    def look(self, key: str) -> None:
        """Judge a key that was put, or is gone."""
        entry = self._truth.get(key)
        kind = keys.kind(key)
        if entry is None or kind not in ("run", "step", "job"):
            return
        if kind == "job":
            self._job(key, entry.record)
            return
        known = self._ended.get(key, entry.record)
        if known != entry.record:
            raise ViolationError("C-t", f"{key} had ended: {known}, now {entry.record}")
        if kind == "run" and known.state not in RUN_TERMINAL:
            self._open.add(key)
        if entry.record.state in (RUN_TERMINAL if kind == "run" else STEP_TERMINAL):
            self._open.discard(key)
            if key not in self._ended:
                self._coverage[f"{kind} {entry.record.state} ({entry.record.reason})"] += 1
            self._ended[key] = entry.record
        if kind == "step":
            self._step(key, entry.record)
        elif entry.record.state in RUN_TERMINAL:
            self._all_ended(keys.last(key))

    def _job(self, key: str, job: Any) -> None:
        late = job.state not in TERMINAL and keys.run(job.run) in self._ended
        need(not late, "C-s", f"{key} is {job.state}, run {job.run} has ended")

    def _step(self, key: str, step: Any) -> None:
        work = step.job or step.run
        known = self._work_of.setdefault(key, work) if work else ""
        need(known == work, "C-r", f"{key} has {known} and {work}")
        run_id, _, _ = keys.step_parts(key)
        late = step.state not in STEP_TERMINAL and keys.run(run_id) in self._ended
        need(not late, "C-s", f"{key} is {step.state}, its run has ended")

    def _all_ended(self, run_id: str) -> None:
        truth = self._truth
        for key, entry in truth.scan(keys.steps_of(run_id)):
            need(entry.record.state in STEP_TERMINAL, "C-s", f"run {run_id} ended before {key}")
            job = truth.get(keys.job(entry.record.job)) if entry.record.job else None
            ended = job is None or job.record.state in TERMINAL
            need(ended, "C-s", f"run {run_id} ended before the job of {key}")

    def leftover(self) -> str:
        """Return a run that has not ended, "" when all have."""
        if not self._open:
            return ""
        key, truth = min(self._open), self._truth
        steps = {k: e.record.state for k, e in truth.scan(keys.steps_of(keys.last(key)))}
        return f"open {key}: {truth.get(key)}, steps {steps}"
