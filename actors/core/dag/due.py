"""The times at which a run and its gates time out, and at which its sub-runs are retried."""

from __future__ import annotations

from actors.core.dag.definition import plan_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.keys import Key
from actors.model.run import RUN_TERMINAL, STEP_TERMINAL, Step


def run_due_at(view: View, run_id: str) -> int | None:
    """When a run's time is over (Unix milliseconds), None where nothing is ahead."""
    entry = view.get(keys.run(run_id))
    if entry is None:
        return None
    run = entry.record
    if run.state in RUN_TERMINAL or run.stop_ms or not run.started_ms:
        return None
    plan = plan_of(view, run.definition)
    if plan is None or not (timeout_ms := plan.timeout_ms(run)):
        return None
    return run.started_ms + timeout_ms


def step_due_at(view: View, key: Key[Step]) -> int | None:
    """When a gate's time is over, or a step's next sub-run starts. None for any other step."""
    entry = view.get(key)
    if entry is None or entry.record.state in STEP_TERMINAL or not entry.record.due_ms:
        return None
    return entry.record.due_ms
