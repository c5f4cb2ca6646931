"""Decide which stored definitions a request replaces, and refuse it if another is in its way."""

from __future__ import annotations

from actors.core.define.marks import mark_of
from actors.core.define.request import App, DefineRequest, Files, Script
from actors.core.define.stored import Starter, definition_of, is_defined
from actors.core.pipeline_spec import ReadPipeline
from actors.core.python.app_name import APP
from actors.core.spec.hook import HookSpec
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.store.txn import Check, as_read
from actors.core.store.view import View
from actors.core.trigger.step_webhooks import pipeline_of
from actors.errors import Conflict
from actors.model import keys
from actors.model.keys import Key
from actors.model.target import Target


def check_name(view: View, request: DefineRequest) -> tuple[Check, ...]:
    """Return the checks that an owner may use a name. Raises Conflict."""
    name, owner, needed = request.name, request.owner, _needed_keys(request)
    if not needed:
        return ()
    registration, template = view.get(keys.registration(name)), view.get(keys.template(name))
    if isinstance(owner, App) and template and template.record.labels.get(APP) != owner.name:
        raise Conflict(
            f"{name} exists, but doesn't belong to the app {owner.name}",
            remedy="Delete it, or choose another name.",
        )
    if registration is not None and not isinstance(owner, Script):
        raise Conflict(
            f"{name} was registered by the JavaScript code of job {registration.record.job}",
            remedy=f"choose another name, or delete it first: `jobctl delete {name}`",
        )
    return tuple(
        as_read(view, key) for key in (*needed, keys.registration(name), keys.template(name))
    )


def replaced_by(view: View, request: DefineRequest) -> tuple[str, ...]:
    """Return the keys of the definitions that have to go. Raises Conflict if any must stay."""
    given_up = [key for key in request.may_replace if _may_give_up(view, request, key)]
    replaced = []
    for key in _in_the_way(view, request):
        rival = definition_of(view, key)
        if rival not in given_up and not _owns(view, request, rival):
            raise _conflict(view, request, key)
        replaced.append(rival)
    if not is_defined(view, request.key):  # the name changes its kind
        replaced += [key for key in given_up if keys.last(key) == request.name]
    replaced += [key for key in _holders(view, request) if key in given_up and key != request.key]
    return tuple(dict.fromkeys(replaced))


def _needed_keys(request: DefineRequest) -> list[str]:
    """Return the keys that no other definition of the name may have."""
    spec, schedule, trigger = request.spec, keys.schedule(request.name), keys.trigger(request.name)
    if isinstance(spec, HookSpec):
        return []
    if isinstance(spec, ReadPipeline):
        return [key for key, used in ((schedule, spec.recurrence), (trigger, spec.source)) if used]
    if request.job is not None:  # a schedule and a trigger would share one template
        return [schedule, trigger]
    return [trigger]


def _in_the_way(view: View, request: DefineRequest) -> list[str]:
    """Return the needed keys whose records can't simply be updated."""
    spec, taken = request.spec, [key for key in _needed_keys(request) if view.get(key)]
    if isinstance(spec, ReadPipeline):
        return [key for key in taken if _started_by(view, key) != "pipeline"]
    started = _kind_of(spec.target) if isinstance(spec, TriggerSpec) else "job"
    return [key for key in taken if key != request.key or _started_by(view, key) != started]


def _target_of(view: View, key: str) -> Target | None:
    entry = view.get(key)
    return entry.record.target if entry and isinstance(entry.record, Starter) else None


def _started_by(view: View, key: str) -> str:
    return _kind_of(_target_of(view, key))


def _kind_of(target: Target | None) -> str:
    return target.kind if target is not None else ""  # a webhook may only emit events


def _holders(view: View, request: DefineRequest) -> list[str]:
    """Return the definitions that have a webhook path or a consumer group of the request."""
    holders = []
    for claim in _claims(request):
        held = view.get(claim)
        if held is None:
            continue
        key = keys.trigger(held.record)
        trigger = view.get(key)
        of_steps = pipeline_of(trigger.record) if trigger else ""
        holders.append(keys.pipeline(of_steps) if of_steps else definition_of(view, key))
    return holders


def _claims(request: DefineRequest) -> list[Key[str]]:
    spec = request.spec
    if isinstance(spec, ReadPipeline):
        own = spec.source.webhook if spec.source else None
        return [keys.webhook(webhook.path) for webhook in (own, *spec.webhooks) if webhook]
    if isinstance(spec, TriggerSpec) and spec.webhook:
        return [keys.webhook(spec.webhook.path)]
    if isinstance(spec, TriggerSpec) and spec.stream:
        return [keys.consumer(spec.stream.topic, spec.stream.group)]
    return []


def _may_give_up(view: View, request: DefineRequest, key: str) -> bool:
    if isinstance(request.owner, Files):
        is_adopted = request.owner.adopts and keys.last(key) == request.name
        if not is_adopted:
            return mark_of(view, key) is not None
    is_registered = _started_by(view, key) == "job" and view.get(keys.registration(keys.last(key)))
    return is_defined(view, key) and not is_registered


def _owns(view: View, request: DefineRequest, rival: str) -> bool:
    """An app or a script gets this far only if the job of this name is its own."""
    return isinstance(request.owner, App | Script) and _started_by(view, rival) == "job"


def _conflict(view: View, request: DefineRequest, key: str) -> Conflict:
    remedy = "delete it first, or choose another name"
    if isinstance(request.owner, Files) and not request.owner.adopts:
        remedy = "To replace it, apply this file with --adopt. Otherwise, choose another name."
    name, noun, target = request.name, keys.kind(key), _target_of(view, key)
    if target is None or (target.kind == "job" and request.job is not None):
        return Conflict(f"{name} is a {noun}", remedy=remedy)
    return Conflict(f"the {noun} {name} belongs to {target.kind} {target.name}", remedy=remedy)
