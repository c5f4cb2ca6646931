"""The base class of controllers that read the event bus and act on its events.

Rules of this file:
- Only events that the bus has published can be read. The view may be ahead of the bus.
- All nodes read the same events and find the same matches. `actors/core/ownership/turns.py` says
  when each node may decide, and the store arbitrates.
- The position stored in a record is authoritative. Events after it are read again after a crash.
- Events that the local event log has dropped are read from another node, while records that don't
  need them continue. If no node has them, the record's owner node reports a gap. It first waits up
  to `EVENT_GAP_WAIT_S` for unreachable nodes that may have them.
- If no event has matched for a long time, the position is still advanced, ahead of retention.
  It passes an edit at once, which makes room for the next one (`filter_edits.py`).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, Final

import msgspec

from actors import addresses, limits
from actors.cluster.peer_door import ReadPeerEvents
from actors.controllers.home import Home
from actors.core.cluster.adoption import is_replaced
from actors.core.cluster.hold import is_on_hold
from actors.core.cluster.peers import Peers
from actors.core.disk.ports import EventPage
from actors.core.history.event_search import EventSearch
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.trigger import mark, miss
from actors.core.trigger.filter_edits import Record
from actors.core.trigger.watching import Watching
from actors.model import keys
from actors.model.event import Event, Place
from actors.model.keys import Key
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    Tell,
    handles,
)
from actors.runtime.messages.address import at_node
from actors.store.event_bus import EventsCame, FollowEvents
from actors.store.image_writer import ReadEvents

_PAGE: Final = 128
_AGAIN_S: Final = 1.0
_PEER_S: Final = 5.0
_MARK_REVISIONS: Final = 10_000
_MARK_MS: Final = 3_600_000
_MARK_EVERY_MS: Final = 5_000


class _Look(msgspec.Struct, frozen=True):
    """The tag of a question to the bus, from a place on: for all records, or for those behind."""

    after: Place
    behind: dict[Key[Record], Place] | None = None
    types: tuple[str, ...] = ()


class _Search(msgspec.Struct, frozen=True):
    """The tag of a question to another node: for which records, from which place each."""

    lacking: dict[Key[Record], Place]
    types: tuple[str, ...]
    search: EventSearch


class _ReadAgain(msgspec.Struct, frozen=True):
    pass


class _SearchAgain(msgspec.Struct, frozen=True):
    pass


class EventReader(Home):
    """One per node and subject. Subclasses say which records wait for events, and what follows."""

    kinds: ClassVar[tuple[Key[Record], ...]]
    grows = True
    per_turn = 64

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__(view, peers)
        self._watching = Watching(self.wants, {})
        self._marked_ms: dict[str, int] = {}  # when a record's place was last seen to move
        self._last_mark_ms = 0
        self._floor: Place = (0, 0)  # this node has dropped what happened up to it
        self._lacking_ms: dict[str, int] = {}  # since when a record lacks events
        self._is_searching = False
        self._is_reading = False
        self._has_read_new = False  # of the two things to read, this one was last
        self._is_due = True  # there may be something to read

    # -- for subclasses

    def watches(self, key: str, record: Record) -> bool:
        """Return whether a record waits for events."""
        raise NotImplementedError

    def wants(self, key: str, record: Record, event: Event) -> bool:
        """Return whether a record waits for this event."""
        raise NotImplementedError

    def respond(
        self, key: Key[Record], matched: list[Event], upto: Place, now_ms: int
    ) -> Txn | None:
        """Return the transaction for the first of these events, None when none is possible now."""
        raise NotImplementedError

    def report_gap(self, key: Key[Record], floor: Place, now_ms: int) -> Txn | None:
        """Return the transaction that skips the events that no node has, and reports that."""
        return miss(self.view, key, floor, now_ms)

    # -- the feed

    def on_start(self) -> Iterator[Effect]:
        """Follow the events and the feed."""
        yield Tell(addresses.EVENT_BUS, FollowEvents())
        yield from super().on_start()

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        entries = (each for kind in self.kinds for each in self.view.scan(kind))
        records = {key: entry.record for key, entry in entries if self.watches(key, entry.record)}
        self._watching = Watching(self.wants, records)
        self._turns.clear()
        self._marked_ms = dict.fromkeys(records, self.clock.now_ms())
        self._lacking_ms.clear()
        self._is_due = True
        return None

    def update(self, key: str) -> None:
        """Update what is derived from a record, which is new, has changed or is gone."""
        assert keys.is_under(key, self.kinds), "only its own records are passed on"
        self._turns.changed(key, None)  # `decide` looks at what matches it now
        self._lacking_ms.pop(key, None)
        self._is_due = True
        entry = self.view.get(key)
        if entry is None or not self.watches(key, entry.record):
            self._watching.discard(key)
            self._marked_ms.pop(key, None)
            return
        self._watching.put(key, entry.record)
        self._marked_ms[key] = self.clock.now_ms()

    # -- deciding

    def decide(self) -> Iterator[Effect]:
        """Act on the events that were found, then read on."""
        if is_on_hold(self.view):
            yield self.look_again()
            return
        now_ms = self.clock.now_ms()
        for key in (*self._watching.matched, *self._watching.edited):
            if key not in self._turns and not self.undecided(key) and self._has_work(key):
                self._turns.set(key, now_ms)
        yield from super().decide()
        yield from self._mark(now_ms)
        yield from self._read()
        yield from self._search()

    def due_at(self, key: str) -> int | None:
        """Return 0, which is at once, for a record with matching events or a finished edit."""
        return 0 if keys.is_under(key, self.kinds) and self._has_work(key) else None

    def _has_work(self, key: Key[Record]) -> bool:
        return key in self._watching.matched or self._watching.has_passed_edit(key)

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return the transaction for the events that were found, or that passes an edit."""
        assert keys.is_under(key, self.kinds), "only its own records come due"
        entry = self.view.get(key)
        if entry is None or not self._watching.is_as_looked_at(key, entry.record):
            return None
        place = self._watching.place(key)
        if matched := self._watching.matched.get(key):
            return self.respond(key, matched, place, now_ms)
        return mark(self.view, key, place, now_ms) if self._has_work(key) else None

    def _mark(self, now_ms: int) -> Iterator[Effect]:
        """Advance the positions past events that matched nothing, before retention drops those."""
        if now_ms - self._last_mark_ms < _MARK_EVERY_MS:
            return
        self._last_mark_ms = now_ms
        for key, place in self._watching.places().items():
            entry = self.view.get(key)
            if entry is None or not self._watching.is_as_looked_at(key, entry.record):
                continue
            passed = place[0] - entry.record.after[0]
            is_due = passed > _MARK_REVISIONS or now_ms - self._marked_ms[key] > _MARK_MS
            is_idle = key not in self._watching.matched
            if passed and is_due and is_idle and self._turns.is_first(key):
                yield from self.submit(key, mark(self.view, key, place, now_ms))

    # -- reading what this node has

    def _read(self) -> Iterator[Effect]:
        """Ask the bus for what is new, and in turn for the records that are behind."""
        if self._is_reading or not self._watching:
            return
        behind = {key: at for key, at in self._watching.behind().items() if at >= self._floor}
        if behind and (self._has_read_new or not self._is_due):
            self._is_reading, self._has_read_new = True, False
            after, types = min(behind.values()), self._watching.types(behind)
            look = _Look(after, behind, types)
            yield Ask(addresses.EVENT_BUS, ReadEvents(after, _PAGE, types), look)
        elif self._is_due:
            self._is_reading, self._has_read_new, self._is_due = True, True, False
            after = self._watching.head
            yield Ask(addresses.EVENT_BUS, ReadEvents(after, _PAGE), _Look(after))

    def _looked(self, look: _Look, page: EventPage) -> Iterator[Effect]:
        self._is_reading = False
        if page.gap:
            self._floor = page.floor
            self._watching.pass_by(page.floor)
        elif look.behind is None:
            self._watching.look(look.after, page.events, page.upto)
        else:
            self._watching.catch_up(look.behind, look.types, page.events, page.upto)
        self._is_due |= page.gap or (look.behind is None and len(page.events) == _PAGE)
        yield from self.decide()

    @handles(EventsCame)
    def events_came(self, message: EventsCame, context: Context) -> Effects:
        """Read on, if a record waits for events."""
        self._is_due = True
        return self.decide() if self._watching else None

    @handles(_ReadAgain)
    def read_again(self, message: _ReadAgain, context: Context) -> Effects:
        """Ask the bus again."""
        self._is_reading, self._is_due = False, True
        return self.decide()

    # -- reading what other nodes have

    def _search(self) -> Iterator[Effect]:
        """Look at other nodes for the events that records lack because they are gone here."""
        behind = self._watching.behind()
        lacking = {
            key: at for key, at in behind.items() if at < self._floor and not self.undecided(key)
        }
        if lacking and not self._is_searching:
            self._is_searching = True
            yield from self._search_for(lacking)

    def _search_for(self, lacking: dict[Key[Record], Place]) -> Iterator[Effect]:
        nodes = {keys.last(key) for key, _ in self.view.scan(keys.SESSIONS)} - {self._peers.node}
        others = {node for node in nodes if not is_replaced(self.view, node)}
        search = EventSearch(min(lacking.values()), self._floor, others, self._peers.alive())
        yield from self._ask_next(_Search(lacking, self._watching.types(lacking), search))

    def _ask_next(self, tag: _Search) -> Iterator[Effect]:
        node = tag.search.next()
        if node is not None:
            asked = ReadPeerEvents(tag.search.after, _PAGE, tag.types)
            yield Ask(at_node(node, addresses.PEER_DOOR), asked, tag, timeout_s=_PEER_S)
            return
        now_ms, floor = self.monotonic_ms(), tag.search.floor
        for key, place in tag.lacking.items():
            if place < floor and key in self._watching and self._turns.is_first(key):
                since_ms = self._lacking_ms.setdefault(key, now_ms)
                waits = now_ms - since_ms < limits.EVENT_GAP_WAIT_S * 1000
                if tag.search.is_sure or not waits:
                    yield from self.submit(key, self.report_gap(key, floor, self.clock.now_ms()))
        lacking_less = {key: place for key, place in tag.lacking.items() if place >= floor}
        if lacking_less:
            yield from self._search_for(lacking_less)
        else:
            yield After(_AGAIN_S, _SearchAgain(), key="search again")

    def _found(self, tag: _Search, page: EventPage) -> Iterator[Effect]:
        if not tag.search.has_it(page):
            yield from self._ask_next(tag)
            return
        self._is_searching = False
        self._lacking_ms.clear()
        self._watching.catch_up(tag.lacking, tag.types, page.events, page.upto)
        yield from self.decide()

    @handles(_SearchAgain)
    def search_again(self, message: _SearchAgain, context: Context) -> Effects:
        """Ask the other nodes again: one may be there now."""
        self._is_searching = False
        return self.decide()

    # -- answers

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Read the events that came, or note the answer to a transaction."""
        tag, value = message.tag, message.value
        if isinstance(tag, _Look):
            yield from self._looked(tag, value)
        elif isinstance(tag, _Search):
            yield from self._found(tag, value.as_page())
        else:
            yield from super().answered(message, context)

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Try again in a moment what was refused or could not be read."""
        tag = message.tag
        if isinstance(tag, _Look):
            return [After(_AGAIN_S, _ReadAgain(), key="read again")]
        if isinstance(tag, _Search):
            tag.search.fail()
            return self._ask_next(tag)
        return super().failed(message, context)

    # -- reconcile

    def is_missed(self, key: str) -> bool:
        """Return whether a record waits for events and is not known."""
        entry = self.view.get(key) if keys.is_under(key, self.kinds) else None
        is_watched = entry is not None and self.watches(key, entry.record)
        return is_watched and key not in self._watching

    def end_pass(self) -> Iterator[Effect]:
        """Follow the bus again: it may have restarted."""
        self._is_due = True
        yield Tell(addresses.EVENT_BUS, FollowEvents())
