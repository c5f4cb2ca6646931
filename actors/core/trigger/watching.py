"""Track in memory which events each trigger or hook wants, and how far they were searched.

Rules of this file:
- Nearly all records are at the head of the event log, so each new event is examined once for all of
  them, and looked up by its type and values. Lagging records have their own positions until they
  catch up.
- A record's position only moves over events that were examined for it. When a record is redefined,
  the search restarts from its stored position, for both its current and its earlier source.
- Matched events are kept until the record has passed them. At `_MATCHED` events, it falls behind.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

from actors.core.trigger.filter_edits import Record
from actors.core.trigger.source_index import SourceIndex
from actors.model.event import Event, Place
from actors.model.keys import Key
from actors.model.trigger import EventSource

_MATCHED: Final = 256
_TYPES: Final = 16  # of a look at the bus; with more it gives all events

Wants = Callable[[Key[Record], Record, Event], bool]


def _sources(record: Record) -> tuple[EventSource, ...]:
    assert record.events is not None, "only records that wait for events are watched"
    return (record.events, record.earlier.source) if record.earlier else (record.events,)


class Watching:
    """The records of a reader by key; `wants` says whether one waits for an event."""

    def __init__(self, wants: Wants, records: Mapping[Key[Record], Record]) -> None:
        self._wants = wants
        self._records: dict[Key[Record], Record] = {}
        self._index: SourceIndex[tuple[Key[Record], int]] = SourceIndex()  # each of its sources
        self._behind: dict[Key[Record], Place] = {}
        self.head: Place = min((record.after for record in records.values()), default=(0, 0))
        self.matched: dict[Key[Record], list[Event]] = {}  # those that found something
        self.edited: dict[Key[Record], None] = {}  # those that have an earlier source
        for key, record in records.items():
            self._add(key, record)

    def __len__(self) -> int:
        return len(self._records)

    def __contains__(self, key: str) -> bool:
        return key in self._records

    def put(self, key: Key[Record], record: Record) -> None:
        """Take a record in, or what it is now."""
        if not self._records:
            self.head = record.after
        if not self.is_as_looked_at(key, record):
            self.discard(key)
            self._add(key, record)
            return
        self._records[key] = record
        if key in self._behind:
            self._behind[key] = max(self._behind[key], record.after)
        left = [event for event in self.matched.pop(key, ()) if event.place > record.after]
        if left:
            self.matched[key] = left

    def _add(self, key: Key[Record], record: Record) -> None:
        self._records[key] = record
        if record.earlier is not None:
            self.edited[key] = None
        for number, source in enumerate(_sources(record)):
            self._index.add(source, (key, number))
        if record.after < self.head:
            self._behind[key] = record.after

    def discard(self, key: Key[Record]) -> None:
        """Forget a record."""
        record = self._records.pop(key, None)
        if record is not None:
            for number, source in enumerate(_sources(record)):
                self._index.discard(source, (key, number))
            self._behind.pop(key, None)
            self.edited.pop(key, None)
            self.matched.pop(key, None)

    def is_as_looked_at(self, key: Key[Record], record: Record) -> bool:
        """Return whether events were looked at for what a record waits for now."""
        known = self._records.get(key)
        return known is not None and (known.events, known.earlier) == (
            record.events,
            record.earlier,
        )

    def place(self, key: Key[Record]) -> Place:
        """Return how far events were looked at for a record."""
        return max(self._behind.get(key, self.head), self._records[key].after)

    def has_passed_edit(self, key: Key[Record]) -> bool:
        """Return whether a record has an earlier source, all of whose events were examined."""
        record = self._records.get(key)
        earlier = record.earlier if record else None
        return earlier is not None and earlier.upto <= self.place(key)

    def places(self) -> dict[Key[Record], Place]:
        """Return the place of each record."""
        return {key: self.place(key) for key in self._records}

    # -- at the head

    def look(self, after: Place, events: Sequence[Event], upto: Place) -> None:
        """Look at all events between two places, for the records that are at the head."""
        if after != self.head:
            return  # it has started over since
        for event in events:
            for key in self._find(event):
                if key not in self._behind and self._take(key, event):
                    self._behind[key] = event.place
        self.head = max(self.head, upto)

    def _find(self, event: Event) -> Iterable[Key[Record]]:
        return dict.fromkeys([key for key, _ in self._index.find(event)])

    def _take(self, key: Key[Record], event: Event) -> bool:
        """Keep an event that a record waits for; say whether there is room for no more."""
        if not self._wants(key, self._records[key], event):
            return False
        found = self.matched.setdefault(key, [])
        found.append(event)
        return len(found) >= _MATCHED

    # -- behind it

    def pass_by(self, floor: Place) -> None:
        """Continue at a place; records that need earlier events fall behind."""
        if self.head < floor:
            for key, place in self.places().items():
                if place < floor:
                    self._behind.setdefault(key, place)
            self.head = floor

    def behind(self) -> dict[Key[Record], Place]:
        """Return the records that are to catch up, with the place of each."""
        return {
            key: place
            for key, place in self._behind.items()
            if len(self.matched.get(key, ())) < _MATCHED
        }

    def types(self, keys: Iterable[Key[Record]]) -> tuple[str, ...]:
        """Return globs for what these wait for, () when it is simpler to look at all events."""
        wanted = dict.fromkeys(type_ for key in keys for type_ in self._types_of(key))
        return tuple(wanted) if len(wanted) <= _TYPES else ()

    def _types_of(self, key: Key[Record]) -> list[str]:
        return [type_ for source in _sources(self._records[key]) for type_ in source.types]

    def catch_up(
        self,
        asked: Mapping[Key[Record], Place],
        types: tuple[str, ...],
        events: Sequence[Event],
        upto: Place,
    ) -> None:
        """Look at events for records that are behind, each from its place; all up to `upto`.

        The events were selected by `types`, so a record that has meanwhile got others stays behind.
        """
        left = {key: place for key, place in asked.items() if self._behind.get(key) == place}
        if types:
            left = {key: left[key] for key in left if set(self._types_of(key)) <= set(types)}
        for event in events:
            if event.place > self.head:
                break
            for key in self._find(event):
                if key in left and event.place > left[key] and self._take(key, event):
                    self._behind[key] = event.place
                    del left[key]
        for key, place in left.items():
            if upto < self.head:
                self._behind[key] = max(place, upto)
            else:
                del self._behind[key]
