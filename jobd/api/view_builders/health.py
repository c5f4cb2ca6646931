"""Build the views of health from the stored records."""

from __future__ import annotations

from actors.core.job.usual_node.nodes import usual_of
from actors.core.store.view import View
from actors.core.trigger.health_subject import subject_of
from actors.model import keys
from actors.model.usual_node import UsualNode
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.views.health_views import FailedWork, WorkHealth


def health_view(view: View, key: str) -> WorkHealth | None:
    """Return the health of a schedule, trigger, pipeline or hook, or None if it isn't known yet."""
    subject = subject_of(view, key)
    entry = view.get(keys.health(subject))
    if entry is None:
        return None
    health, problem, last = entry.record, entry.record.problem, entry.record.last
    usual = usual_of(view, subject)
    if usual is None or usual.is_retired:
        usual = UsualNode()
    is_elsewhere = usual.node in usual.absent or usual.unfit
    return WorkHealth(
        state=problem.state if problem else "healthy",
        problem=problem.detail if problem else None,
        work=problem.work or None if problem else None,
        since=stamp_or_none(health.since_ms),
        last_result=last.state if last else None,
        last_result_at=stamp(last.at_ms) if last else None,
        last_success_at=stamp_or_none(health.success_ms),
        failures=health.failures,
        failed_work=[
            FailedWork(
                work=each.finding.work or None,
                input=each.input or None,
                problem=each.finding.detail,
                at=stamp(each.finding.at_ms),
            )
            for each in reversed(health.separate)
        ],
        usual_node=usual.name or None,
        moved=usual.move.detail if usual.move and is_elsewhere else None,
    )


def state_of_started(view: View, key: str, started: str) -> str | None:
    """Return the state of a job or run that a schedule started, even after its eviction."""
    if job := view.get(keys.job(started)):
        return job.record.state
    if run := view.get(keys.run(started)):
        return run.record.state
    health = view.get(keys.health(subject_of(view, key)))
    recent = health.record.recent if health else ()
    return next((each.state for each in recent if keys.last(each.work) == started), None)
