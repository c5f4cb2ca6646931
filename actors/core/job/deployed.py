"""Fill in the spec of a call by name from the current version of its app.

Rules:
P1  A call chooses its arguments, start time, name, labels, priority, idempotency key and queue.
    Everything else is the deployed function's, and the job acts as the deployer.
P2  A call is outdated once its app's record has changed. It can't be claimed then, and a claim
    checks that record, so no call starts on an outdated version. `redeploy.py` updates the call.
P3  A durable function and a job with a checkpoint keep the version of their first attempt, because
    other code may misread their recorded calls or saved state. So does a resume.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any, Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors.core.job.input import whole, with_input
from actors.core.job.work import Work, is_queued
from actors.core.python.tags import TAG
from actors.core.python.variables import ARGUMENT_FILES
from actors.core.records.content import text_of
from actors.core.records.names import unknown
from actors.core.spec.job import template_from_mapping
from actors.core.store.txn import Check, at
from actors.core.store.view import Entry, View
from actors.core.text.spelling import did_you_mean
from actors.errors import InvalidInput, NotFound
from actors.model import keys
from actors.model.app import App, AppCall, AppCode, Function
from actors.model.job import Job
from actors.model.spec import JobSpec

_OWN_KEYS: Final = "jobd."  # the worker gives such keys of an input a meaning of their own


class Deployed(NamedTuple):
    """A function of an app's current version, with the spec for its calls."""

    app: Entry[App]
    function: Function
    template: JobSpec


class _Parsed:
    """A digest determines its contents, so this is a cache and no state."""

    def __init__(self) -> None:
        self.code: AppCode | None = None
        self.templates: dict[tuple[str, int], JobSpec] = {}


@lru_cache(maxsize=32)
def _parsed(_digest: str) -> _Parsed:
    return _Parsed()


def find_app(view: View, name: str) -> Entry[App]:
    """Return the record of an app. Raises NotFound."""
    if (entry := view.get(keys.app(name))) is None:
        raise NotFound(unknown(view, "app", name), remedy="Deploy it with `jobctl app deploy`.")
    return entry


def code_of(view: View, app: App) -> AppCode:
    """Return the functions of an app."""
    parsed = _parsed(app.digest)
    if parsed.code is None:
        parsed.code = msgspec.json.decode(text_of(view, app.digest), type=AppCode)
    return parsed.code


def template_of(code: AppCode, function: Function, base: int, *, is_stored: bool) -> JobSpec:
    """Return the spec of a function without an input. Raises InvalidSpec, TooLarge."""
    return template_from_mapping(code.bases[base] | function.keys, is_stored=is_stored)


def find_function(view: View, call: AppCall) -> Deployed:
    """Return the function that a call names. Raises NotFound, and InvalidInput for its queue."""
    entry = find_app(view, call.app)
    code = code_of(view, entry.noun)
    if (function := code.functions.get(call.function)) is None:
        raise NotFound(
            f"the app {call.app} has no function {call.function}"
            + did_you_mean(call.function, list(code.functions)),
            remedy="A deploy records the functions that the app has declared by then.",
        )
    if (base := function.queues.get(call.queue) if call.queue else function.base) is None:
        raise InvalidInput(
            f"the function {call.function} has no queue {call.queue}",
            remedy=f"Its queues are: {', '.join(function.queues) or 'none'}.",
        )
    templates = _parsed(entry.noun.digest).templates
    if (call.function, base) not in templates:
        templates[call.function, base] = template_of(code, function, base, is_stored=True)
    return Deployed(entry, function, templates[call.function, base])


def is_current(view: View, call: AppCall) -> bool:
    """Return whether a call has the current version of its app."""
    entry = view.get(keys.app(call.app))
    return entry is not None and entry.revision == call.revision


