"""Combine the stored pipeline, schedule and trigger of a name into the views of definitions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import asdict

from actors.core import dag
from actors.core.attention.runs_on import runs_on
from actors.core.dag.trigger import defaults_of
from actors.core.define.marks import mark_of
from actors.core.define.stored import starters_of
from actors.core.pipeline_spec import written_form
from actors.core.python.app_name import APP
from actors.core.registration import registered_by
from actors.core.spec.quantity import duration_text
from actors.core.store.view import View
from actors.core.trigger.health_subject import subject_of
from actors.core.trigger.step_webhooks import pipeline_of
from actors.model import keys
from actors.model.mark import is_named
from actors.model.pipeline import scheduled_inputs
from actors.model.schedule import Schedule
from actors.model.target import Target
from actors.model.trigger import TriggerRecord
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.schedules.schedule_views import view_of
from jobd.api.triggers.triggers import trigger_view
from jobd.api.view_builders.health import health_view
from jobd.api.view_builders.jobs import command_summary, normal_form
from jobd.api.views.definition_views import (
    DefinitionDetail,
    DefinitionKind,
    DefinitionOwner,
    DefinitionResult,
    DefinitionView,
)
from jobd.api.views.schedule_views import ScheduleView
from jobd.api.views.trigger_views import TriggerView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


class Stored(NamedTuple):
    """One definition. `parts` are the kinds of its records, beginning with its own kind."""

    name: str
    parts: tuple[DefinitionKind, ...]
    target: Target | None
    created_ms: int

    @property
    def kind(self) -> DefinitionKind:
        """The kind of the record to which the others belong."""
        return self.parts[0]

    @property
    def key(self) -> str:
        """The key of that record."""
        return f"{self.kind}/{self.name}"


def stored_under(view: View, name: str) -> list[Stored]:
    """Return the definitions of a name, sorted by kind. A pipeline and a job can share a name."""
    starters: dict[DefinitionKind, Schedule | TriggerRecord] = {}
    if schedule := view.get(keys.schedule(name)):
        starters["schedule"] = schedule.record
    if trigger := view.get(keys.trigger(name)):
        starters["trigger"] = trigger.record

    found = []
    of_pipeline: list[DefinitionKind] = []
    if pipeline := view.get(keys.pipeline(name)):
        target = Target("pipeline", name)
        own = starters_of(view, keys.pipeline(name))
        of_pipeline = [kind for kind in starters if f"{kind}/{name}" in own]
        found.append(Stored(name, ("pipeline", *of_pipeline), target, pipeline.record.created_ms))
    for kind, starter in starters.items():
        if kind not in of_pipeline:
            found.append(Stored(name, (kind,), starter.target, starter.created_ms))
    return found


def waiting_pipeline(view: View, stored: Stored) -> str:
    """Return the pipeline whose steps wait for a trigger's webhook, or ""."""
    trigger = view.get(keys.trigger(stored.name))
    if trigger is None or stored.kind != "trigger":
        return ""
    return pipeline_of(trigger.record)


def definition_view(gateway: Gateway, stored: Stored) -> DefinitionView:
    """Return a definition as it is listed."""
    view, name, target = gateway.view, stored.name, stored.target
    schedule, trigger = _schedule(view, stored), _trigger(gateway, stored)
    causes, is_paused = [], False
    if schedule:
        causes.append(_times(schedule))
        is_paused = schedule.state == "paused"
    if trigger:
        causes.append(_source(trigger))
        is_paused = is_paused or trigger.paused
    runs, description = _summary(view, stored, trigger)
    created_at = stamp_or_none(stored.created_ms)
    return DefinitionView(
        name=name,
        kind=stored.kind,
        description=description,
        starts=f"{target.kind}/{target.name}" if target else None,
        runs=runs,
        started_by=", ".join(causes) or "manual",
        paused=is_paused,
        next_at=schedule.next_at if schedule else None,
        results=_results(view, stored),
        health=health_view(view, stored.key),
        owner=_owner(view, stored),
        created_at=created_at,
        schedule=schedule,
        trigger=trigger,
    )


