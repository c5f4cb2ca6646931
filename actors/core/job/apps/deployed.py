"""Fill in the spec of a call by name from the current version of its app.

Rules:
- A call chooses its arguments, start time, expiry, name, labels, priority, idempotency key and
  queue. Everything else is the deployed function's, and the job acts as the deployer.
- A call is outdated once its app's record has changed. It can't be claimed then, and a claim checks
  that record, so no call starts on an outdated version. `redeploy.py` updates the call.
- A durable function and a job with a checkpoint keep the version of their first attempt. So does a
  resume.
- A call that fits only the version that is being checked gets that version, and can't be claimed. A
  node for which a check has waited claims none of the app's calls until that check has ended. A
  deploy rewrites its app's record whenever either wait may be over, which outdates the calls and
  queues them again.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any, Final, NamedTuple, TypeVar

import msgspec
from msgspec.structs import replace

from actors.core.cluster.absence import obstacles
from actors.core.cluster.availability import is_up
from actors.core.job.origin.input import whole, with_input
from actors.core.job.work import Work, is_queued
from actors.core.python.own_keys import tagged_arguments
from actors.core.python.variables import ARGUMENT_FILES
from actors.core.records.content import text_of
from actors.core.records.names import unknown
from actors.core.spec.job import job_from_mapping, template_from_mapping
from actors.core.store.txn import Check, at
from actors.core.store.view import Entry, View
from actors.core.text.spelling import did_you_mean
from actors.errors import InvalidInput, NotFound
from actors.model import keys
from actors.model.app import App, AppCall, AppCode, Function, Version
from actors.model.deploy import Check as VersionCheck
from actors.model.deploy import Deploy
from actors.model.job import Job
from actors.model.job_defaults import with_earlier_defaults
from actors.model.spec import JobSpec

_T = TypeVar("_T")
_OWN_KEYS: Final = "jobd."  # the worker gives such keys of an input a meaning of their own


class Deployed(NamedTuple):
    """A function of a version of an app, with the spec for its calls."""

    app: Entry[App]
    function: Function
    template: JobSpec
    version: int
    has_successor: bool = False  # a version that is being checked has this function too


class _Parsed:
    """A digest determines its contents, so this is a cache and no state."""

    def __init__(self) -> None:
        self.code: AppCode | None = None
        self.templates: dict[tuple[str, int], JobSpec] = {}


@lru_cache(maxsize=32)
def _parsed(_digest: str) -> _Parsed:
    return _Parsed()


def find_app(view: View, name: str, *, suggests: bool = True) -> Entry[App]:
    """Return the record of an app. Raises NotFound."""
    if (entry := view.get(keys.app(name))) is None:
        message = unknown(view, "app", name, suggests=suggests)
        raise NotFound(message, remedy="Deploy it with `jobctl app deploy`.")
    return entry


def unchecked_deploy(view: View, name: str) -> Deploy | None:
    """Return an app's deploy while its version is being checked, or waits for a check."""
    entry = view.get(keys.deploy(name))
    return entry.record if entry is not None and entry.record.state == "checking" else None


def code_of(view: View, version: Version) -> AppCode:
    """Return the contents of a version."""
    parsed = _parsed(version.digest)
    if parsed.code is None:
        parsed.code = msgspec.json.decode(text_of(view, version.digest), type=AppCode)
    return parsed.code


def written_spec(code: AppCode, function: str, index: int) -> dict[str, Any]:
    """Return the keys of a function on a base, or without a function, those of a definition."""
    if function:
        return code.bases[index] | code.functions[function].keys
    assert code.definitions, "only a version with definitions has their indexes"
    return code.definitions[index]


