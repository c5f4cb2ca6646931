"""Deliver live events to listeners, which are indexed by their filters.

Rules of this file:
- Listeners are looked up by event type and subject. A listener costs time only for the events that
  match its filter, so thousands of idle listeners cost nothing.
- A tail receives, in order, every matching event that is published after it opens. A full tail
  reports the overflow and accepts no more, and its listener continues from the event log. No event
  is lost silently, and memory stays bounded.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager

from actors import limits
from actors.core.trigger.glob_index import GlobIndex
from actors.model.event import Event


class EventTail:
    """What one listener is yet to take."""

    def __init__(self) -> None:
        self._events: deque[Event] = deque()
        self._news = asyncio.Event()
        self._is_full = False

    def push(self, event: Event) -> None:
        """Add an event; at TAIL_EVENTS it and all after it are left to the event log."""
        if len(self._events) >= limits.TAIL_EVENTS:
            self._is_full = True
        if not self._is_full:
            self._events.append(event)
            self._news.set()

    async def take(self) -> tuple[list[Event], bool]:
        """Wait for events, and return them with whether some after them were left out."""
        await self._news.wait()
        self._news.clear()
        taken = list(self._events)
        self._events.clear()
        left_out, self._is_full = self._is_full, False
        return taken, left_out


class EventTails:
    """The open tails of a node, published to on its loop."""

    def __init__(self) -> None:
        self._by_subject: dict[str | None, GlobIndex[EventTail]] = {}  # None: any

    def publish(self, event: Event) -> None:
        """Pass an event to its listeners."""
        for subject in (None, event.subject):
            listening = self._by_subject.get(subject)
            for tail in listening.find(event.type) if listening is not None else ():
                tail.push(event)

    @contextmanager
    def open(self, types: tuple[str, ...], subject: str | None) -> Iterator[EventTail]:
        """Give a tail of the events with one of these types (globs; none: all) and this subject."""
        tail = EventTail()
        listening = self._by_subject.setdefault(subject, GlobIndex())
        listening.add(types, tail)
        try:
            yield tail
        finally:
            listening.discard(types, tail)
            if not listening:
                del self._by_subject[subject]
