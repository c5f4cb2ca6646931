"""A reader of events gets each of them, or is told of the gap, wherever they are kept."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from actors import addresses, limits
from actors.backends.replica.event_segments import EventSegments
from actors.backends.replica.state_memory import MemoryStateStore
from actors.core.disk.ports import EventPage
from actors.model.event import Event
from actors.runtime import Context, Effects, LoopActor, SimHost, Tell, handles
from actors.store.event_bus import EventBus
from actors.store.image_writer import (
    EventsWritten,
    ImageWriter,
    ImageWritten,
    ReadEvents,
    WriteImage,
)
from actors.store.replica import Published

MANY = 20_000  # more than the bus keeps


def event(revision: int) -> Event:
    return Event(revision, 0, 1_700_000_000_000, "test:made", "", {}, "")


def ignore(_: object) -> None:
    pass


@pytest.fixture
def events(tmp_path: Path) -> Iterator[EventSegments]:
    events = EventSegments.open(tmp_path)
    yield events
    events.close()


class Replica(LoopActor):
    """Has the image written."""

    @handles(WriteImage)
    def write(self, message: WriteImage, context: Context) -> Effects:
        return [Tell(addresses.IMAGE, message)]

    @handles(ImageWritten)
    def written(self, message: ImageWritten, context: Context) -> Effects:
        assert message.error is None
        return None


def bus(host: SimHost) -> EventBus:
    actor = host.cells[addresses.EVENT_BUS].actor
    assert isinstance(actor, EventBus)
    return actor


def started(events: EventSegments, unwritten: list[Event]) -> SimHost:
    host = SimHost(1)
    host.spawn(
        lambda: ImageWriter(MemoryStateStore.open(), events, applied_index=0, fatal=ignore),
        addresses.IMAGE,
    )
    host.spawn(
        lambda: EventBus(events.last_revision, unwritten, observe=ignore), addresses.EVENT_BUS
    )
    return host


def read_all(host: SimHost) -> list[int]:
    """Page through all events, as a listener does that was away."""
    seen: list[int] = []
    while True:
        after = (seen[-1] if seen else 0, 0)
        answer = host.ask(addresses.EVENT_BUS, ReadEvents(after, 1000))
        host.run_for(0.1)
        page: Any = answer.get(timeout=1)
        assert not page.gap
        if not page.events:
            return seen
        seen += [found.revision for found in page.events]


def test_events_that_a_crash_kept_from_the_disk_are_read(events: EventSegments) -> None:
    unwritten = [event(revision) for revision in range(1, MANY + 1)]
    host = started(events, unwritten)
    assert read_all(host) == list(range(1, MANY + 1))


@pytest.mark.slow
def test_events_that_are_slow_to_reach_the_disk_are_read(events: EventSegments) -> None:
    host = started(events, [])
    made = [event(revision) for revision in range(1, MANY + 1)]
    host.tell(addresses.EVENT_BUS, Published(tuple(made)))
    host.run_for(0.1)
    assert read_all(host) == list(range(1, MANY + 1))
    host.spawn(Replica, addresses.REPLICA)
    host.tell(addresses.REPLICA, WriteImage((), tuple(made), 1, MANY, b""))
    host.run_for(1.0)
    assert len(bus(host)._recent) < MANY
    assert read_all(host) == list(range(1, MANY + 1))


class SlowImage(LoopActor):
    """Reads the event log at once, and answers when it is told to."""

    def __init__(self, made: list[Event]) -> None:
        super().__init__()
        self._made = made
        self.written = 0
        self.answers: list[Callable[[], None]] = []

    @handles(ReadEvents)
    def read(self, message: ReadEvents, context: Context) -> Effects:
        assert context.reply is not None
        there = [each for each in self._made[: self.written] if each.place > message.after]
        found = tuple(there[: message.limit])
        upto = found[-1].place if len(found) == message.limit else (self.written, 1 << 30)
        self.answers.append(partial(context.reply.set, EventPage(found, False, upto)))
        return None


def test_what_leaves_the_memory_while_the_disk_is_asked_is_not_passed_over() -> None:
    host, made = SimHost(1), [event(revision) for revision in range(1, MANY + 1)]
    image = SlowImage(made)
    host.spawn(lambda: image, addresses.IMAGE)
    host.spawn(lambda: EventBus(0, [], observe=ignore), addresses.EVENT_BUS)
    answer = host.ask(addresses.EVENT_BUS, ReadEvents((0, 0), MANY), timeout_s=60)
    host.run_for(0.1)
    host.tell(addresses.EVENT_BUS, Published(tuple(made)))
    host.tell(addresses.EVENT_BUS, EventsWritten(MANY))
    image.written = MANY
    host.run_for(0.1)
    while image.answers:
        image.answers.pop()()
        host.run_for(0.1)
    page: Any = answer.get(timeout=1)
    assert [found.revision for found in page.events] == list(range(1, MANY + 1))


@pytest.mark.slow
def test_large_events_stay_within_the_bounds_of_memory_and_page(events: EventSegments) -> None:
    host, size = started(events, []), 512 * 1024
    most = limits.EVENTS_RECENT_BYTES // size
    made = [Event(n, 0, 1, "x", "s", {"text": "x" * size}) for n in range(1, 2 * most)]
    host.spawn(Replica, addresses.REPLICA)
    for each in made:
        host.tell(addresses.EVENT_BUS, Published((each,)))
        host.tell(addresses.REPLICA, WriteImage((), (each,), each.revision, each.revision, b""))
    host.run_for(1.0)
    assert 0 < len(bus(host)._recent) <= most
    for after in (0, made[-1].revision - most // 2):  # from the disk, from memory
        answer = host.ask(addresses.EVENT_BUS, ReadEvents((after, 0), 1000))
        host.run_for(0.1)
        page: Any = answer.get(timeout=1)
        assert len(page.events) == limits.EVENT_PAGE_BYTES // size
        assert page.more and page.upto == page.events[-1].place
    assert read_all(host) == [each.revision for each in made]


def test_old_events_leave_the_memory_once_they_are_on_disk(events: EventSegments) -> None:
    made = [Event(n, 0, n * limits.RECENT_AGE_S * 1000, "x", "s") for n in range(1, 6)]
    host = started(events, [])
    host.tell(addresses.EVENT_BUS, Published(tuple(made)))
    for on_disk, kept in ((1, made[1:]), (5, made[3:])):
        host.tell(addresses.EVENT_BUS, EventsWritten(on_disk))
        host.run_for(0.1)
        assert [recent.event for recent in bus(host)._recent] == kept
