"""Trace a job or a run back to the definition or the run that started it."""

from __future__ import annotations

from collections.abc import Iterator

from actors import limits
from actors.core.store.view import View
from actors.model import keys
from actors.model.cause import Cause
from actors.model.run import Run


def first_cause(view: View, cause: Cause | None) -> Cause | None:
    """Follow retries and reruns back to the cause of their original, while that is stored."""
    for _ in range(limits.CAUSE_DEPTH):
        if cause is None or cause.kind != "retry":
            break
        if job := view.get(keys.job(cause.id)):
            cause = job.record.cause
        elif run := view.get(keys.run(cause.id)):
            cause = run.record.cause
        else:
            break
    return cause


def starter_of(view: View, cause: Cause | None) -> str:
    """Return the schedule, trigger or hook that started a job, or the job that it retries."""
    match first_cause(view, cause):
        case Cause("schedule" | "backfill", fire):
            return keys.schedule(fire.rpartition("@")[0])
        case Cause("event" | "stream" | "hook", via=(*_, starter)):
            return starter
        case Cause("request", trigger) if trigger.startswith(keys.TRIGGERS):
            return trigger
        case Cause("webhook", request):
            owner = view.get(keys.webhook(request.partition("/")[0]))
            return keys.trigger(owner.record) if owner else ""
    return ""


def runs_around(view: View, run: Run) -> Iterator[Run]:
    """Yield a run, and then the runs of which it is a step."""
    yield run
    while run.of_run and (parent := view.get(keys.run(run.of_run))):
        yield (run := parent.record)
