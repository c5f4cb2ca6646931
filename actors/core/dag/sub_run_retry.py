"""Decide whether a failed sub-run is retried, and when."""

from __future__ import annotations

import zlib

from actors.core.dag.definition import plan_of
from actors.core.dag.standing import standing_of
from actors.core.dag.verdict import fatal_step
from actors.core.job.waiting.retry import backoff_ms, delay_ms, may_retry
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import Step
from actors.model.spec import Retry


def retry_delay_ms(view: View, retry: Retry, failed: Step) -> int | None:
    """Return the wait before the next sub-run, or None if this failure is the step's last.

    The step that made the sub-run fail decides, and a person's rejection or cancellation holds.
    """
    cause, fails = _first_cause(view, failed), failed.retries + 1
    if cause.state == "cancelled" or cause.reason == "rejected":
        return None
    job = view.get(keys.job(cause.job)) if cause.job else None
    exit_code = job.record.last[-1].exit_code if job is not None and job.record.last else None
    if not may_retry(retry, fails, cause.reason, exit_code):
        return None
    previous_ms = backoff_ms(retry, failed.retries) if failed.retries else 0
    return delay_ms(retry, fails, previous_ms, zlib.crc32(failed.run.encode()) / 2**32)


def _first_cause(view: View, step: Step) -> Step:
    """Return the innermost step or item that made a step fail, which may be the step itself."""
    run = view.get(keys.run(step.run)) if step.run and step.reason == "step" else None
    if run is None or (plan := plan_of(view, run.record.definition)) is None:
        return step
    standing = standing_of(view, step.run)
    name = fatal_step(plan, standing.steps, plan.graph.nodes)
    items = standing.members.get(name)
    return _first_cause(view, items.failed[1] if items and items.failed else standing.steps[name])
