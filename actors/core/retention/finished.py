"""An index of all finished jobs, runs and broadcasts in the store, which says which of them leave.

A record passes through these stages:

    recent   for `TERMINAL_KEEP_S`, or less if there are too many of its kind
    kept     until the policy's age, within its budget (`kept.py`), if it can be run again, or
             has a costly folder or checkpoint
    overdue  beyond that age, while it has a costly result or artifacts
    held     while it is a run that an unfinished or failed rerun reuses
    leaving  until the history has it, and its eviction commits

A run's jobs and sub-runs belong to its unit, and become recent only when the run is gone. The
stages aren't stored. Each node derives them from the state, and starts over if the policy changes.
The remainder of an interrupted eviction is never kept. The children of a durable function become
recent when their parent finishes, each as a unit of its own. The jobs of `jobctl job keep` and
their runs are in no stage.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterator
from itertools import accumulate, islice, takewhile
from typing import Final

from actors import limits
from actors.core import broadcast, dag, job
from actors.core.dag.evict import has_lost_steps
from actors.core.dag.reuses import Reuses
from actors.core.job.evict import is_partly_evicted
from actors.core.job.files.checkpoint import awaits_resume
from actors.core.job.work import part_of
from actors.core.records.retention_policy import policy_of, same_policy
from actors.core.retention.keep import kept_records
from actors.core.retention.kept import Kept
from actors.core.retention.unit import Unit, has_costly_folders, measure_job, measure_run
from actors.core.store.state import State
from actors.core.store.txn import Txn, with_checks
from actors.core.store.view import walk
from actors.core.timing.due import earliest
from actors.model import keys
from actors.model.broadcast import BROADCAST_TERMINAL, Broadcast
from actors.model.job import TERMINAL, Job
from actors.model.keys import Key
from actors.model.run import RUN_SUCCEEDED, RUN_TERMINAL, Run

KINDS: Final = ("run", "broadcast", "job")
PREFIXES: Final[tuple[Key[Run | Broadcast | Job], ...]] = (keys.RUNS, keys.BROADCASTS, keys.JOBS)


class Finished:
    """Call `update` for each changed key of the `KINDS`, and then `advance`."""

    def __init__(self, state: State) -> None:
        self._state = state
        policy, self._same_policy = policy_of(state), same_policy(state)
        self._keeps = policy.finished_ms > limits.TERMINAL_KEEP_S * 1000
        self._recent = {
            "run": job.Retention(keep=limits.TERMINAL_KEEP_RUNS),
            "broadcast": job.Retention(keep=limits.TERMINAL_KEEP_BROADCASTS),
            "job": job.Retention(),
        }
        self._kept = Kept(policy)
        self._exempt = kept_records(state)
        self._held: dict[str, int] = {}  # the cost of each run
        self._held_bytes = 0
        self._leaving: dict[str, OrderedDict[str, None]] = {kind: OrderedDict() for kind in KINDS}
        self._reuses = Reuses()
        self._open_runs: set[str] = set()
        self._older_runs: dict[str, Unit] = {}  # those that are no longer recent
        self._older = Unit("", "", 0, is_failure=False)  # the sum of their runs and steps
        self._work: Iterator[None] | None = self._scan()

    @property
    def used_bytes(self) -> int:
        """How much of the budget is in use."""
        return self._kept.size_bytes + self._held_bytes

    # -- following the store

    def _scan(self) -> Iterator[None]:
        for prefix in PREFIXES:
            for key, _ in walk(self._state, prefix):
                self.update(key)
                yield

    def update(self, key: Key[Run | Broadcast | Job]) -> None:
        """Note that a record is new, has changed or is gone."""
        entry = self._state.get(key)
        if entry is None:
            self._forget(key)
        elif isinstance(record := entry.record, Job):
            if record.resumes and record.retry_of:
                self._kept.resumed(keys.job(record.retry_of))
            if record.state in TERMINAL:
                spec = self._state.peek(spec_key := keys.spec(keys.last(key)))
                assert spec is not None, "a job has its spec"
                holder = job.held_by(self._state, record)
                self._add("job", key, job.kept_since_ms(record, spec.record), holder)
                self._recent["job"].release(key)
                # It is seldom read again, and takes several times the memory while it is decoded.
                self._state.uncache(key, spec_key)
        elif isinstance(record, Run):
            self._update_run(key, record)
        elif record.state in BROADCAST_TERMINAL:
            self._add("broadcast", key, record.since_ms, "")

    def _add(self, kind: str, key: str, ended_ms: int, whole: str) -> None:
        is_known = key in self._kept.units or key in self._held or key in self._leaving[kind]
        if not (is_known or key in self._exempt):
            is_part = whole and self._state.raw(whole) is not None
            self._recent[kind].add(key, ended_ms, whole if is_part else "")

    def _update_run(self, key: str, run: Run | None) -> None:
        self._open_runs.discard(key)
        if run is not None and run.state in RUN_TERMINAL:
            self._add("run", key, run.since_ms, run.of_run and keys.run(run.of_run))
        elif run is not None:
            self._open_runs.add(key)
        for earlier in map(keys.run, self._reuses.update(keys.last(key), run)):
            if earlier in self._held or earlier in self._leaving["run"]:
                self.let_go(earlier)

    def _forget(self, key: str) -> None:
        kind = keys.kind(key)
        self._take_out(kind, key)
        for recent in self._recent.values():
            recent.release(key)
        if kind == "run":
            self._update_run(key, None)
            self._drop_older(key)

    def _drop_older(self, key: str) -> None:
        if (unit := self._older_runs.pop(key, None)) is not None:
            self._older.runs -= unit.runs
            self._older.steps -= unit.steps

    def _take_out(self, kind: str, key: str) -> None:
        self._recent[kind].discard(key)
        self._kept.discard(key)
        self._held_bytes -= self._held.pop(key, 0)
        self._leaving[kind].pop(key, None)

    # -- moving on

    def next_ms(self) -> int | None:
        """Return when a record is next too old for its stage."""
        return earliest(self._kept.next_ms(), *(each.next_ms() for each in self._recent.values()))

    def advance(self, now_ms: int, most: int) -> bool:
        """Move records to their next stages, reading about `most`. Return whether work is left."""
        if self._work is not None:
            most -= len(list(islice(self._work, most)))
        if most:
            self._work = self._moves(now_ms)
            most -= len(list(islice(self._work, most)))
        if most:
            self._work = None
        return not most

    def _moves(self, now_ms: int) -> Iterator[None]:
        while True:
            due = self._kept.due(now_ms)
            if due is not None and (due.has_result or due.has_artifacts):
                yield from self._keep(due.key, now_ms)
            elif key := due.key if due is not None else self._kept.surplus(self._held_bytes):
                self.let_go(key)
            elif key := self._no_longer_recent(now_ms):
                yield from self._keep(key, now_ms)
            else:
                return
            yield

    def _no_longer_recent(self, now_ms: int) -> str:
        state, runs = self._state, self._recent["run"]
        if runs and (
            self._finished_runs() - self._older.runs > limits.TERMINAL_KEEP_RUNS
            or state.count("step") - self._older.steps > limits.TERMINAL_KEEP_STEPS
        ):
            return runs.oldest()
        for recent in self._recent.values():
            if recent.has_excess(now_ms):
                return recent.oldest()
        return ""

    def _finished_runs(self) -> int:
        return self._state.count("run") - len(self._open_runs)

    def _keep(self, key: str, now_ms: int) -> Iterator[None]:
        """Measure a record's unit, and keep it or let it go."""
        state, (kind, _, id_) = self._state, key.partition("/")
        record = entry.record if (entry := state.get(key)) is not None else None
        unit = None
        if isinstance(record, Run):
            run = Unit(key, record.pipeline, record.since_ms, record.state not in RUN_SUCCEEDED)
            yield from measure_run(state, id_, run, now_ms)
            self._drop_older(key)
            self._older_runs[key] = run
            self._older.runs += run.runs
            self._older.steps += run.steps
            if self._keeps and not record.of_run and not has_lost_steps(state, id_, record):
                unit = run
        elif isinstance(record, Job) and self._keeps and _stands_alone(state, id_, record):
            unit = Unit(key, record.name, record.since_ms, record.state != "succeeded")
            yield from measure_job(state, id_, unit, now_ms)
        self._kept.discard(key)
        if state.raw(key) is None:
            self._forget(key)
        elif unit is not None and self._kept.add(unit, now_ms):
            self._recent[kind].discard(key)
        else:
            self.let_go(key)
            if isinstance(record, Run) and record.of_run and key in self._leaving[kind]:
                self._leaving[kind].move_to_end(key, last=False)  # the rest of an evicted unit

    def let_go(self, key: str) -> None:
        """Queue a record for eviction, or hold it while a rerun needs it."""
        kind, _, id_ = key.partition("/")
        retry = key  # a failed call that outlived its retry would seem to need another
        while (retry := keys.job(self._state.jobs.original_of(retry))) in self._kept.units:
            self._take_out(kind, retry)
            self._leaving[kind][retry] = None
        self._take_out(kind, key)
        if kind == "run" and id_ in self._reuses:
            self._held[key] = self._kept.cost(self._older_runs[key])
            self._held_bytes += self._held[key]
        else:
            self._leaving[kind][key] = None

    # -- evicting

    def leaving(self, kind: str, most: int) -> list[str]:
        """Return the keys of the records that have waited longest for their eviction."""
        return list(islice(self._leaving[kind], most))

    def overflow(self, kind: str) -> int:
        """Return how many of the leaving records can't wait for the history any longer."""
        if kind == "run":
            over = self._finished_runs() - limits.HISTORY_WAIT_RUNS
            runs = (self._older_runs[key].runs for key in self._leaving[kind])
            count = len(list(takewhile(lambda gone: gone < over, accumulate(runs, initial=0))))
            return max(count, self._state.count("step") > limits.HISTORY_WAIT_STEPS)
        most = limits.HISTORY_WAIT_JOBS if kind == "job" else limits.TERMINAL_KEEP_BROADCASTS
        return len(self._recent[kind]) + len(self._leaving[kind]) - most

    def evict(self, kind: str, ids: list[str], now_ms: int) -> Txn | None:
        """Return the next transaction that evicts these records. The index must be up to date."""
        state = self._state
        if kind == "job":
            txn = job.evict(state, ids, now_ms=now_ms)
        elif kind == "run":
            txn = dag.evict_runs(state, ids, now_ms=now_ms, reused=self._reuses)
        else:
            records = ((id_, state.get(keys.broadcast(id_))) for id_ in ids)
            ids = [
                id_ for id_, each in records if each and broadcast.is_settled(state, each.record)
            ]
            txn = broadcast.evict(state, ids, now_ms=now_ms)
        return txn and with_checks(txn, (self._same_policy,))


def _stands_alone(state: State, job_id: str, record: Job) -> bool:
    """Return whether a job is a whole unit of its own, which a retry or its folders need."""
    if record.run or is_partly_evicted(state, job_id, record):
        return False
    spec = state.get(keys.spec(job_id))  # its measurement reads it several times
    assert spec is not None, "a job has its spec"
    if not part_of(record) and spec.record.batch is None and spec.record.server is None:
        return True
    folders = (has_costly_folders(state, job_id, index) for index in range(record.tasks))
    return any(folders) or awaits_resume(state, job_id)
