"""Handlers for …/source: the spec of a job or a definition as text to edit and resubmit.

The original text is returned if it was stored, and the caller may see all of it. Otherwise the text
is generated from the spec.
"""

from __future__ import annotations

from typing import Any, Final

from msgspec.structs import replace

from actors.core.attention.earlier_defaults import added_keys
from actors.core.job import whole
from actors.core.job.apps.deployed import as_named
from actors.core.job.origin.copy import printed_labels
from actors.core.job.origin.shared_code import with_shared_code
from actors.core.job.resume import resumed_spec
from actors.core.records.names import find_pipeline
from actors.core.schedule.define import entry_of
from actors.errors import NotFound
from actors.model import keys
from actors.model.spec import JobSpec, Trigger
from jobd.api.base.reading import beside_loop
from jobd.api.history.past_jobs import check_present, view_of
from jobd.api.jobs.copies import printed_source
from jobd.api.jobs.withheld_files import withheld
from jobd.api.jobs.written_job import written_job
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.private_variables import has_values, is_reader, without_values
from jobd.api.routing.query import ReadQuery
from jobd.api.triggers.triggers import name_of
from jobd.api.view_builders.runs import pipeline_detail
from jobd.api.views.job_views import Source

_NO_VALUES: Final = (
    "# The history doesn't keep the values of environment variables. Fill them in.\n"
)
_PRIVATE: Final = "# Only a token with the scope `run` sees the values of environment variables.\n"

ROUTES: Final = Routes()


class JobSourceQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `resume`, the spec has the job's last priority and timeout, and no trigger."""

    resume: bool = False


class TriggerSourceQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `with_trigger`, the text is the whole definition, which you can edit and put."""

    with_trigger: bool = False


@ROUTES.add("GET", "/jobs/{id}/source", "read", "Get a job's spec as text", returns=Source)
async def get_job_source(call: Call[JobSourceQuery, None]) -> Reply:
    """Return the spec of a job as text.

    For a job in the history, the values of its environment variables are missing. With
    `resume`, this is the spec from which a resume starts. The labels of swept values are left out.
    """
    if call.query.resume:
        await check_present(call.gateway, call.path("id"))
    view = await view_of(call.gateway, call.path("id"))
    entry = view.get(keys.spec(call.path("id")))
    assert entry is not None, "a job has its spec"
    if entry.record.withheld and is_reader(call.principal):
        raise withheld(call.path("id"))
    resumed = resumed_spec(view, call.path("id")) if call.query.resume else None
    spec = with_shared_code(view, resumed or entry.record)
    labels = printed_labels(spec, "" if resumed else call.path("id"))
    source = printed_source(spec, labels)
    if source and (call.principal.sees_values or not spec.environment):
        return Reply(Source(source, entry.revision))
    spec = whole(view, replace(spec, module_digest="", labels=labels))
    spec = spec if resumed else as_named(spec)
    if spec.environment and view is not call.gateway.view:
        return Reply(Source(await _with_names(written_job(spec), _NO_VALUES), entry.revision))
    return Reply(Source(await _text(call, written_job(spec)), entry.revision))


@ROUTES.add(
    "GET", "/schedules/{name}/source", "read", "Get a schedule's spec as text", returns=Source
)
async def get_schedule_source(call: Call[ReadQuery, None]) -> Reply:
    """Return the spec of a schedule's jobs, with its trigger, as text."""
    view, name = call.gateway.view, call.path("name")
    entry, template = entry_of(view, name), view.get(keys.template(name))
    if template is None or entry.record.target.kind != "job":
        raise NotFound(
            f"the schedule {name} is part of a pipeline", remedy=f"Read /pipelines/{name}/source."
        )
    recurrence = entry.record.recurrence
    if entry.record.is_paused_by_file:  # without the line, applying this text would end the pause
        recurrence = replace(recurrence, paused=True)
    spec = replace(template.record, trigger=Trigger(recurrence=recurrence))
    return Reply(Source(await _text_of(call, spec), entry.revision))


@ROUTES.add("GET", "/triggers/{name}/source", "read", "Get a trigger's job as text", returns=Source)
async def get_trigger_source(call: Call[TriggerSourceQuery, None]) -> Reply:
    """Return the spec of a trigger's jobs as text, by default without the trigger."""
    view, name = call.gateway.view, name_of(call.path("name"))
    entry, template = view.get(keys.trigger(name)), view.get(keys.template(name))
    if entry is None or template is None:
        raise NotFound(f"there is no trigger {name} that starts jobs")
    spec = replace(template.record, source="")
    if call.query.with_trigger:
        spec = replace(template.record, trigger=Trigger.of(entry.record))
    return Reply(Source(await _text_of(call, spec), entry.revision))


@ROUTES.add(
    "GET", "/pipelines/{name}/source", "read", "Get a pipeline's spec as text", returns=Source
)
async def get_pipeline_source(call: Call[ReadQuery, None]) -> Reply:
    """Return the spec of a pipeline as text."""
    view, name = call.gateway.view, call.path("name")
    entry = find_pipeline(view, name)
    source = "" if added_keys(view, keys.pipeline(name)) else entry.record.source
    written = pipeline_detail(view, name, entry).spec
    return Reply(Source(await _text(call, written, source), entry.revision))


async def _text_of(call: Call[Any, None], template: JobSpec) -> str:
    return await _text(call, written_job(template), printed_source(template, template.labels))


async def _text(call: Call[Any, None], written: dict[str, Any], original: str = "") -> str:
    if not call.principal.sees_values and has_values(written):
        return await _with_names(written, _PRIVATE)
    return original or await _yaml(written)


async def _with_names(written: dict[str, Any], note: str) -> str:
    return note + await _yaml(without_values(written, None))  # null is refused, but "" would run


async def _yaml(spec: dict[str, Any]) -> str:
    def write() -> str:
        from actors.core.spec.yaml_writer import as_yaml  # it loads PyYAML

        return as_yaml([spec])

    return await beside_loop(write)
