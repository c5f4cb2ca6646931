"""Make a changed event type or filter apply from its saving, for triggers and hooks.

Rules:
- An edit keeps the earlier filter for the events before it, until the record's position has passed
  them. So an event is neither lost nor revived, however late it is examined.
- The edit emits an event, so that the search passes the edit even if nothing else happens.
- A record has room for one earlier filter. A further edit before then takes the place of the
  previous edit, and gets a warning. So does an edit whose earlier filter can't be stored.
"""

from __future__ import annotations

from typing import Final, TypeVar

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import LAST_K, EventDraft, Place
from actors.model.hook import HookRecord
from actors.model.notice import Notice
from actors.model.spec_warning import SpecWarning
from actors.model.trigger import EarlierSource, EventSource, TriggerRecord

Record = TriggerRecord | HookRecord
_Record = TypeVar("_Record", bound=Record)
_KINDS: Final[tuple[keys.Key[Record], ...]] = (keys.TRIGGERS, keys.HOOKS)
_RECORD_BYTES: Final = limits.VALUE_BYTES - 4096  # the rest is for the record's failed events


def next_place(view: View) -> Place:
    """Return the place behind all that has happened."""
    return view.revision, LAST_K


def source_at(record: Record, place: Place) -> EventSource | None:
    """Return the types and the filter that apply to the event at a place."""
    earlier = record.earlier
    return earlier.source if earlier is not None and place <= earlier.upto else record.events


def moved_to(record: _Record, place: Place) -> _Record:
    """Return a record at a later position, without an earlier filter that it no longer needs."""
    if record.earlier is not None and record.earlier.upto <= place:
        return replace(record, after=place, earlier=None)
    return replace(record, after=place)


def continued(
    view: View, key: str, record: _Record, before: _Record
) -> tuple[_Record, tuple[EventDraft, ...]]:
    """Return an edited record at the position of its predecessor, and the events of the edit."""
    record = replace(record, after=before.after, earlier=before.earlier)
    if before.events is None or before.earlier is not None or not _is_changed(record, before):
        return record, ()
    kept = replace(record, earlier=EarlierSource(before.events, next_place(view)))
    if len(encode(kept)) > _RECORD_BYTES:
        return record, ()
    changed = EventDraft(f"jobd:{keys.kind(key)}:filter_changed", key, {"name": keys.last(key)})
    return kept, (changed,)


def edit_warnings(view: View, txn: Txn) -> tuple[SpecWarning, ...]:
    """Return a warning if a transaction stores a filter that also applies to earlier events."""
    later = ViewAfter(view, txn)
    for key, _ in txn.ops:
        if not keys.is_under(key, _KINDS):
            continue
        old, new = view.get(key), later.get(key)
        if old is None or new is None or not _is_changed(new.record, old.record):
            continue
        if reason := _why_retroactive(view, new.record):
            remedy = "to skip all earlier events, delete the definition and save it again"
            return (SpecWarning("$.filter", Notice("retroactive_filter", reason, remedy)),)
    return ()


def _why_retroactive(view: View, record: Record) -> str:
    if (record.earlier.upto if record.earlier else record.after) >= next_place(view):
        return ""
    if record.earlier is not None:
        return (
            "JobD is still working through the events before your previous edit, so this filter "
            "also applies to all events since that edit"
        )
    return (
        "the new filter may also apply to events of the past hour or a backlog, because the two "
        "filters are too large"
    )


def _is_changed(record: Record, before: Record) -> bool:
    """Compare the stored forms, in which a tuple equals a list, and `true` doesn't equal 1."""
    new, old = record.events, before.events
    if new is None or old is None:
        return False
    encode = msgspec.msgpack.encode
    return encode((new.types, new.where)) != encode((old.types, old.where))
