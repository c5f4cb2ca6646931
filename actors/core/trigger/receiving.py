"""Start a job or run, or emit an event, for an authenticated incoming webhook.

Rules of this file:
- The transaction checks `at(trigger)`, and the caller has just confirmed that the trigger is
  unchanged since authentication. So a secret that was removed in between admits no further request.
- The trigger's record is not written, so requests do not wait for one another.
- A request from one of this cluster's hooks is recognised by its delivery id, and continues its
  event's chain of causes. So a hook that triggers itself is stopped like any other loop. The same
  holds for a request from a job, which is recognised by the job's id.
"""

from __future__ import annotations

import re
from typing import Final

from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.core.text.written_numbers import decode_written
from actors.core.trigger.deliveries import delivery_of
from actors.core.trigger.firing import beside, chained
from actors.core.trigger.start import Refused, start
from actors.core.trigger.step_webhooks import pipeline_of
from actors.core.webhook.holes import fill_text
from actors.core.webhook.payload import Payload
from actors.model import keys
from actors.model.cause import Cause
from actors.model.event import EventDraft, cause_of
from actors.model.trigger import WEBHOOK_EVENT, TriggerRecord

_EVENT_TYPE: Final = re.compile("(?!jobd:)[!-~]{1,128}")


def receive(
    view: View,
    name: str,
    payload: Payload,
    *,
    delivery: str,
    new_id: str,
    now_ms: int,
    trace: str,
    sender: Cause | None = None,
) -> Txn | Refused:
    """Return the transaction that starts or emits what a trigger does for a request.

    `delivery` is how its sender, or the node, tells it from others; `sender` is the job that sent
    it, if it says so.
    """
    entry = view.get(keys.trigger(name))
    assert entry is not None and entry.record.webhook is not None, "the caller has just seen it"
    record = entry.record
    path = entry.record.webhook.path
    cause = _cause(view, name, f"{path}/{delivery}", sender)
    check = at(keys.trigger(name), entry.revision)
    if isinstance(cause, Refused):
        return cause
    told = {"path": path, "id": delivery, **payload.as_data()}
    if pipeline := pipeline_of(record):
        data = {"pipeline": pipeline, **told}
        event = EventDraft(WEBHOOK_EVENT, f"webhook/{path}", data, trace, cause)
        return Txn((check,), (), (event,), now_ms=now_ms)
    if record.target is None:
        made = _emitted(record, path, payload, cause, trace)
        return made if isinstance(made, Refused) else Txn((check,), (), (made,), now_ms=now_ms)
    if record.target.kind == "pipeline" and payload.body_text:
        told["body"] = decode_written(payload.body_text)
    started = start(
        view,
        record.target,
        new_id=new_id,
        cause=cause,
        given_input=beside(view, record, "webhook", told),
        now_ms=now_ms,
        principal=record.principal,
        trace=trace,
    )
    if isinstance(started, Refused):
        return started
    return Txn((check, *started.checks), started.ops, started.events, now_ms=now_ms)


def _cause(view: View, name: str, id_: str, sender: Cause | None) -> Cause | Refused:
    """Return the place of a request in a chain of causes; one from outside begins the chain."""
    path, _, delivery = id_.partition("/")
    if own := delivery_of(view, delivery):
        return chained("webhook", id_, own[0], cause_of(own[1].event))
    if sender is not None:
        return chained("webhook", f"{path}/{sender.id}", keys.trigger(name), sender)
    return Cause("webhook", id_)


def _emitted(
    record: TriggerRecord, path: str, payload: Payload, cause: Cause, trace: str
) -> EventDraft | Refused:
    type_ = fill_text(record.emits, payload.as_data())
    if not _EVENT_TYPE.fullmatch(type_):
        return Refused("input", f"{type_[:64]!r} is not a valid event type")
    data = payload.body if isinstance(payload.body, dict) else {"body": payload.body}
    return EventDraft(type_, f"webhook/{path}", data, trace, cause)