def as_deployed(view: View, spec: JobSpec) -> JobSpec:
    """Return a spec with the current version, if it is a call by name (P1).

    Raises NotFound if its function is gone, and InvalidInput if its arguments don't fit.
    """
    if (call := spec.app_call) is None or is_current(view, call):
        return spec
    return filled_in(whole(view, spec), find_function(view, call))


def filled_in(spec: JobSpec, deployed: Deployed) -> JobSpec:
    """Like `as_deployed`, for a spec that has its input. It reads no view. Raises InvalidInput."""
    (app, function, template), call = deployed, spec.app_call
    assert call is not None, "the spec is a call by name"
    given = spec.input if spec.has_input else {}
    if type(given) is not dict or any(name.startswith(_OWN_KEYS) for name in given):
        raise InvalidInput(f"the input of {call.function} must map its parameters to arguments")
    given = function.defaults | given | function.fixed
    if function.task and not call.version:
        template = replace(template, input_schema=None)
    filled = with_input(_allowing_tags(template, given), given)
    own_files = (each for each in spec.files if each.target == ARGUMENT_FILES)
    keyed = spec if spec.idempotency_key is not None else filled
    return replace(
        filled,
        name=spec.name,
        labels=template.labels | spec.labels,
        description=spec.description or template.description,
        trigger=spec.trigger,
        priority=template.priority if call.priority is None else call.priority,
        idempotency_key=keyed.idempotency_key,
        idempotency_ttl_ms=keyed.idempotency_ttl_ms,
        files=(*template.files, *(each for each in own_files if each not in template.files)),
        app_call=replace(
            call,
            version=app.noun.version,
            revision=app.revision,
            first_version=call.first_version or app.noun.version,
        ),
    )


def _allowing_tags(template: JobSpec, given: dict[str, Any]) -> JobSpec:
    """Exempt the arguments that aren't plain JSON from the schema, which can't describe them."""
    tag = TAG.encode()
    if not (tagged := [name for name, each in given.items() if tag in msgspec.json.encode(each)]):
        return template
    schema = template.input_schema
    if schema is not None and (named := schema.get("properties")):
        schema = schema | {"properties": named | {name: {} for name in tagged if name in named}}
    return replace(template, input_schema=schema, backend=template.backend | {"tagged_input": True})


def misfit(call: AppCall, version: int, cause: str, *, of_arguments: bool) -> str:
    """Return the detail of a call that fails on a version, and name its first version too."""
    problem = "its arguments don't fit" if of_arguments else "it can't run on"
    first = call.first_version
    queued = f"it was queued for version {first} of {call.app}, but " if first else ""
    return f"{queued}{problem} version {version}: {cause}"


def as_named(spec: JobSpec) -> JobSpec:
    """Return a call by name without its function's keys, if a written spec can express that."""
    call = spec.app_call
    if call is None or call.queue or any(each.target == ARGUMENT_FILES for each in spec.files):
        return spec
    named = JobSpec(name=spec.name, type=spec.type, labels=spec.labels, trigger=spec.trigger)
    return replace(
        named,
        input=spec.input,
        has_input=spec.has_input,
        priority=named.priority if call.priority is None else call.priority,
        app_call=AppCall(call.app, call.function),
    )


def followed_call(job: Job, spec: JobSpec) -> AppCall | None:
    """Return a job's call by name, unless the job keeps its version (P3)."""
    keeps = job.resumes or (job.n and (spec.durable or spec.checkpoint is not None))
    return None if keeps else spec.app_call


def is_outdated(view: View, work: Work) -> bool:
    """Return whether a queued job has to get another version before it starts (P2)."""
    call = work.spec.app_call and followed_call(work.job, work.spec)
    return call is not None and is_queued(work.record) and not is_current(view, call)


def version_checks(work: Work) -> tuple[Check, ...]:
    """Return the checks for the claim of a job that isn't outdated (P2)."""
    call = work.spec.app_call and followed_call(work.job, work.spec)
    return () if call is None else (at(keys.app(call.app), call.revision),)
