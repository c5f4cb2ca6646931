"""Record which set of files owns a definition."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime

from actors.core.define.request import DefineRequest, Files
from actors.core.define.stored import is_defined
from actors.core.records.values import check_room_for_value
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.mark import MARKS, Mark


def mark_of(view: View, key: str) -> Mark | None:
    """Return the mark of a definition. The mark of an earlier namesake doesn't count."""
    if not is_defined(view, key):
        return None
    made = creation_time(view, key)
    return next((mark for mark in _stored(view, key).values() if mark.made == made), None)


def record_owner(before: View, after: View, request: DefineRequest, replaced: Sequence[str]) -> Txn:
    """Return the change that marks a definition, and unmarks those that it replaces.

    Files own the definitions that they create or adopt. Raises Busy at the limit of keys.
    """
    key, owner = request.key, request.owner
    namesakes = [old for old in (key, *replaced) if keys.last(old) == request.name]
    mark = next(filter(None, (mark_of(before, old) for old in namesakes)), Mark())
    if isinstance(owner, Files) and (mark.set or owner.adopts or not is_defined(before, key)):
        mark = mark.taken_by(owner.set, owner.file, adopts=owner.adopts)
    mark = mark._replace(made=creation_time(after, key))

    stored = {
        place: old for gone in (key, *replaced) for place, old in _stored(before, gone).items()
    }
    ops: dict[str, bytes | None] = dict.fromkeys(stored)
    if mark.set:
        place = keys.kv(MARKS, f"{key}@{mark.set}")
        if stored == {place: mark}:
            return Txn((), ())
        if not stored:
            check_room_for_value(before)
        ops[place] = encode(mark.value)
    return Txn(tuple(as_read(before, place) for place in ops), tuple(ops.items()))


def _stored(view: View, key: str) -> dict[str, Mark]:
    prefix = keys.kv(MARKS, f"{key}@")
    return {
        place: Mark.read(place.removeprefix(prefix), entry.record)
        for place, entry in view.scan(prefix)
    }


def creation_time(view: View, key: str) -> str:
    """Return a definition's `created_at` as the API shows it, because clients compare the two."""
    entry = view.get(key)
    created_ms = getattr(entry.record, "created_ms", 0) if entry else 0
    moment = datetime.fromtimestamp(created_ms / 1000, UTC)
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")
