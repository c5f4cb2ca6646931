"""Advance a run: record finished steps and start ready ones, in one conditional transaction.

A member is the execution of a mapped step for one item. "Open" means not yet finished.

Rules of this file:
- Every transaction checks `at(run)`, so a stop from any node wins over a decision made without it.
- Finished steps are recorded first, and the steps that they make ready start in the same
  transaction. So only one commit lies between the end of a job and the job that follows it.
- A run finishes when none of its steps is open, and never changes afterwards.
- A stop cancels the steps that have not started and asks the running steps to stop. The steps of
  `finally` still run, unless a second stop cancels them too.
- A transaction is bounded by `ADVANCE_OPS`, `ADVANCE_BYTES` and `ADVANCE_STEPS`. The next
  transaction picks up the remaining work.
- Finishing a map checks `absent(next member)`, and creating a member checks `at(map)`. So no member
  is created that the end of its map has not seen.

The model checker in `tests/sim/pipelines` verifies these invariants:
P1  A step or member has at most one job. It gets another sub-run only as its `retry` allows.
P2  No step starts before its dependencies have finished, and `finally` waits for all other steps.
P3  Each step has the outcome that the oracle predicts, unless someone stopped the run.
P4  A terminal record never changes.
P5  After a stop, only the steps of `finally` start. After a second stop, nothing starts.
P6  When a run has finished, so have all of its steps and jobs. The same holds for a map.
P7  A run finishes if its jobs do.
P8  At most `max` runs that share a concurrency limit are active, and every unit is released.
P9  No transaction exceeds its bounds.
P10 A step that consumes an output gets all of it, including the last items of a map.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress

from actors.core.dag.definition import plan_of
from actors.core.dag.draft import Draft, FullError
from actors.core.dag.end import end_run
from actors.core.dag.limit import admit
from actors.core.dag.reused_steps import reusable
from actors.core.dag.standing import Standing, standing_of
from actors.core.dag.states import first_step, move_step
from actors.core.dag.step_end import end_of_map, end_of_step, is_hopeless
from actors.core.dag.step_start import continue_step, grow, retried, start_step
from actors.core.dag.stop import TIMEOUT, asked_to_stop, stop
from actors.core.dag.wait import delays_timeout, is_over, with_start
from actors.core.job.stopping.cancel import cancel
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import RUN_TERMINAL, STEP_TERMINAL, Step


def advance(
    view: View,
    run_id: str,
    *,
    now_ms: int,
    new_id: Callable[[], str],
    standing: Standing | None = None,
) -> Txn | None:
    """Return a run's next transaction, or None if there is nothing to do.

    If the caller keeps a `standing`, it must be that of this view. Otherwise it is read from the
    view. `new_id` creates the ids of jobs and sub-runs.
    """
    entry = view.get(keys.run(run_id))
    if entry is None or entry.record.state in RUN_TERMINAL:
        return None
    plan = plan_of(view, entry.record.definition)
    assert plan is not None, "a run keeps its definition"
    if standing is None:
        standing = standing_of(view, run_id)
    if standing.reuse is None:
        standing.reuse = reusable(view, entry.record, plan.graph)
    draft = Draft(view, run_id, plan, standing, now_ms=now_ms, new_id=new_id)
    if draft.run.state == "pending":
        draft.run = with_start(draft.run, plan, entry.revision)
        if not admit(draft):
            return None if draft.is_empty else draft.txn()
    _time_out(draft)
    with suppress(FullError):
        _take_ends(draft)
        _go_on(draft, standing.reuse)
    return None if draft.is_empty else draft.txn()


def _time_out(draft: Draft) -> None:
    """Request the stop of a run that has exceeded its timeout, as a cancel would."""
    timeout_ms = draft.plan.timeout_ms(draft.run)
    if not timeout_ms or draft.run.stop_ms or draft.now_ms < draft.run.started_ms + timeout_ms:
        return
    if not all(draft.has_ended(name) for name in draft.plan.graph.main):  # `finally` has its time
        asked = asked_to_stop(draft.run, TIMEOUT, draft.now_ms)
        assert asked is not None, "an open run can be asked to end"
        draft.put_run(asked)


def _is_stopped(draft: Draft, name: str) -> bool:
    is_final = draft.plan.graph.nodes[name].spec.is_final
    return draft.run.stop_finally if is_final else draft.run.stop_ms > 0


# -- what has ended


def _take_ends(draft: Draft) -> None:
    """Record the steps that have finished, and continue those with a map or a trigger."""
    for name, step in list(draft.steps.items()):
        if draft.is_full:
            return
        if step.state in STEP_TERMINAL or delays_timeout(draft, name, step):
            continue
        if step.members >= 0:
            _take_members(draft, name, step)
        elif not is_over(spec := draft.plan.graph.nodes[name].spec, step, draft.now_ms):
            _take_end(draft, name, step)
        elif not _is_stopped(draft, name):
            continue_step(draft, spec, step)


def _take_end(draft: Draft, name: str, step: Step, index: int | None = None) -> None:
    spec = draft.plan.graph.nodes[name].spec
    after = end_of_step(draft.view, spec, step, draft.now_ms)
    if after is not None and after.state == "failed" and spec.pipeline:
        after = retried(draft, spec, step, after, index, stopped=_is_stopped(draft, name))
    if after is not None:
        draft.put_step(name, after, index)


def _take_members(draft: Draft, name: str, step: Step) -> None:
    spec, census = draft.plan.graph.nodes[name].spec, draft.census(name)
    for index, member in list(census.open.items()):
        if draft.is_full:
            return
        _take_end(draft, name, member, index)
    stopped = _is_stopped(draft, name)
    if not stopped and not is_hopeless(spec, step, census):
        grow(draft, name)
    over = end_of_map(draft, name, draft.steps[name], stopped=stopped)
    if over is not None:
        # A member that was created meanwhile has yet to end, so it must cause a conflict.
        draft.rest_on(name, census.made)
        draft.put_step(name, over)


# -- what follows


def _go_on(draft: Draft, reuse: dict[str, Step]) -> None:
    """Start the ready steps, first the main ones and then those of `finally`.

    Then finish the run.
    """
    if draft.run.stop_ms:
        _end_open(draft)
    graph = draft.plan.graph
    for names in (graph.main, graph.final):
        _start_ready(draft, names, reuse)
        if draft.is_full or not all(draft.has_ended(name) for name in names):
            return
    end_run(draft)


def _start_ready(draft: Draft, names: Iterable[str], reuse: dict[str, Step]) -> None:
    """Start each step whose dependencies have finished. In this order, one pass finds them all."""
    for name in names:
        if name in draft.steps:
            continue
        if draft.is_full:
            return
        node = draft.plan.graph.nodes[name]
        if _is_stopped(draft, name):
            state = first_step("cancel", "cancelled")
            why = draft.run.stop_reason
            step = Step(state=state, since_ms=draft.now_ms, reason="stopped", detail=why)
            draft.put_step(name, step)
        elif name in reuse and all(_is_reused(draft, waited) for waited in node.waits_for):
            draft.put_step(name, reuse[name])
        elif all(draft.has_ended(waited) for waited in node.waits_for):
            start_step(draft, node)


def _is_reused(draft: Draft, name: str) -> bool:
    """Another node may have repeated the step, because it saw another version of a sub-pipeline."""
    return name in draft.steps and bool(draft.steps[name].reused)


def _end_open(draft: Draft) -> None:
    """Stop the open steps of a stopped run, as many as fit into the transaction."""
    for name, step in list(draft.steps.items()):
        if step.state in STEP_TERMINAL or not _is_stopped(draft, name):
            continue
        if step.members >= 0:
            for member in list(draft.census(name).open.values()):
                _end_work(draft, member)
        elif step.state == "waiting":
            why = draft.run.stop_reason
            draft.put_step(
                name,
                move_step(
                    step, "cancel", "cancelled", now_ms=draft.now_ms, reason="stopped", detail=why
                ),
            )
        else:
            _end_work(draft, step)


def _end_work(draft: Draft, step: Step) -> None:
    if draft.is_full:
        return
    reason, cause = f"run {draft.run_id}: {draft.run.stop_reason}", draft.run.stop_cause
    if step.job:
        txn = cancel(draft.view, step.job, reason, draft.now_ms, cause)
    else:
        again = draft.run.stop_finally
        txn = stop(draft.view, step.run, reason, draft.now_ms, again=again, cause=cause)
    if txn is not None:
        draft.merge(txn)
