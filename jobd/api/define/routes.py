"""Handlers that store a definition of any kind, or preview the effect."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Annotated, Any, Final

from msgspec import Meta, Struct
from msgspec.structs import replace

from actors.core.define.confined import is_of_host
from actors.core.define.define import Defined
from actors.core.define.projects import foreign_project
from actors.core.define.request import DefineRequest, Files
from actors.core.define.rivals import replaced_by
from actors.core.pipeline_spec import ReadPipeline
from actors.core.records.source_text import with_source
from actors.core.spec.document import read_document
from actors.core.spec.form import AS_WRITTEN
from actors.core.spec.hook import HookSpec, ignored_by_hook
from actors.core.spec.ignored_codes import refuse_certain
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.store.view import View
from actors.errors import Conflict, InvalidInput, InvalidSpec, PreconditionFailed, Problem
from actors.model import keys
from actors.model.ids import NAME_RE
from actors.model.spec_kind import kind_of_spec
from actors.model.spec_warning import SpecWarning, marked
from jobd.api.base.problem import places_of
from jobd.api.base.reading import read_text
from jobd.api.define.effect import effect_of
from jobd.api.gateway.definitions import Expected
from jobd.api.jobs.code_check import check_code
from jobd.api.jobs.consumer_warnings import check_trigger_start, consumer_warnings
from jobd.api.jobs.fit import fit_warnings
from jobd.api.jobs.jobs import YAML, read_spec
from jobd.api.jobs.references import definition_warnings
from jobd.api.pipelines.pipelines import pipeline_request, pipeline_warnings
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.private_variables import may_compare
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.routing.route import JSON
from jobd.api.routing.submitter import claim_in, saved_by, with_origin
from jobd.api.schedules.schedules import EXAMPLE
from jobd.api.triggers.hooks import check_may_put_hook, read_hook, warnings_of_hook
from jobd.api.triggers.source_warnings import with_pipeline_warnings
from jobd.api.triggers.triggers import name_of, read_trigger
from jobd.api.views.define_views import DefinitionPut

_Id = Annotated[str, Meta(pattern=f"^(?:schedule|trigger|pipeline|hook)/{NAME_RE.pattern}$")]
_SetName = Annotated[str, Meta(pattern=f"^{NAME_RE.pattern}$")]
_Path = Annotated[str, Meta(min_length=1, max_length=4096)]

ROUTES: Final = Routes()


class DefineQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`replace` names definitions that may be deleted. The other parameters are for `apply`."""

    replace: tuple[_Id, ...] = ()
    file: _Path | None = None
    set: _SetName | None = None
    adopt: bool = False
    if_unchanged: bool = False


class PlanQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The parameters with which the definition would be stored."""

    replace: tuple[_Id, ...] = ()
    file: _Path | None = None
    set: _SetName | None = None
    adopt: bool = False


class NewDefaults(Struct, frozen=True, forbid_unknown_fields=True):
    """The definition that gets the new defaults, such as `schedule/backup`."""

    id: _Id


def _any_spec() -> dict[str, Any]:
    return {
        "title": "JobD definition",
        "description": "The spec of a job with a trigger, a pipeline, a trigger or a hook.",
        "type": "object",
    }


@ROUTES.add(
    "PUT",
    "/definitions/{name}",
    "write",
    "Create, update or replace a definition",
    accepts=(JSON, *YAML),
    content=_any_spec,
    example=EXAMPLE,
    returns=DefinitionPut,
    etag=True,
    conditional=True,
    errors=("invalid_spec", "conflict"),
)
async def put_definition(call: Call[DefineQuery, bytes]) -> Reply:
    """Create or update a saved job, a schedule, a trigger, a pipeline or a hook from its spec.

    To change a definition's kind, pass its id, as in `replace=schedule/backup`. The old definition
    is deleted in the same transaction, and the new one keeps its pause. A definition with another
    name is deleted only if it has the webhook path or the consumer group that the spec needs.

    With `If-None-Match: *`, no saved job, schedule, trigger or pipeline may have the name.
    `If-Match` fails after an edit, but not after a run or a pause.

    `jobctl apply` also sends the spec's `file`, which is `-` for stdin, and its `set`. Such a
    request replaces only definitions that `apply` has created, unless you add `adopt`. With
    `if_unchanged`, a request that would write anything fails its precondition instead.
    """
    request, warnings = await _read(call)
    _check_scopes(call, request)
    # A preview only warns about the pipeline that it starts, which may be saved first.
    refuse_certain(marked(warnings, _ignored(request)))
    if equal := _equal_in_other_project(call, request):
        return Reply(_as_shown(call, equal))
    view, effects = call.gateway.view, list[DefinitionPut]()
    of_edit: list[SpecWarning] = []

    def observe(defined: Defined) -> None:
        if call.query.if_unchanged and defined.txn.ops:
            cause = f"the request would change {request.key}"
            raise PreconditionFailed(cause, revision=view.revision)
        effects.append(effect_of(view, request, defined))
        of_edit[:] = defined.warnings

    revision = await call.gateway.definitions.put(request, _expected(call, request), observe)
    warnings += of_edit
    if not isinstance(request.spec, ReadPipeline):  # its own warnings name the missing objects
        warnings += definition_warnings(view, request.key)
    effect = replace(
        effects[-1], revision=revision, warnings=places_of(warnings, _ignored(request))
    )
    return Reply(_as_shown(call, effect), revision=revision, etag=revision)


def _as_shown(call: Call[Any, bytes], effect: DefinitionPut) -> DefinitionPut:
    return effect if call.principal.may("read") else replace(effect, before=None, applied_from=None)


def _equal_in_other_project(call: Call[Any, bytes], request: DefineRequest) -> DefinitionPut | None:
    """Return the effect of a spec that another project has saved, perhaps with other comments."""
    view, owner = call.gateway.view, request.owner
    if not isinstance(owner, Files) or not foreign_project(view, request, [request.key]):
        return None
    adopting = request._replace(owner=owner._replace(adopts=True))
    defined = call.gateway.definitions.plan(adopting, _expected(call, request))
    effect = effect_of(view, adopting, defined)
    is_equal = effect.result == "unchanged" and may_compare(call.principal, effect.after)
    return effect if is_equal else None


@ROUTES.add(
    "POST",
    "/definitions/{name}/plan",
    "read",
    "Preview the effect of storing a definition",
    accepts=(JSON, *YAML),
    content=_any_spec,
    example=EXAMPLE,
    returns=DefinitionPut,
    conditional=True,
    errors=("invalid_spec", "conflict"),
)
async def plan_definition(call: Call[PlanQuery, bytes]) -> Reply:
    """Return the effect or the error of `PUT /definitions/{name}`, without storing anything.

    The spec's file sets don't have to exist yet, nor do the secrets and the pipeline that a job, a
    trigger or a hook names.
    """
    request, warnings = await _read(call)
    if not call.principal.may("run"):  # a reader previews for whoever has saved the definition
        view, key = call.gateway.view, request.key
        request = request._replace(is_confined=bool(view.get(key)) and not is_of_host(view, key))
    if equal := _equal_in_other_project(call, request):
        return Reply(equal)
    defined = call.gateway.definitions.plan(request, _expected(call, request))
    effect = effect_of(call.gateway.view, request, defined)
    if effect.result == "unchanged" and not may_compare(call.principal, effect.after):
        if refusal := foreign_project(call.gateway.view, request, [request.key]):
            raise refusal  # as for any other value
        effect = replace(effect, result="updated")
    warnings += defined.warnings
    return Reply(replace(effect, warnings=places_of(warnings, _ignored(request))))


@ROUTES.add(
    "POST",
    "/new-defaults",
    "write",
    "Give a definition the defaults of this release",
    status=204,
    example={"id": "schedule/backup"},
    errors=("not_found", "conflict"),
)
async def give_new_defaults(call: Call[ChangeQuery, NewDefaults]) -> Reply:
    """Remove the keys that have preserved the meaning of a definition through an upgrade.

    Its jobs and runs that already exist keep those keys. A definition without any stays as it is.
    """
    call.principal.check_defines()
    return Reply(revision=await call.gateway.definitions.give_new_defaults(call.body.id))


def _ignored(request: DefineRequest) -> Sequence[str]:
    """Return the codes in a definition's `ignore`."""
    spec = request.spec
    if isinstance(spec, HookSpec):
        return ignored_by_hook(spec.written)
    return spec.spec.ignore if isinstance(spec, ReadPipeline) else spec.ignore


