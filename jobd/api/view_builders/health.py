"""Build the views of health from the stored records."""

from __future__ import annotations

from actors.core.cluster.node_names import name_of
from actors.core.health.assess import schedule_of
from actors.core.health.failed_days import failed_advice
from actors.core.health.skipped_days import backfill_advice
from actors.core.job.usual_node.nodes import all_nodes
from actors.core.places.parts import parts_of
from actors.core.places.where import home_of
from actors.core.store.view import View
from actors.core.trigger.health_subject import subject_of
from actors.model import keys
from actors.model.health import SeparateFailure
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
        usual_node=_usual_node(view, subject),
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


def _usual_node(view: View, subject: str) -> str | None:
    """A lone node has all saved work, which is news only if the work names its machine."""
    home = home_of(view, subject)
    is_plain = all_nodes(view) == [home] and not any(part.sign for part in parts_of(view, subject))
    return name_of(view, home) if home and not is_plain else None


def state_of_started(view: View, key: str, started: str) -> str | None:
    """Return the state of a job or run that a schedule started, even after its eviction."""
    if job := view.get(keys.job(started)):
        return job.record.state
    if run := view.get(keys.run(started)):
        return run.record.state
    health = view.get(keys.health(subject_of(view, key)))
    recent = health.record.recent if health else ()
    return next((each.state for each in recent if keys.last(each.work) == started), None)