def read_spec(code: AppCode, function: str, index: int, *, is_stored: bool) -> JobSpec:
    """Parse a `written_spec`. Raises InvalidSpec, TooLarge."""
    written = written_spec(code, function, index)
    if function:
        spec = template_from_mapping(written, is_stored=is_stored)
    else:
        spec = job_from_mapping(written, now_ms=0, is_stored=is_stored)
    spec = replace(spec, confined=code.confined)
    return with_earlier_defaults(spec) if is_stored and not code.has_new_defaults else spec


def find_function(view: View, call: AppCall) -> Deployed:
    """Return the function that a call names. Raises NotFound, and InvalidInput for its queue."""
    entry = find_app(view, call.app, suggests=False)  # a narrow token may not see other apps
    return _function_in(view, entry, entry.record, call)


def _function_in(view: View, app: Entry[App], version: Version, call: AppCall) -> Deployed:
    code = code_of(view, version)
    if (function := code.functions.get(call.function)) is None:
        meant = did_you_mean(call.function, list(code.functions))
        why = "A deploy records the functions that the app has declared by then."
        raise NotFound(
            f"the app {call.app} has no function {call.function}{meant}",
            remedy="" if meant else why,
        )
    if (base := function.queues.get(call.queue) if call.queue else function.base) is None:
        raise InvalidInput(
            f"the function {call.function} has no queue {call.queue}",
            remedy=f"Its queues are: {', '.join(function.queues) or 'none'}.",
        )
    return Deployed(app, function, stored_spec(view, version, call.function, base), version.version)


def has_own_priority(view: View, call: AppCall) -> bool:
    """Return whether a call, or its function in the current version, sets a priority."""
    if call.priority is not None:
        return True
    app = view.get(keys.app(call.app))
    code = None if app is None else code_of(view, app.record)
    if code is None or (function := code.functions.get(call.function)) is None:
        return False
    base = function.queues.get(call.queue, function.base)
    return written_spec(code, call.function, base).get("priority") is not None


def stored_spec(view: View, version: Version, function: str, index: int) -> JobSpec:
    """Return `read_spec` of a stored version."""
    code, templates = code_of(view, version), _parsed(version.digest).templates
    if (function, index) not in templates:
        templates[function, index] = read_spec(code, function, index, is_stored=True)
    return templates[function, index]


def candidates_for(view: View, call: AppCall) -> list[Deployed]:
    """Return a call's function in the current version, and in the version that is being checked.

    Raises like `find_function` if neither has it.
    """
    if deploy := unchecked_deploy(view, call.app):
        with suppress(NotFound, InvalidInput):
            newer = _function_in(view, find_app(view, call.app), deploy.version, call)
            with suppress(NotFound, InvalidInput):
                return [find_function(view, call)._replace(has_successor=True), newer]
            return [newer]
    return [find_function(view, call)]


def first_fitting(candidates: list[Deployed], fill: Callable[[Deployed], _T]) -> _T:
    """Return `fill` of the first version for which it raises no InvalidInput."""
    *older, newest = candidates
    for each in older:
        with suppress(InvalidInput):
            return fill(each)
    return fill(newest)


def is_current(view: View, call: AppCall) -> bool:
    """Return whether a call has the current version of its app."""
    entry = view.get(keys.app(call.app))
    return entry is not None and entry.revision == call.revision


def as_deployed(view: View, spec: JobSpec) -> JobSpec:
    """Return a spec with the current version, if it is a call by name.

    Raises NotFound if its function is gone, and InvalidInput if its arguments don't fit.
    """
    if (call := spec.app_call) is None or is_current(view, call):
        return spec
    return first_fitting(candidates_for(view, call), partial(filled_in, whole(view, spec)))


