"""Deliver each event to each hook's receiver at least once, and record the result.

Rules of this file:
- The transaction that creates deliveries checks `at(hook)` and advances the hook's position. So an
  event becomes one delivery per hook, whichever node decides.
- A delivery is sent first, then recorded under `at(delivery)`. If the node dies in between, the
  delivery is resent with the same id, because `webhook_id` depends only on the hook and the event.
- At most `HOOK_PENDING` deliveries are pending. At that limit the position stops, and events wait
  in the event log. One failed delivery is then retried every five minutes, outside the retry
  schedule, so that events don't wait for hours after a receiver has recovered. No delivery is
  retried before the `Retry-After` of its response, up to the longest retry delay.
- The last `HOOK_DELIVERIES_KEPT` finished deliveries are kept. Enqueuing drops the oldest.
- A 410 response disables the hook, because the receiver is gone.
- A hook does not send events about itself.
- Data that is too large for a record is stored in chunks, which are deleted with the record. Each
  chunk counts as a delivery for both limits, so that a hook and all of its keys fit into one
  transaction.
- An alert's news that has reached nobody stays pending after the last retry, as long as that leaves
  half of `HOOK_PENDING` to other deliveries.
"""

from __future__ import annotations

import re
import zlib
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

import msgspec

from actors import limits
from actors.core.job.work import brief
from actors.core.records.content import chunked, joined
from actors.core.store.txn import Op, Txn, absent, at
from actors.core.store.view import View
from actors.core.trigger.failed_events import with_failed_events
from actors.core.trigger.filter_edits import moved_to, source_at
from actors.core.webhook.retry_after import asked_pause_ms
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event, EventDraft, Place, is_where, matches
from actors.model.health import FailedEvent, HealthFinding
from actors.model.hook import ALERT_NEWS, Delivery, HookRecord
from actors.model.keys import Key

PER_TXN: Final = 32
_S: Final = 1_000
_H: Final = 3_600 * _S
RETRIES_MS: Final = (5 * _S, 300 * _S, 1_800 * _S, 2 * _H, 5 * _H, 10 * _H, 10 * _H)
_PROBE_MS: Final = RETRIES_MS[1]
_OWN_K: Final = 90_000  # above the number of any event in its commit
_OWN_PRUNED: Final = 16  # of an alert at once, because all alerts share a transaction
_GONE: Final = 410
_ID: Final = re.compile(r"msg_([^/]+)_([0-9]{1,16})-([0-9]{1,5})")
_DOT: Final = "~"  # no name has one
_BYTES: Final = limits.TXN_BYTES - 2 * limits.VALUE_BYTES  # of what one transaction puts
_JSON: Final = msgspec.json.Encoder()


class Sent(NamedTuple):
    """The result of one attempt: the answer's status, or 0 and why there was none."""

    status: int
    detail: str
    took_ms: int
    retry_after: str = ""  # as the answer says it
    reached: tuple[str, ...] = ()
    is_unconfirmed: bool = False
    is_counted: bool = True  # otherwise the delivery keeps its retries, its time and its claim

    @property
    def is_delivered(self) -> bool:
        """Whether the receiver has taken it."""
        return 200 <= self.status < 300


class OwnMessage(NamedTuple):
    """A delivery that no event has caused. For an alert, `subject` names the URL's secret."""

    type: str
    subject: str
    data: dict[str, Any]
    due_ms: int
    is_retried: bool = True


def webhook_id(key: str) -> str:
    """Return the id that a delivery is sent with, each time.

    It has no dot: that divides it from the timestamp in what is signed.
    """
    name, revision, k = keys.delivery_parts(key)
    return f"msg_{name.replace('.', _DOT)}_{revision}-{k}"


def delivery_of(view: View, webhook: str) -> tuple[str, Delivery] | None:
    """Return the hook's key and the delivery that is sent with this id, None for any other id."""
    found = _ID.fullmatch(webhook)
    if found is None:
        return None
    name = found[1].replace(_DOT, ".")
    entry = view.get(keys.delivery(name, int(found[2]), int(found[3])))
    return (keys.hook(name), entry.record) if entry is not None else None


def sends_for(name: str, record: HookRecord, event: Event) -> bool:
    """Return whether a hook sends an event."""
    source = source_at(record, event.place)
    if source is None or event.place <= record.after or event.subject == keys.hook(name):
        return False
    return matches(event, source.types, None) and is_where(event.data, source.where)


def room_of(view: View, name: str) -> int:
    """Return how many more deliveries of a hook may be pending."""
    pending = [
        part for one in _of(view, name) if one.record.state == "pending" for part in one.keys
    ]
    return max(0, limits.HOOK_PENDING - len(pending))


def backlog(view: View, name: str) -> str:
    """Return why a hook's new events must wait for its pending deliveries, or ""."""
    if room_of(view, name):
        return ""
    return (
        f"pending deliveries have reached the limit of {limits.HOOK_PENDING} (HOOK_PENDING); "
        "check that the receiver accepts them"
    )


