"""Describe the effect of a definition's transaction by comparing the state before and after it."""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from actors.core.attention.runs_on import runs_on
from actors.core.define.define import Defined
from actors.core.define.marks import mark_of
from actors.core.define.request import DefineRequest
from actors.core.define.stored import is_defined, is_paused, starters_of
from actors.core.records.names import find_pipeline
from actors.core.store.extension import ViewAfter
from actors.core.store.view import View
from actors.model import keys
from actors.model.hook import HookRecord
from actors.model.pipeline import Pipeline
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec, Trigger
from actors.model.trigger import TriggerRecord
from jobd.api.triggers.triggers import trigger_spec
from jobd.api.view_builders.jobs import normal_form
from jobd.api.view_builders.runs import pipeline_detail
from jobd.api.views.define_views import AppliedFrom, DefineResult, DefinitionPut


def effect_of(view: View, request: DefineRequest, defined: Defined) -> DefinitionPut:
    """Return the effect that a decision from this view has."""
    key, later = request.key, ViewAfter(view, defined.txn)
    old_key = next((old for old in defined.replaced if keys.last(old) == request.name), key)
    before = _spec(view, old_key, request) if is_defined(view, old_key) else None
    after = _spec(later, key, request)
    # Somebody may have deleted the trigger of a pipeline, whose spec then still shows it.
    has_same_starters = starters_of(view, key).keys() == starters_of(later, key).keys()
    result: DefineResult = "updated"
    if before is None or old_key in defined.replaced:
        result = "created"
    elif before == after and has_same_starters:
        result = "unchanged"
    mark = mark_of(view, old_key)
    return DefinitionPut(
        id=key,
        result=result,
        replaced=list(defined.replaced),
        paused=is_paused(later, key),
        was_paused=is_paused(view, old_key),
        before=before,
        after=after,
        applied_from=AppliedFrom(mark.set, mark.shown_file) if mark else None,
        runs_on=runs_on(later, key),
    )


def _spec(view: View, key: str, request: DefineRequest) -> dict[str, Any]:
    """Return a definition's normalized spec, with the states that a request can change."""
    entry, name = view.get(key), keys.last(key)
    pause = {"paused": True} if is_paused(view, key) else {}
    match entry and entry.record:
        case Schedule() as schedule:
            return _scheduled_job(view, schedule, request) | pause
        case TriggerRecord() as trigger:
            return (trigger_spec(view, trigger) or {}) | pause
        case Pipeline():
            return pipeline_detail(view, name, find_pipeline(view, name)).spec | pause
        case HookRecord() as hook:
            return hook.spec | ({"disabled": hook.disabled} if hook.disabled else {})
    raise AssertionError(f"{key} is a definition")


def _scheduled_job(view: View, schedule: Schedule, request: DefineRequest) -> dict[str, Any]:
    template, recurrence = view.get(keys.template(request.name)), schedule.recurrence
    assert template is not None, "the schedule of a job has a template"
    asked = request.spec.trigger.recurrence if isinstance(request.spec, JobSpec) else None
    if asked is None or not asked.anchor_ms:  # the node has chosen when the interval begins
        recurrence = replace(recurrence, anchor_ms=0)
    return normal_form(replace(template.record, trigger=Trigger(recurrence=recurrence)))
