"""Write the schedule or the trigger of a definition, with the template of its jobs."""

from __future__ import annotations

from operator import attrgetter
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.consumer.definition import with_group
from actors.core.define.request import DefineRequest, Files, Script
from actors.core.job.files.file_sets import put_template
from actors.core.schedule import define_schedule
from actors.core.security.expired_tokens import has_ended
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.store.txn import Txn, merged
from actors.core.store.view import View
from actors.core.trigger.definition import define_trigger
from actors.model import keys
from actors.model.job_defaults import with_earlier_defaults
from actors.model.recurrence import Recurrence
from actors.model.spec import JobSpec, Trigger
from actors.model.target import Target
from actors.model.trigger import TriggerRecord

_SETTINGS: Final = attrgetter("target", "emits", "events", "webhook", "stream", "serve", "spec")


class Writing(NamedTuple):
    """A request, and the view in which the definitions that it replaces are gone."""

    view: View
    request: DefineRequest
    now_ms: int
    inherits_pause: bool  # whether a new schedule or trigger begins with its predecessor's pause
    keeps_defaults: bool  # whether the definition has the earlier defaults

    def template(self, name: str, spec: JobSpec) -> Txn:
        """Return the change that stores the spec of the definition's jobs."""
        spec = with_earlier_defaults(spec) if self.keeps_defaults else spec
        spec = replace(spec, confined=self.request.is_confined)
        return Txn(*put_template(self.view, name, spec))


def put_scheduled_job(writing: Writing, spec: JobSpec) -> Txn:
    """Return the change that stores a job's schedule. It has no ops if nothing differs."""
    recurrence, target = spec.trigger.recurrence, Target("job", spec.name)
    assert recurrence is not None, "the spec has a recurring trigger"
    template = writing.template(spec.name, replace(spec, trigger=Trigger()))
    takes_over = bool(template.ops) or isinstance(writing.request.owner, Script)
    schedule = put_schedule(writing, recurrence, target, takes_over=takes_over)
    return merged(writing.now_ms, schedule, template)


def put_schedule(
    writing: Writing, recurrence: Recurrence, target: Target, *, takes_over: bool = False
) -> Txn:
    """Return the change that stores the schedule of a job or a pipeline."""
    view, request = writing.view, writing.request
    parts = define_schedule(
        view,
        request.name,
        recurrence,
        target,
        now_ms=writing.now_ms,
        principal=request.principal,
        takes_over=takes_over,
        is_from_file=isinstance(request.owner, Files),
        inherits_pause=writing.inherits_pause,
    )
    return Txn(*parts)


def put_trigger(writing: Writing, spec: TriggerSpec) -> Txn:
    """Return the change that stores a standalone trigger, or the trigger of a job."""
    view, request = writing.view, writing.request
    record = trigger_record(writing, spec)
    if writing.keeps_defaults and spec.template and "stdin" in spec.implied:
        spec = spec._replace(template=replace(spec.template, stdin="null"))
    # Applying the same file again must neither restart a server nor change the trigger's token.
    is_applied = isinstance(request.owner, Files)
    if is_applied and has_trigger(writing, record) and _has_template(writing, spec.template):
        return Txn((), ())
    template = writing.template(request.name, spec.template) if spec.template else None
    starts_over = isinstance(request.owner, Script) and request.owner.starts_over
    trigger = Txn(*define_trigger(view, request.name, record, resumes=not starts_over))
    return with_group(view, merged(writing.now_ms, trigger, template), spec.stream, request.starts)


def trigger_record(writing: Writing, spec: TriggerSpec) -> TriggerRecord:
    """Return the record of a new trigger."""
    record = TriggerRecord(
        principal=writing.request.principal,
        created_ms=writing.now_ms,
        updated_ms=writing.now_ms,
        target=spec.target,
        emits=spec.emits,
        events=spec.events,
        webhook=spec.webhook,
        spec=spec.written,
        stream=spec.stream,
        serve=spec.serve,
    )
    # The pause was meant to stop automatic starts, and a saved job has none.
    return replace(record, paused=writing.inherits_pause and not record.is_manual)


def has_trigger(writing: Writing, wanted: TriggerRecord) -> bool:
    """Return whether a trigger is stored with these settings, and with a token that is valid."""
    entry = writing.view.get(keys.trigger(writing.request.name))
    if entry is None or has_ended(writing.view, entry.record.principal, writing.now_ms):
        return False
    return _SETTINGS(entry.record) == _SETTINGS(wanted)


def _has_template(writing: Writing, template: JobSpec | None) -> bool:
    """Return whether a template is stored, apart from its comments and its layout."""
    if template is None:
        return True
    stored = writing.view.get(keys.template(template.name))
    if stored is None:
        return False
    return not writing.template(template.name, replace(template, source=stored.record.source)).ops
