"""Write a hook. It continues from its position, unless it was disabled or an alert."""

from __future__ import annotations

import msgspec

from actors import limits
from actors.core.alert.announce import destinations
from actors.core.define.confined import is_of_host
from actors.core.define.request import Files
from actors.core.define.starters import Writing
from actors.core.security.expired_tokens import has_ended
from actors.core.spec.hook import HookSpec
from actors.core.store.txn import Txn, merged
from actors.core.store.view import View
from actors.core.trigger.definition import remove_hook
from actors.core.trigger.filter_edits import continued, next_place
from actors.errors import Busy
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.hook import Alert, HookRecord
from actors.model.target import Target


def put_hook(writing: Writing, spec: HookSpec) -> Txn:
    """Return the change that stores a hook. Raises Busy at a limit."""
    view, now_ms, key = writing.view, writing.now_ms, keys.hook(spec.name)
    held, target = view.get(key), _target_of(spec)
    if held is not None and _is_applied_again(writing, held.record, spec):
        return Txn((), ())
    if held is None and view.count("hook") >= limits.HOOKS:
        raise Busy(
            f"the limit of {limits.HOOKS} hooks has been reached",
            remedy="delete the ones that you no longer need",
        )
    if spec.alert is not None:
        _check_alert(view, spec.name, spec.alert)
    record = HookRecord(
        principal=writing.request.principal,
        created_ms=now_ms,
        updated_ms=now_ms,
        events=spec.events,
        sends=spec.sends,
        alert=spec.alert,
        target=target,
        after=next_place(view),
        spec=spec.written,
    )
    outdated = None
    events: tuple[EventDraft, ...] = ()
    if held is not None:
        record = _with_counts(record, held.record)
        if not (held.record.disabled or held.record.alert or record.alert):
            record, events = continued(view, key, record, held.record)
        if _action_of(held.record) != _action_of(record):  # its deliveries and template are useless
            outdated = Txn(*remove_hook(view, spec.name))
    template = writing.template(target.name, spec.job) if target and spec.job else None
    return merged(now_ms, outdated, Txn((), ((key, encode(record)),), events), template)


def _target_of(spec: HookSpec) -> Target | None:
    if spec.pipeline:
        return Target("pipeline", spec.pipeline)
    return Target("job", f"hook:{spec.name}") if spec.job is not None else None


def _is_applied_again(writing: Writing, stored: HookRecord, spec: HookSpec) -> bool:
    """Return whether a file repeats a working hook, which then keeps its token."""
    if stored.disabled or has_ended(writing.view, stored.principal, writing.now_ms):
        return False
    request = writing.request
    has_same_rights = not spec.job or is_of_host(writing.view, request.key) != request.is_confined
    return isinstance(request.owner, Files) and stored.spec == spec.written and has_same_rights


def _check_alert(view: View, name: str, alert: Alert) -> None:
    others = sum(keys.kind(destination) != name for destination in destinations(view))
    if others + len(alert.to) > limits.ALERT_DESTINATIONS:
        raise Busy(
            f"alerts can have {limits.ALERT_DESTINATIONS} URLs in all (ALERT_DESTINATIONS)",
            remedy="delete the alerts that you no longer need",
        )


def _with_counts(record: HookRecord, before: HookRecord) -> HookRecord:
    return msgspec.structs.replace(
        record,
        created_ms=before.created_ms,
        fires=before.fires,
        refused=before.refused,
        failed_events=before.failed_events,
        last=before.last,
        last_ms=before.last_ms,
    )


def _action_of(record: HookRecord) -> str:
    if record.target is not None:
        return record.target.kind
    return "alert" if record.alert else "webhook"