def definition_detail(gateway: Gateway, stored: Stored) -> DefinitionDetail:
    """Return a definition with its saved values."""
    listed = definition_view(gateway, stored)
    saved = _saved(gateway.view, stored)._asdict()
    return DefinitionDetail(**asdict(listed), **saved, runs_on=runs_on(gateway.view, stored.key))


def _schedule(view: View, stored: Stored) -> ScheduleView | None:
    entry = view.get(keys.schedule(stored.name))
    if entry is None or "schedule" not in stored.parts:
        return None
    return view_of(view, stored.name, entry)


def _trigger(gateway: Gateway, stored: Stored) -> TriggerView | None:
    entry = gateway.view.get(keys.trigger(stored.name))
    if entry is None or "trigger" not in stored.parts:
        return None
    return trigger_view(gateway, stored.name, entry)


def _times(schedule: ScheduleView) -> str:
    if schedule.at:
        return f"at {schedule.at}"
    if schedule.every_ms:
        return f"every {duration_text(schedule.every_ms)}"
    return f"{' | '.join(schedule.cron)} ({schedule.timezone})"


def _source(trigger: TriggerView) -> str:
    if trigger.serve:
        return "requests"
    if trigger.stream:
        return f"stream {trigger.stream.topic}"
    if trigger.webhook:
        return f"webhook {trigger.webhook.path}"
    if trigger.event and not trigger.manual:
        return f"event {' | '.join(trigger.event.types)}"
    return "manual"


def _summary(view: View, stored: Stored, trigger: TriggerView | None) -> tuple[str, str]:
    """Return a few words about the work that a definition runs, and its description."""
    pipeline = view.get(keys.pipeline(stored.name))
    if pipeline and stored.kind == "pipeline":
        steps = pipeline.record.steps
        return "1 step" if steps == 1 else f"{steps} steps", pipeline.record.description
    if stored.target is None:
        assert trigger is not None, "only a trigger can lack a target"
        return f"emits {trigger.emits}", ""
    template = view.get(keys.template(stored.target.name))
    if template and stored.target.kind == "job":
        return command_summary(template.record), template.record.description
    return f"{stored.target.kind} {stored.target.name}", ""


def _results(view: View, stored: Stored) -> list[DefinitionResult]:
    health = view.get(keys.health(subject_of(view, stored.key)))
    if health is None:
        return []
    return [
        DefinitionResult(id=keys.last(result.work), state=result.state, at=stamp(result.at_ms))
        for result in reversed(health.record.recent)
    ]


def _owner(view: View, stored: Stored) -> DefinitionOwner | None:
    if pipeline := waiting_pipeline(view, stored):
        return DefinitionOwner("pipeline", pipeline)
    if stored.kind != "pipeline":
        if job := registered_by(view, stored.name):
            return DefinitionOwner("job", job)
        template = view.get(keys.template(stored.name))
        if template and APP in template.record.labels:
            return DefinitionOwner("app", template.record.labels[APP])
    if mark := mark_of(view, stored.key):
        return DefinitionOwner("apply", mark.set if is_named(mark.set) else "", mark.shown_file)
    return None


class _Saved(NamedTuple):
    spec: dict[str, Any] | None = None
    input: Any = None
    input_schema: dict[str, Any] | None = None


def _saved(view: View, stored: Stored) -> _Saved:
    if stored.target is None:
        return _Saved()
    if stored.target.kind == "pipeline":
        return _saved_in_pipeline(view, stored.target.name, is_scheduled="schedule" in stored.parts)
    template = view.get(keys.template(stored.target.name))
    if template is None:
        return _Saved()
    return _Saved(normal_form(template.record), template.record.input, template.record.input_schema)


def _saved_in_pipeline(view: View, name: str, *, is_scheduled: bool) -> _Saved:
    entry = view.get(keys.pipeline(name))
    if entry is None:  # a trigger can outlive its pipeline
        return _Saved()
    plan = dag.plan_of(view, entry.record.definition)
    assert plan is not None, "a pipeline keeps its definition"
    inputs = defaults_of(plan.spec)
    if is_scheduled:
        inputs = inputs | scheduled_inputs(plan.spec.schedule)
    return _Saved(written_form(plan.spec), inputs, plan.spec.inputs)
