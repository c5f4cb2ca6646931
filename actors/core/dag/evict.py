"""Evict finished runs and their steps. `actors/core/retention` decides when.

Rules of this file:
- Like a job, a run is deleted under `at(run)` and in a closed bucket of ids (see
  `docs/internals/job-lifecycle.md`). Its steps are deleted first, so leftovers are always found.
- A run is kept while an unfinished rerun reuses its steps (see `trigger.py`). A sub-run is kept as
  long as its parent run, which reads its outputs.
- The jobs of a run are kept as long as the run.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator

from actors.core.dag.carried import let_go
from actors.core.dag.definition import plan_of
from actors.core.records import buckets
from actors.core.records.content import Change, release
from actors.core.records.deletion import delete
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import RUN_TERMINAL, Run


def in_use(view: View) -> dict[str, str]:
    """Return the runs that unfinished reruns reuse, each with such a rerun. This scans all runs."""
    return {
        earlier: keys.last(key)
        for key, entry in view.scan(keys.RUNS)
        if entry.record.state not in RUN_TERMINAL
        for earlier in entry.record.reuses
    }


def evict_runs(
    view: View, run_ids: Iterable[str], *, now_ms: int, reused: Container[str] | None = None
) -> Txn | None:
    """Return the next transaction that evicts these runs, or None if none of them can go.

    `reused` spares a scan of all runs. It must contain those that are `in_use` in this view.
    """
    reused = in_use(view) if reused is None else reused
    going = []
    for run_id in run_ids:
        entry = view.get(keys.run(run_id))
        if entry is None or entry.record.state not in RUN_TERMINAL:
            continue
        if not buckets.is_over(run_id, now_ms):  # a repeated request could create the run again
            continue
        if run_id in reused:  # an unfinished rerun reads its steps
            continue
        outer_run = entry.record.of_run
        if outer_run and view.get(keys.run(outer_run)) is not None:  # it is a step of that run
            continue
        going.append((keys.run(run_id), entry.revision))
    return delete(view, going, _parts_of, now_ms)


def has_lost_steps(view: View, run_id: str, run: Run) -> bool:
    """Return whether a finished run is partly evicted.

    A run that has started finishes with a record of every step. They go in the order of their keys.
    """
    if not run.started_ms or not buckets.is_closed(view, run_id):
        return False
    plan = plan_of(view, run.definition)
    return plan is not None and view.get(keys.step(run_id, min(plan.graph.nodes))) is None


def _parts_of(view: View, run_id: str, going: Container[str]) -> Iterator[Change]:
    """Yield what deletes the records of a run, its own last."""
    for key, step in view.scan(keys.steps_of(run_id)):
        wait, held = step.record.wait, Change()
        if wait and wait.payload and not step.record.reused:
            held = release(view, key, wait.payload, going)
        yield Change(held.checks, (*held.ops, (key, None)))
    entry = view.get(keys.run(run_id))
    assert entry is not None, "the caller has seen the run in this view"
    yield let_go(view, run_id, entry.record, going)
