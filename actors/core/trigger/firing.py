"""Start exactly one job or run for each matching event, whichever node decides and however often.

Rules of this file:
- The transaction that starts the jobs or runs checks `at(trigger)` and moves the trigger's position
  past their events. Of two nodes that decide the same, only one commits, and the events are then
  consumed for all nodes.
- The position only moves forward, over events that have all been examined. If none matched, the
  record is left unchanged until `mark` moves it, before retention drops those events.
- An event whose job or run can't start is skipped, and reported by `jobd:trigger:refused` (once per
  transaction).
- Events about triggers start nothing. A chain of causes may pass one trigger `CAUSE_REPEATS` times,
  and `start` limits its depth, so a user's event storm ends and is reported. The depth limit alone
  is not enough: each job emits three events, and 3 to the 16th jobs never finish.
- Events that no node has any more are a gap, which `jobd:trigger:gap` reports.
- If the store has no space for an event's data or its job's idempotency key, that event and all
  later ones wait, because the event was already accepted.
- A registered trigger starts nothing beyond its limit or its time to live.
- An event that happened during a trigger's pause is skipped and counted.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

import msgspec

from actors import limits
from actors.core.dag import takes_input
from actors.core.job.origin.run_date import date_behind
from actors.core.job.work import brief
from actors.core.spec.effort import Effort
from actors.core.spec.event_types import START_NOTHING
from actors.core.store.txn import Check, Op, Txn, at
from actors.core.store.view import View
from actors.core.trigger.failed_events import refusal_finding, with_failed_events
from actors.core.trigger.filter_edits import Record, moved_to, source_at
from actors.core.trigger.start import Refused, start
from actors.errors import Busy
from actors.model import keys
from actors.model.cause import Cause, CauseKind
from actors.model.codec import encode
from actors.model.event import (
    Event,
    EventDraft,
    Place,
    cause_of,
    event_id,
    is_where,
    matches,
    shown_event,
)
from actors.model.health import FailedEvent
from actors.model.hook import HookRecord
from actors.model.keys import Key
from actors.model.trigger import TriggerRecord

FIRES_PER_TXN: Final = 16
_OPS: Final = limits.TXN_OPS // 2  # a transaction with as many starts no more


class SearchResult(NamedTuple):
    """The result of a search through events: those that match, and the place that it reached."""

    matched: Sequence[Event]
    upto: Place


def fires_for(record: Record, event: Event) -> bool:
    """Return whether an event is one that a trigger, or a hook that starts something, waits for."""
    source = source_at(record, event.place)
    if source is None or event.place <= record.after or event.type.startswith(START_NOTHING):
        return False
    return matches(event, source.types, None) and is_where(event.data, source.where)


def fire(
    view: View, key: Key[Record], looked: SearchResult, *, new_id: Callable[[], str], now_ms: int
) -> Txn | None:
    """Return the transaction that starts what the first of these events start.

    Returns None if the record is gone, disabled or past them, or waits for space in the store.
    """
    entry = view.get(key)
    if entry is None or not _is_live(entry.record):
        return None
    record = entry.record
    fresh = [event for event in looked.matched if event.place > record.after]
    if not fresh:
        return None
    firing = _Firing(view, key, record)
    taken = 0
    for event in fresh[:FIRES_PER_TXN]:
        if not firing.take(event, new_id(), now_ms):
            break
        taken += 1
    if not taken:
        return None
    upto = looked.upto if taken == len(fresh) else fresh[taken - 1].place
    return firing.txn(at(key, entry.revision), max(upto, fresh[taken - 1].place), now_ms)


def may_fire(view: View, key: str, fires: int, now_ms: int) -> bool:
    """Return whether a trigger or hook may fire again after this many fires."""
    entry = view.get(keys.registration(keys.last(key))) if keys.kind(key) == "trigger" else None
    return entry is None or entry.record.may_fire(fires, now_ms)


def chained(kind: CauseKind, id_: str, key: str, behind: Cause | None) -> Cause | Refused:
    """Return the cause of what a trigger or hook does: a link behind that of its event or request.

    Refused if the chain has passed it too often, which ends a storm of events.
    """
    via = (*behind.via, key) if behind is not None else (key,)
    if via.count(key) > limits.CAUSE_REPEATS:
        return Refused("loop", f"{key} has caused itself too many times, which suggests a loop")
    return Cause(kind, id_, behind.depth + 1 if behind is not None else 0, via)


class _Firing:
    """One transaction in the making."""

    def __init__(self, view: View, key: str, record: Record) -> None:
        self._view = view
        self._key = key
        self._record = record
        self._checks: dict[Check, None] = {}
        self._ops: dict[str, Op] = {}
        self._events: list[EventDraft] = []
        self._refused: list[tuple[Event, Refused]] = []
        self._fires = 0
        self._skipped = 0
        self._checked = 0  # steps of checks
        self._bytes = 0
        self._last = ""

    def take(self, event: Event, new_id: str, now_ms: int) -> bool:
        """Start what an event starts; False when that has to be another transaction."""
        if self._checked >= limits.ADVANCE_STEPS:
            return False
        record = self._record
        assert record.target is not None, "events fire what starts something"
        if not may_fire(self._view, self._key, record.fires + self._fires, now_ms):
            return True
        if isinstance(record, TriggerRecord) and record.skips(event.place[0]):
            self._skipped += 1
            return True
        kind: CauseKind = "hook" if isinstance(record, HookRecord) else "event"
        cause = chained(kind, event.id, self._key, cause_of(event))
        if isinstance(cause, Refused):
            return self._refuse(event, cause)
        inherits = record.events is not None and record.events.inherit_date
        if (date := date_behind(self._view, event) if inherits else "") is None:
            why = "the job or run behind the event has left the store, so its date is unknown"
            return self._refuse(event, Refused("date", why))
        with Effort(limits.EVENT_STEPS) as own:
            try:
                made = start(
                    self._view,
                    record.target,
                    new_id=new_id,
                    cause=cause,
                    given_input=_input(self._view, record, event),
                    now_ms=now_ms,
                    principal=record.principal,
                    trace=event.trace,
                    date=date,
                )
            except Busy:  # the event was already accepted, so it waits for space
                return False
        self._checked += own.most - own.left
        if isinstance(made, Refused):
            return self._refuse(event, made)
        twice = any(key in self._ops for key, _ in made.ops)  # a key that both would put
        size = sum([len(value or b"") for _, value in made.ops])
        is_full = len(self._ops) + len(made.ops) > _OPS or self._bytes + size > limits.ADVANCE_BYTES
        if twice or (self._ops and is_full):
            return False
        self._bytes += size
        self._checks.update(dict.fromkeys(made.checks))
        self._ops.update({op[0]: op for op in made.ops})
        self._events.extend(made.events)
        self._fires, self._last = self._fires + 1, new_id
        return True

    def _refuse(self, event: Event, why: Refused) -> bool:
        self._refused.append((event, why))
        return True

    def txn(self, check: Check, upto: Place, now_ms: int) -> Txn:
        record, refused = self._record, len(self._refused)
        moved = msgspec.structs.replace(
            moved_to(record, upto),
            fires=record.fires + self._fires,
            refused=record.refused + refused,
            last=self._last or record.last,
            last_ms=now_ms if self._fires else record.last_ms,
        )
        if isinstance(moved, TriggerRecord):
            moved = msgspec.structs.replace(moved, skipped=moved.skipped + self._skipped)
        if refused:
            failed = [
                FailedEvent(event.id, finding)
                for event, why in self._refused
                if (finding := refusal_finding(_text(why), now_ms))
            ]
            moved = with_failed_events(self._view, self._key, moved, failed)
            event, why = self._refused[0]
            if isinstance(moved, TriggerRecord):
                moved = msgspec.structs.replace(moved, refusal=_text(why), refused_ms=now_ms)
            data = {
                "event": event.id,
                "reason": why.reason,
                "detail": why.detail,
                "count": refused,
            }
            self._events.append(_told("refused", self._key, data, event.trace))
        checks = (check, *(each for each in self._checks if each[0] != self._key))
        ops = (*self._ops.values(), (self._key, encode(moved)))
        return Txn(checks, ops, tuple(self._events), now_ms=now_ms)


def mark(view: View, key: Key[Record], upto: Place, now_ms: int) -> Txn | None:
    """Return the transaction that only moves the place, over events that match nothing."""
    entry = view.get(key)
    if entry is None or upto <= entry.record.after:
        return None
    moved = moved_to(entry.record, upto)
    return Txn((at(key, entry.revision),), ((key, encode(moved)),), now_ms=now_ms)


def miss(view: View, key: Key[Record], floor: Place, now_ms: int) -> Txn | None:
    """Return the transaction that passes over events that nobody has any more, and says so."""
    txn = mark(view, key, floor, now_ms)
    if txn is None:
        return None
    entry = view.get(key)
    assert entry is not None, "it was there"
    data = {"after": event_id(*entry.record.after), "upto": event_id(*floor)}
    return msgspec.structs.replace(txn, events=(_told("gap", key, data),))


def _text(why: Refused) -> str:
    return brief(f"{why.reason}: {why.detail}")


def _is_live(record: Record) -> bool:
    return record.target is not None and not (
        isinstance(record, HookRecord) and record.disabled != ""
    )


def _told(word: str, key: str, data: dict[str, Any], trace: str = "") -> EventDraft:
    """An event about a trigger, or about a hook."""
    noun = keys.kind(key)
    return EventDraft(f"jobd:{noun}:{word}", key, {"name": keys.last(key), **data}, trace)


def _input(view: View, record: Record, event: Event) -> Any:
    """The target's own input, with the event beside it."""
    return beside(view, record, "event", shown_event(event))


def beside(view: View, record: Record, name: str, value: Any) -> Any:
    """Return a target's own input with one value more in it; an input that is not a mapping stays.

    A pipeline gets it if it has an input of that name.
    """
    target = record.target
    if target is not None and target.kind == "pipeline":
        return {name: value} if takes_input(view, target.name, name) else None
    template = view.get(keys.template(target.name)) if target is not None else None
    own = template.record.input if template is not None and template.record.has_input else {}
    return {**own, name: value} if isinstance(own, dict) else own