def enqueue(
    view: View, name: str, matched: Sequence[Event], upto: Place, *, now_ms: int
) -> Txn | None:
    """Return the transaction that puts deliveries of the first of these events.

    None when there is nothing to decide, or no room.
    """
    key, entry = keys.hook(name), view.get(keys.hook(name))
    if entry is None or entry.record.sends is None or entry.record.disabled:
        return None
    record = entry.record
    fresh = [event for event in matched if event.place > record.after]
    taken = fresh[: min(PER_TXN, room_of(view, name))]
    if not taken:
        return None
    checks, ops = [at(key, entry.revision)], _pruned(view, name)
    size = number = 0
    for event in taken:
        place = keys.delivery(name, event.revision, event.k)
        made = _made(place, event, now_ms)
        size += sum([len(value) for _, value in made if value is not None])
        if size > _BYTES and number:
            break
        checks.append(absent(place))
        ops += made
        number += 1
    last = taken[number - 1]
    moved = msgspec.structs.replace(
        moved_to(record, max(upto, last.place) if number == len(fresh) else last.place),
        fires=record.fires + number,
        last=last.id,
        last_ms=now_ms,
    )
    return Txn(tuple(checks), (*ops, (key, encode(moved))), now_ms=now_ms)


def enqueue_own(view: View, name: str, messages: Sequence[OwnMessage], now_ms: int) -> Txn:
    """Return the transaction that puts deliveries for an alert's news, or for a test."""
    entry = view.get(keys.hook(name))
    assert entry is not None, "the caller has just seen it"
    ops = _pruned(view, name)
    if entry.record.alert is not None:  # its deliveries have no chunks
        ops = ops[-_OWN_PRUNED:]
    for k, own in enumerate(messages, _OWN_K):
        event = Event(view.revision, k, now_ms, own.type, own.subject, own.data)
        tries = 0 if own.is_retried else len(RETRIES_MS)
        made = Delivery(
            event=event, state="pending", created_ms=now_ms, due_ms=own.due_ms, tries=tries
        )
        ops.append((keys.delivery(name, *event.place), encode(made)))
    moved = msgspec.structs.replace(entry.record, fires=entry.record.fires + 1, last_ms=now_ms)
    ops.append((keys.hook(name), encode(moved)))
    return Txn((at(keys.hook(name), entry.revision),), tuple(ops), now_ms=now_ms)


def sent(view: View, key: Key[Delivery], result: Sent, *, now_ms: int) -> Txn | None:
    """Return the transaction that records an attempt: delivered, to be tried again, or given up.

    None when the delivery is gone or was recorded by another.
    """
    entry = view.get(key)
    if entry is None or entry.record.state != "pending":
        return None
    record = _with_recipients(entry.record, result)
    if not (result.is_counted or result.is_delivered):
        noted = Txn((at(key, entry.revision),), ((key, encode(record)),), now_ms=now_ms)
        return noted if record != entry.record else None
    name = keys.delivery_parts(key)[0]
    tries = entry.record.tries + 1
    record = msgspec.structs.replace(
        record,
        attempts=entry.record.attempts + 1,
        tries=tries,
        status=result.status,
        detail=brief(result.detail),
        last_ms=now_ms,
        took_ms=result.took_ms,
        due_ms=0,
        claimed_until_ms=0,
    )
    checks, ops, events = [at(key, entry.revision)], [], []
    hook = view.get(keys.hook(name))
    if result.is_delivered:
        record = msgspec.structs.replace(record, state="delivered", detail="")
    elif result.status == _GONE and hook is not None:
        record = msgspec.structs.replace(record, state="failed")
        if not hook.record.disabled:
            why = "its receiver responded with 410 Gone"
            checks.append(at(keys.hook(name), hook.revision))
            disabled = msgspec.structs.replace(hook.record, disabled=why)
            ops.append((keys.hook(name), encode(disabled)))
            events.append(_told("disabled", name, record, reason=why))
    elif tries > len(RETRIES_MS):
        if hook is not None and _is_still_owed(view, name, hook.record, record):
            record = msgspec.structs.replace(record, due_ms=now_ms + RETRIES_MS[-1])
        else:
            record = msgspec.structs.replace(record, state="failed")
            if hook is not None and (counted := _given_up(view, name, hook.record, record)):
                checks.append(at(keys.hook(name), hook.revision))
                ops.append((keys.hook(name), encode(counted)))
        events.append(_told("failed", name, record, attempts=record.attempts))
    else:
        asked_ms = min(asked_pause_ms(result.retry_after, now_ms), RETRIES_MS[-1])
        record = _again(view, name, record, now_ms, asked_ms)
    return Txn(tuple(checks), (*ops, (key, encode(record))), tuple(events), now_ms=now_ms)