def filled_in(spec: JobSpec, deployed: Deployed) -> JobSpec:
    """Like `as_deployed`, for a spec that has its input. It reads no view. Raises InvalidInput."""
    (app, function, template, version, has_successor), call = deployed, spec.app_call
    assert call is not None, "the spec is a call by name"
    given = spec.input if spec.has_input else {}
    if type(given) is not dict or any(name.startswith(_OWN_KEYS) for name in given):
        raise InvalidInput(f"the input of {call.function} must map its parameters to arguments")
    if call.expires_ms and template.placement.pool:
        raise InvalidInput(
            f"{call.function} runs in a pool, where `expires` can't end a wait",
            remedy="Set `schedule_timeout` in the function's decorator instead.",
        )
    given = function.defaults | given | function.fixed
    if function.task and not (call.version or has_successor):
        template = replace(template, input_schema=None)
    filled = with_input(_allowing_tags(template, given), given)
    argument_files = (file for file in spec.files if file.target == ARGUMENT_FILES)
    added_files = [file for file in argument_files if file not in template.files]
    keyed = spec if spec.idempotency_key is not None else filled
    return replace(
        filled,
        name=spec.name,
        labels=template.labels | spec.labels,
        description=spec.description or template.description,
        trigger=spec.trigger,
        expires_ms=call.expires_ms or template.expires_ms,
        priority=template.priority if call.priority is None else call.priority,
        idempotency_key=keyed.idempotency_key,
        idempotency_ttl_ms=keyed.idempotency_ttl_ms,
        files=(*template.files, *added_files),
        app_call=replace(
            call,
            version=version,
            revision=app.revision,
            first_version=call.first_version or version,
        ),
    )


def _allowing_tags(template: JobSpec, given: dict[str, Any]) -> JobSpec:
    """Exempt the arguments that aren't plain JSON from the schema, which can't describe them."""
    if not (tagged := tagged_arguments(given)):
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
        expires_ms=call.expires_ms or named.expires_ms,
        priority=named.priority if call.priority is None else call.priority,
        app_call=AppCall(call.app, call.function),
    )


def followed_call(job: Job, spec: JobSpec) -> AppCall | None:
    """Return a job's call by name, unless the job keeps its version."""
    # Other code may misread the job's recorded calls or its saved state.
    keeps = job.resumes or (job.n and (spec.durable or spec.checkpoint is not None))
    return None if keeps else spec.app_call


def is_outdated(view: View, work: Work) -> bool:
    """Return whether a queued job has to get another version before it starts."""
    call = work.spec.app_call and followed_call(work.job, work.spec)
    return call is not None and is_queued(work.record) and not is_current(view, call)


def why_held(view: View, work: Work, node: str) -> str:
    """Return why a node must not claim a call before a check has ended, or ""."""
    call = work.spec.app_call and followed_call(work.job, work.spec)
    if call is None or (deploy := unchecked_deploy(view, call.app)) is None:
        return ""
    app, check = view.get(keys.app(call.app)), f"the check of version {deploy.version.version}"
    if app is not None and call.version != app.record.version:
        return f"waiting for {check}, because the current version can't run this call"
    late = (each for each in deploy.checks if each.is_late)
    is_awaited = any(node in fitting_nodes(view, deploy.version, each) for each in late)
    return f"waiting for {check}, which its node runs first" if is_awaited else ""


def fitting_nodes(view: View, version: Version, check: VersionCheck) -> list[str]:
    """Return the nodes that are up, and could run the function or the class of a check.

    A new node counts until it has recorded its profile, which takes a moment.
    """
    spec = stored_spec(view, version, check.function, check.index)
    if spec.placement.pool:
        lease = view.get(keys.pool(spec.placement.pool))
        return [lease.record.node] if lease is not None and is_up(view, lease.record.node) else []
    nodes = (keys.last(key) for key, _ in view.scan(keys.SESSIONS))
    return [node for node in nodes if is_up(view, node) and not obstacles(view, node, spec)]


def version_checks(work: Work) -> tuple[Check, ...]:
    """Return the checks for the claim of a job that isn't outdated.

    They make the claim conflict with a deploy, so no call starts on an outdated version.
    """
    call = work.spec.app_call and followed_call(work.job, work.spec)
    return () if call is None else (at(keys.app(call.app), call.revision),)