async def _read(call: Call[Any, bytes]) -> tuple[DefineRequest, list[SpecWarning]]:
    """Return the request that a call makes, and the warnings about its spec."""
    owner = _owner_in(call.query)
    request, warnings = await _read_spec(call, name_of(call.path("name")))
    request = saved_by(call, request)._replace(
        owner=owner, may_replace=call.query.replace, claim=claim_in(call)
    )
    if _changes_trigger(call.gateway.view, request):
        source = request.spec.stream if isinstance(request.spec, TriggerSpec) else None
        warnings += await consumer_warnings(call.gateway, request.name, source)
    if isinstance(request.spec, TriggerSpec):
        await check_trigger_start(call.gateway, request.spec)
    return request, warnings


def _changes_trigger(view: View, request: DefineRequest) -> bool:
    """Return whether a request saves the trigger of its name, or replaces it with another kind."""
    trigger = keys.trigger(request.name)
    with suppress(Conflict):  # storing the definition gives the error
        return request.key == trigger or trigger in replaced_by(view, request)
    return False


def _owner_in(query: DefineQuery | PlanQuery) -> Files | None:
    if query.file is not None:
        return Files(query.set or "", "" if query.file == "-" else query.file, query.adopt)
    if query.set or query.adopt:
        raise InvalidInput("`set` and `adopt` need `file`", remedy="Add the path of the spec.")
    return None


async def _read_spec(call: Call[Any, bytes], name: str) -> tuple[DefineRequest, list[SpecWarning]]:
    view, principal = call.gateway.view, call.principal.token_id
    kind = await read_text(lambda: _kind_of(call.body), len(call.body))
    if kind == "pipeline":
        request, pipeline = await pipeline_request(call)
        return request, await pipeline_warnings(view, pipeline)
    if kind == "hook":
        hook = await read_hook(call)
        return DefineRequest(name, hook, principal), warnings_of_hook(view, hook)
    if kind == "trigger":
        spec = await read_trigger(call)
        warnings = with_pipeline_warnings(view, spec.warnings, spec.target, spec.events)
        return DefineRequest(name, spec, principal), warnings
    return await _read_job(call, name)


def _kind_of(text: bytes) -> str:
    return kind_of_spec(read_document(text, "", AS_WRITTEN).value)


async def _read_job(call: Call[Any, bytes], name: str) -> tuple[DefineRequest, list[SpecWarning]]:
    found: list[SpecWarning] = []
    spec = await read_spec(call.body, call.clock(), found)
    if spec.name != name:
        raise InvalidSpec([Problem("$.name", 0, 0, f"the name must match the request's, {name}")])
    if not spec.trigger.defines:
        message = "this job would run only once; to save it, give it `trigger: manual`"
        raise InvalidSpec([Problem("$.trigger", 0, 0, message)])
    found += fit_warnings(call.gateway, spec)
    if call.principal.may("run"):  # checking the code starts a process
        found += await check_code(call.gateway, spec)
    spec = with_origin(call, with_source(spec, call.body))
    return DefineRequest.of_job(spec, call.principal.token_id), found


def _check_scopes(call: Call[Any, bytes], request: DefineRequest) -> None:
    spec = request.spec
    only_emits = isinstance(spec, TriggerSpec) and spec.target is None
    if isinstance(spec, HookSpec):
        check_may_put_hook(call, spec)
    elif not only_emits:
        call.principal.check_defines()


def _expected(call: Call[Any, bytes], request: DefineRequest) -> Expected:
    if isinstance(request.spec, HookSpec):  # a hook often has the name of the work that it watches
        return Expected(call.if_match, call.if_none_match)
    name = request.name
    namesakes = keys.schedule(name), keys.trigger(name), keys.pipeline(name)
    return Expected(call.if_match, call.if_none_match, namesakes)
