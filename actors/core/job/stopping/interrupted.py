"""Decide whether an interrupted job may start again, and word the end of one that may not.

Rules:
- JobD starts a job a second time only if `may_start_again` says so, or if the user asks for it with
  a drain in mode `requeue`. An attempt that is known not to have started doesn't count. That drain
  is no reason to restart an actor, whose callers would get a new instance without knowing it.
- `launch.py` asks about an attempt that was killed, so that a last attempt keeps its files like any
  failure. `finish.py` asks about an attempt that was lost.
- Any other job fails. Its reason is `node_lost` after a loss, and otherwise `interrupted`.
"""

from __future__ import annotations

from typing import Final

from actors.core.job.origin.starter import runs_around
from actors.core.job.stopping.end_causes import INTERRUPTIONS, cause_of
from actors.core.job.work import Work, brief
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job, Summary, Task
from actors.model.labels import is_owned_actor
from actors.model.spec import JobSpec

INTERRUPTED: Final = "interrupted"
_SELF_EVIDENT: Final = ("drain", "gpu_pause")  # their details add nothing to the cause


def may_start_again(spec: JobSpec) -> bool:
    """Return whether a job allows a second start. A durable function is always idempotent."""
    repeats = spec.retry.max_attempts > 1 or spec.poll is not None or spec.server is not None
    return spec.can_resume or spec.idempotent or spec.node_lost.then == "requeue" or repeats


def stop_advice(work: Work) -> str:
    """Return how to stop a running job. Only a job that can resume can be held."""
    if work.spec.can_resume:
        return f"interrupt it with `jobctl job hold {work.job_id}`"
    return f"cancel it with `jobctl cancel {work.job_id}`"


def is_interruption(summary: Summary) -> bool:
    """Return whether an attempt was stopped or lost through no fault of its own."""
    return cause_of(summary) in INTERRUPTIONS


def has_ended_interrupted(record: Job | Task) -> bool:
    """Return whether work has failed because its last attempt was interrupted."""
    return record.state == "failed" and record.reason in (INTERRUPTED, "node_lost")


def interrupted_detail(view: View, work: Work, last: Summary) -> str:
    """Return the cause of an interruption, and the line that runs the work again."""
    how = f"({last.detail})"
    if last.outcome != "lost":
        why = INTERRUPTIONS[last.cause]
        how = why if last.cause in _SELF_EVIDENT else f"{why} {how}"
    if is_owned_actor(work.spec.labels):
        return brief(f"interrupted {how}; only `max_restarts` lets an actor start again")
    return brief(f"interrupted {how}; to run it again, use `jobctl retry {_repeated(view, work)}`")


def _repeated(view: View, work: Work) -> str:
    """A step is repeated as a part of its outermost run, whose later steps need it."""
    if not work.job.run or (run := view.get(keys.run(work.job.run))) is None:
        return work.job_id
    around = [work.job.run, *(each.of_run for each in runs_around(view, run.record))]
    return [run_id for run_id in around if run_id][-1]
