"""The event bus, which serves recent events from memory and older ones from the event log.

Each listener keeps its own position, `(revision, k)`, and reads from there. A wake-up only signals
that there are more events. A slow listener therefore loses only events that retention has dropped,
and that loss is reported as a gap.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import ClassVar, Final, NamedTuple

import msgspec

from actors import addresses, limits
from actors.core.disk.ports import EventPage
from actors.model.event import LAST_K, Event, matches
from actors.runtime import (
    Answered,
    Ask,
    Context,
    Effects,
    Fail,
    Failed,
    LoopActor,
    Reply,
    ReplyTo,
    Tell,
    handles,
)
from actors.store.image_writer import EventsWritten, ReadEvents
from actors.store.replica import Published

_RECENT: Final = 8_192
_ENCODER: Final = msgspec.msgpack.Encoder()


class FollowEvents(msgspec.Struct, frozen=True):
    """The sender wants an EventsCame whenever events were published."""


class EventsCame(msgspec.Struct, frozen=True):
    """There are more events; reading says which."""

    system_lane: ClassVar[bool] = True


class EventBus(LoopActor):
    """One per node; answers `ReadEvents` from memory where it can."""

    mailbox_limit = 100_000

    def __init__(
        self, on_disk: int, unwritten: list[Event], *, observe: Callable[[Event], None]
    ) -> None:
        super().__init__()
        self._observe = observe
        self._recent: deque[_Recent] = deque(_recent(event) for event in unwritten)
        self._size = sum(recent.size for recent in self._recent)
        self._on_disk = on_disk  # the revision up to which the event log has everything
        # Everything above this place is in `_recent`, everything up to it on disk.
        self._floor: tuple[int, int] = (on_disk, LAST_K)
        self._head = unwritten[-1].place if unwritten else self._floor  # all up to it was published
        self._followers: dict[str, None] = {}

    @handles(Published)
    def published(self, message: Published, context: Context) -> Effects:
        """Keep the events of new commits, and wake the followers."""
        for event in message.events:
            recent = _recent(event)
            self._recent.append(recent)
            self._size += recent.size
            self._observe(event)
        self._head = message.events[-1].place
        self._drop()
        return [Tell(follower, EventsCame()) for follower in self._followers]

    @handles(FollowEvents)
    def follow(self, message: FollowEvents, context: Context) -> Effects:
        """Wake the sender whenever there are more: the view may be ahead of what is here."""
        if context.sender is not None:
            self._followers[context.sender] = None
        return None

    @handles(EventsWritten)
    def written(self, message: EventsWritten, context: Context) -> Effects:
        """Drop what the disk has."""
        self._on_disk = message.revision
        self._drop()
        return None

    def _drop(self) -> None:
        """Keep the last events within the bounds, and before them what is nowhere else yet."""
        while self._is_over_limit() and self._recent[0].event.revision <= self._on_disk:
            oldest = self._recent.popleft()
            self._size -= oldest.size
            self._floor = oldest.event.place

    def _is_over_limit(self) -> bool:
        recent = self._recent
        return bool(recent) and (
            len(recent) > _RECENT
            or self._size > limits.EVENTS_RECENT_BYTES
            or recent[-1].event.time_ms - recent[0].event.time_ms > limits.RECENT_AGE_S * 1000
        )

    @handles(ReadEvents)
    def read(self, message: ReadEvents, context: Context) -> Effects:
        """Answer from memory, or pass the question to the event log on disk."""
        assert context.reply is not None, "ReadEvents is an ask"
        if message.after < self._floor:
            return [Ask(addresses.IMAGE, message, tag=_Older(context.reply, message))]
        return [Reply(context.reply, self._page(message))]

    def _page(self, query: ReadEvents) -> EventPage:
        """Return what is in memory above a place."""
        found: list[Event] = []
        room = limits.EVENT_PAGE_BYTES
        for event, size in self._newer(query.after):
            if matches(event, query.types, query.subject):
                found.append(event)
                room -= size
                if len(found) == query.limit or room <= 0:
                    return EventPage(tuple(found), gap=False, upto=event.place, more=True)
        return EventPage(tuple(found), gap=False, upto=self._head)

    def _newer(self, after: tuple[int, int]) -> list[_Recent]:
        newer: list[_Recent] = []
        for recent in reversed(self._recent):
            if recent.event.place <= after:
                break
            newer.append(recent)
        newer.reverse()
        return newer

    @handles(Answered)
    def older(self, message: Answered, context: Context) -> Effects:
        """Join what the disk has with the newer events in memory."""
        older = message.tag
        assert isinstance(older, _Older), "the bus asks for older events only"
        page: EventPage = message.value
        if older.begun is not None:
            events = older.begun.events + page.events
            page = older.begun._replace(events=events, upto=page.upto, more=page.more)
        room = older.query.limit - len(page.events)
        if not page.more:
            further = msgspec.structs.replace(older.query, after=page.upto, limit=room)
            if page.upto < self._floor:  # so much was published meanwhile
                tag = _Older(older.reply, older.query, page)
                return [Ask(addresses.IMAGE, further, tag=tag)]
            rest = self._page(further)
            page = page._replace(events=page.events + rest.events, upto=rest.upto, more=rest.more)
        return [Reply(older.reply, page)]

    @handles(Failed)
    def unreadable(self, message: Failed, context: Context) -> Effects:
        """Pass on that the event log could not be read."""
        assert isinstance(message.tag, _Older), "the bus asks for older events only"
        return [Fail(message.tag.reply, message.error)]


class _Recent(NamedTuple):
    event: Event
    size: int


def _recent(event: Event) -> _Recent:
    return _Recent(event, len(_ENCODER.encode(event.data)))


class _Older(msgspec.Struct, frozen=True):
    reply: ReplyTo
    query: ReadEvents
    begun: EventPage | None = None  # what the disk has given before
