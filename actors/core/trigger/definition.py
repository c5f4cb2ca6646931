"""Create, update and delete triggers, and reserve their webhook paths.

Rules of this file:
- A name has one owner: a pipeline can't overwrite the trigger of a job template, or vice versa.
- A webhook path belongs to one trigger, which reserves it with the key `webhook/<path>`. A topic's
  consumer group is reserved in the same way.
- A redefined trigger continues from its position. A new trigger starts with the next event.
"""

from __future__ import annotations

from typing import NamedTuple

import msgspec

from actors import limits
from actors.core.job import cancel
from actors.core.job.files.file_sets import remove_template
from actors.core.job.work import load_job
from actors.core.store.txn import Check, Op, Txn, absent, at
from actors.core.store.view import Entry, View
from actors.core.trigger.filter_edits import continued, next_place
from actors.errors import Busy, Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.ids import own_secret
from actors.model.trigger import TriggerRecord


class Change(NamedTuple):
    """Part of a transaction, to be merged with the rest of it."""

    checks: tuple[Check, ...]
    ops: tuple[Op, ...]
    events: tuple[EventDraft, ...] = ()


def find_trigger(view: View, name: str) -> Entry[TriggerRecord]:
    """Return a trigger's record. Raises NotFound."""
    entry = view.get(keys.trigger(name))
    if entry is None:
        remedy = "`jobctl definitions` lists the triggers."
        if view.get(keys.schedule(name)) is not None:
            remedy = f"{name} is a schedule, so use `jobctl schedule` instead of `jobctl trigger`."
        raise NotFound(f"there is no trigger {name}", remedy=remedy)
    return entry


def define_trigger(view: View, name: str, record: TriggerRecord, *, resumes: bool = True) -> Change:
    """Return what puts a trigger. Its place and its counts are those of the one that it replaces.

    Unless it `resumes`, it begins with what happens next.
    Raises Conflict for a path, a group or a name that is another's, Busy at TRIGGERS.
    """
    key, held = keys.trigger(name), view.get(keys.trigger(name))
    if held is None and view.count("trigger") >= limits.TRIGGERS:
        raise Busy(
            f"the limit of {limits.TRIGGERS} triggers has been reached",
            remedy="delete the ones that you no longer need",
        )
    before = held.record if held is not None else None
    if before is not None and _kind(before) != _kind(record):
        raise Conflict(
            f"the trigger {name} belongs to a {_kind(before)}, not a {_kind(record)}",
            remedy="delete it first, or choose another name",
        )
    checks: list[Check] = [at(key, held.revision) if held is not None else absent(key)]
    if before is not None:
        record = msgspec.structs.replace(
            record,
            created_ms=before.created_ms,
            fires=before.fires,
            refused=before.refused,
            last=before.last,
            last_ms=before.last_ms,
            refusal=before.refusal,
            refused_ms=before.refused_ms,
            failed_events=before.failed_events,
            paused=before.paused,
            paused_after=before.paused_after,
            resumed_after=before.resumed_after,
            skipped=before.skipped,
            is_ready=before.is_ready and record.serve is not None,
        )
    events: tuple[EventDraft, ...] = ()
    if record.events and resumes and before and before.events:
        record, events = continued(view, key, record, before)
    elif record.events:
        record = msgspec.structs.replace(record, after=next_place(view))
    claimed = _claimed(record)
    ops = [op for op in released(view, name) if op[0] != claimed]
    if claimed:
        checks.append(_claim(view, name, claimed))
        ops.append((claimed, encode(name)))
    return Change(tuple(checks), (*ops, (key, encode(record))), events)


def remove_trigger(view: View, name: str) -> Change:
    """Return what deletes a trigger, with its path and the template that is its own.

    Raises NotFound.
    """
    entry = find_trigger(view, name)
    record = entry.record
    ops: list[Op] = [(keys.trigger(name), None), *released(view, name)]
    if record.target is not None and record.target.kind == "job":
        ops += remove_template(view, record.target.name)
    return Change((at(keys.trigger(name), entry.revision),), tuple(ops))


def cancel_unstarted(view: View, name: str, now_ms: int) -> Txn | None:
    """Return what cancels the job of a server that is being deleted, if it hasn't started yet.

    A running job is left to its node, which lets it finish its responses.
    """
    entry = view.get(keys.trigger(name))
    if entry is None or entry.record.serve is None:
        return None
    work = load_job(view, entry.record.last)
    if work is None or work.spec.server is None or work.job.state == "running":
        return None
    return cancel(view, work.job_id, "its trigger was deleted", now_ms)


def released(view: View, name: str) -> tuple[Op, ...]:
    """Return what frees the path or the group of a trigger, if it has one."""
    entry = view.get(keys.trigger(name))
    claimed = _claimed(entry.record) if entry is not None else ""
    return ((claimed, None),) if claimed else ()


def remove_hook(view: View, name: str) -> Change:
    """Return what deletes a hook, with its deliveries and the template that is its own.

    Raises NotFound.
    """
    entry = view.get(keys.hook(name))
    if entry is None:
        raise NotFound(f"there is no hook {name}")
    own = (keys.deliveries_of(name), keys.payloads_of(name))
    ops: list[Op] = [(key, None) for prefix in own for key, _ in view.scan(prefix)]
    target = entry.record.target
    if target is not None and target.kind == "job":
        ops += remove_template(view, target.name)
    return Change((at(keys.hook(name), entry.revision),), ((keys.hook(name), None), *ops))


def remove_own_secret(view: View, name: str) -> Change:
    """Return the change that deletes the secret with an alert's URL, if the alert has its own."""
    hook, secret = view.get(keys.hook(name)), own_secret(name)
    entry = view.get(keys.secret(secret))
    alert = hook.record.alert if hook else None
    if entry is None or alert is None or alert.to != (secret,):
        return Change((), ())
    return Change((at(keys.secret(secret), entry.revision),), ((keys.secret(secret), None),))


def _kind(record: TriggerRecord) -> str:
    """Who owns the name: a trigger by itself emits, the others start something."""
    return record.target.kind if record.target is not None else "trigger"


def _claimed(record: TriggerRecord) -> str:
    """Return the key by which a trigger has its path or its group, "" for neither."""
    if record.stream is not None:
        return keys.consumer(record.stream.topic, record.stream.group)
    return keys.webhook(record.webhook.path) if record.webhook is not None else ""


def _claim(view: View, name: str, key: str) -> Check:
    held = view.get(key)
    if held is None:
        return absent(key)
    if held.record != name:
        what = "path" if keys.kind(key) == "webhook" else "group"
        raise Conflict(f"the {what} {keys.last(key)} belongs to the trigger {held.record}")
    return at(key, held.revision)