def _with_recipients(record: Delivery, result: Sent) -> Delivery:
    """Note who has an alert's message. Once all have it, a redelivery goes to all again."""
    if result.is_delivered:
        return msgspec.structs.replace(record, reached=(), is_unconfirmed=False)
    return msgspec.structs.replace(
        record,
        reached=tuple(dict.fromkeys(record.reached + result.reached))[: limits.ALERT_RECIPIENTS],
        is_unconfirmed=record.is_unconfirmed or result.is_unconfirmed,
    )


def _given_up(view: View, name: str, hook: HookRecord, record: Delivery) -> HookRecord | None:
    """Return a webhook with a failed delivery noted for its health. A test doesn't count."""
    key = keys.hook(name)
    if hook.sends is None or record.event.subject == key:
        return None
    finding = HealthFinding(
        "failed", record.last_ms, f"its delivery was given up ({record.detail})"
    )
    counted = with_failed_events(view, key, hook, [FailedEvent(record.event.id, finding)])
    return None if counted is hook else counted


def _is_still_owed(view: View, name: str, hook: HookRecord, record: Delivery) -> bool:
    """Return whether a delivery outlasts its retries, as news that has reached nobody does."""
    return (
        hook.alert is not None
        and record.event.type == ALERT_NEWS
        and record.event.subject in hook.alert.to
        and not (record.reached or record.is_unconfirmed)
        and room_of(view, name) > limits.HOOK_PENDING // 2
    )


def _again(view: View, name: str, record: Delivery, now_ms: int, asked_ms: int) -> Delivery:
    """Return a delivery that has failed with its next time."""
    pause_ms = RETRIES_MS[record.tries - 1]
    if pause_ms > _PROBE_MS and not room_of(view, name):
        others = [one.record.due_ms for one in _of(view, name)]
        if not any(now_ms < due_ms <= now_ms + _PROBE_MS for due_ms in others):
            return msgspec.structs.replace(
                record, tries=record.tries - 1, due_ms=now_ms + max(_PROBE_MS, asked_ms)
            )
    return msgspec.structs.replace(record, due_ms=now_ms + max(pause_ms, asked_ms))


def redeliver(view: View, key: Key[Delivery], *, now_ms: int) -> Txn | None:
    """Return the transaction that has a delivery sent again, with its id; None when there is none.

    One that is under way is sent at once.
    """
    entry = view.get(key)
    if entry is None:
        return None
    again = msgspec.structs.replace(entry.record, state="pending", due_ms=now_ms, tries=0)
    return Txn((at(key, entry.revision),), ((key, encode(again)),), now_ms=now_ms)


def _told(word: str, name: str, record: Delivery, **more: Any) -> EventDraft:
    data = {"name": name, "event": record.event.id, "status": record.status, **more}
    if record.detail:
        data["detail"] = record.detail
    return EventDraft(f"jobd:hook:{word}", keys.hook(name), data, record.event.trace)


def _made(key: str, event: Event, now_ms: int) -> list[Op]:
    """Return what puts a delivery, with the chunks of data that is larger than its record."""
    made = Delivery(event=event, state="pending", created_ms=now_ms, due_ms=now_ms)
    data = _JSON.encode(event.data)
    if len(data) <= limits.HOOK_EVENT_BYTES:
        return [(key, encode(made))]
    made = msgspec.structs.replace(made, event=msgspec.structs.replace(event, data={}))
    chunks = chunked(keys.payload(key), zlib.compress(data, 1))
    return [(key, encode(made)), *chunks]


def whole(view: View, key: str, delivery: Delivery) -> Delivery:
    """Return a delivery that is in the view with all data of its event."""
    packed = joined(view, keys.payload(key))
    if not packed:
        return delivery
    data = msgspec.json.decode(zlib.decompress(packed))
    return msgspec.structs.replace(
        delivery, event=msgspec.structs.replace(delivery.event, data=data)
    )


def _pruned(view: View, name: str) -> list[Op]:
    """Return what drops the oldest that have ended, so that the others are within the bound."""
    ops: list[Op] = []
    room = limits.HOOK_DELIVERIES_KEPT
    for one in reversed(_of(view, name)):
        if one.record.state != "pending":
            room -= len(one.keys)
            if room < 0:
                ops += [(key, None) for key in one.keys]
    return ops


class _Stored(NamedTuple):
    record: Delivery
    keys: list[str]  # its own, and those of its chunks


def _of(view: View, name: str) -> list[_Stored]:
    """Return the deliveries of a hook, the oldest first."""
    found = {
        key: _Stored(entry.record, [key]) for key, entry in view.scan(keys.deliveries_of(name))
    }
    for chunk, _ in view.scan(keys.payloads_of(name)):
        found[keys.delivery_of_chunk(chunk)].keys.append(chunk)
    return list(found.values())
