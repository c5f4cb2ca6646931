"""Build the views of health from the stored records."""

from __future__ import annotations

from actors.core.health.assess import schedule_of
from actors.core.health.failed_days import failed_advice
from actors.core.health.skipped_days import backfill_advice
from actors.core.job.usual_node.nodes import sole_node, usual_of
from actors.core.places.parts import sign_of_definition
from actors.core.places.where import usual_node_of
from actors.core.store.view import View
from actors.core.trigger.health_subject import subject_of
from actors.model import keys
from actors.model.health import SeparateFailure
from actors.model.usual_node import UsualNode
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.views.health_views import FailedWork, WorkHealth


def health_view(view: View, key: str) -> WorkHealth | None:
    """Return the health of a schedule, trigger, pipeline or hook, or None if it isn't known yet."""
    subject = subject_of(view, key)
    entry = view.get(keys.health(subject))
    if entry is None:
        return None
    health = entry.record
    state, problem, work = "healthy", None, None
    if finding := health.problem or health.records:
        state, problem, work = finding.state, finding.detail, finding.work or None
    usual_node, moved = _usual_node(view, subject)
    name, schedule, skipped = keys.last(subject), schedule_of(view, subject), None
    if schedule and health.skipped and health.skipped.times:
        skipped = backfill_advice(name, schedule, health.skipped)
    return WorkHealth(
        state=state,
        problem=problem,
        work=work,
        since=stamp_or_none(health.since_ms),
        last_result=health.last.state if health.last else None,
        last_result_at=stamp(health.last.at_ms) if health.last else None,
        last_success_at=stamp_or_none(health.success_ms),
        failures=health.failures,
        failed_work=[_failed_work(failure) for failure in reversed(health.separate)],
        usual_node=usual_node,
        moved=moved,
        skipped_days=skipped,
        failed_days=failed_advice(name, schedule, health) or None,
    )


def _failed_work(failure: SeparateFailure) -> FailedWork:
    return FailedWork(
        work=failure.finding.work or None,
        input=failure.input or None,
        problem=failure.finding.detail,
        at=stamp(failure.finding.at_ms),
    )


def _usual_node(view: View, subject: str) -> tuple[str | None, str | None]:
    """Return the name of the work's usual node, and why the work runs elsewhere at present."""
    if sole_node(view) and not sign_of_definition(view, subject):
        return None, None  # all saved work has one, which matters only once a node joins
    usual = usual_node_of(view, subject) or _learned(view, subject)
    if usual is None:
        return None, None
    is_elsewhere = usual.node in usual.absent or usual.unfit
    moved = usual.move.detail if usual.move and is_elsewhere else None
    return usual.name or None, moved


def _learned(view: View, subject: str) -> UsualNode | None:
    """Return a node that a success has chosen, because only a run's inputs have a sign."""
    usual = usual_of(view, subject)
    return usual if usual and not (usual.is_retired or usual.holds_all) else None


def state_of_started(view: View, key: str, started: str) -> str | None:
    """Return the state of a job or run that a schedule started, even after its eviction."""
    if job := view.get(keys.job(started)):
        return job.record.state
    if run := view.get(keys.run(started)):
        return run.record.state
    health = view.get(keys.health(subject_of(view, key)))
    recent = health.record.recent if health else ()
    return next((each.state for each in recent if keys.last(each.work) == started), None)
