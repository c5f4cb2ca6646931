"""What one node reads of another: over the peer door of that node, in one process."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Coroutine, Iterable
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, cast

import pytest

from actors import addresses, limits
from actors.cluster.peer_door import (
    PeerDoor,
    PeerEvents,
    PeerLog,
    ReadPeerEvents,
    ReadPeerLog,
)
from actors.core.disk.ports import EventPage, LogPage
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.core.supervisor.log_record import STDOUT, LogRecord
from actors.errors import ActorUnavailable, NodeUnreachable, NotFound
from actors.execution.results.run_log import ReadLog
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event, matches
from actors.model.ids import make_id
from actors.model.job import Attempt
from actors.model.node import NodeRecord
from actors.model.session import Former, Session
from actors.runtime import Context, Effects, Fail, LoopActor, LoopHost, Outlet, Reply, handles
from actors.store.image_writer import ReadEvents
from actors.store.wakeups import Unwatch, Watch
from jobd.api.base.message import ApiReply, ApiRequest
from jobd.api.gateway.peer_reader import PeerReader
from jobd.api.gateway.reads import Reads
from tests.support.waiting import eventually

JOB = make_id(1_700_000_000_000, 1)
ATTEMPT = keys.attempt(JOB, 0, 1)
PAGE = LogPage([LogRecord(0, 5, STDOUT, 0, b"a\nb\n")], 2, True, [])


def event(revision: int, size: int = 1) -> Event:
    return Event(revision, 0, 1, "t", "", {"text": "x" * size})


class Files(LoopActor):
    """The job logs of the other node."""

    @handles(ReadLog)
    def read(self, message: ReadLog, context: Context) -> Effects:
        assert context.reply is not None
        if message.attempt != ATTEMPT:
            return [Fail(context.reply, NotFound("no log"))]
        return [Reply(context.reply, PAGE)]


class Events(NamedTuple):
    """Events of a node: those above a floor, as far as it has got."""

    events: list[Event]
    floor: tuple[int, int] = (0, 0)

    def page(self, after: tuple[int, int], limit: int, types: tuple[str, ...]) -> EventPage:
        above = max(after, self.floor)
        found = [e for e in self.events if e.place > above and matches(e, types, None)][:limit]
        upto = found[-1].place if len(found) == limit else self.events[-1].place
        return EventPage(tuple(found), after < self.floor, upto, self.floor)


class Bus(LoopActor):
    """The event bus of this node."""

    def __init__(self, events: Events) -> None:
        super().__init__()
        self._events = events

    @handles(ReadEvents)
    def read(self, message: ReadEvents, context: Context) -> Effects:
        assert context.reply is not None
        return [
            Reply(context.reply, self._events.page(message.after, message.limit, message.types))
        ]


class Door(LoopActor):
    """The door of another node that has events."""

    def __init__(self, events: Events) -> None:
        super().__init__()
        self._events = events

    @handles(ReadPeerEvents)
    def read(self, message: ReadPeerEvents, context: Context) -> Effects:
        assert context.reply is not None
        page = self._events.page(message.after, message.limit, message.types)
        return [Reply(context.reply, PeerEvents.of(page))]


class Waker(LoopActor):
    """Wake-ups as `Wakeups` gives them."""

    def __init__(self) -> None:
        super().__init__()
        self.waiters: dict[str, Callable[[], None]] = {}

    @handles(Watch)
    def watch(self, message: Watch, context: Context) -> Effects:
        self.waiters[message.job_id] = message.wake
        message.wake()
        return None

    @handles(Unwatch)
    def unwatch(self, message: Unwatch, context: Context) -> Effects:
        self.waiters.pop(message.job_id, None)
        return None


class Api(LoopActor):
    """Another node's API, with one file."""

    @handles(ApiRequest)
    def request(self, message: ApiRequest, context: Context) -> Effects:
        assert isinstance(context.reply, Outlet)
        for piece in (b"one ", b"two"):
            context.reply.item(piece)
        return [Reply(context.reply, ApiReply(200, {}, b""))]


class NoFiles:
    """A node without output files."""

    def path(self, job_id: str, task: int) -> Path | None:
        return None


def run(scenario: Callable[[LoopHost, PeerReader], Coroutine[Any, Any, None]]) -> None:
    """Run a scenario where n2 is at hand and n3 is not."""

    async def act() -> None:
        host = LoopHost()
        forgotten: list[str] = []
        host.spawn(Files, addresses.RUN_LOG)
        host.spawn(lambda: PeerDoor(forgotten.append), f"jobd://n2{addresses.PEER_DOOR}")
        host.spawn(Api, f"jobd://n2{addresses.API}")
        reader = PeerReader(host, "n1", lambda: {"n1", "n2", "n3"}, voters=lambda: ())
        try:
            await scenario(host, reader)
        finally:
            await host.shutdown()

    asyncio.run(act())


def test_a_log_is_read_where_it_is() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        assert await reader.read_log("n2", ATTEMPT, 0, 10, None) == PAGE
        with pytest.raises(NotFound):
            await reader.read_log("n2", keys.attempt(JOB, 0, 2), 0, 10, None)
        with pytest.raises(NodeUnreachable, match=r"n3, .* from here\n") as caught:
            await reader.read_log("n3", ATTEMPT, 0, 10, None)
        assert caught.value.node == "n3"

    run(scenario)


def test_a_node_of_the_previous_release_gets_single_lines() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        answer = await reader._ask("n2", ReadPeerLog(ATTEMPT, 0, 10), "its log")
        assert [(line.seq, line.data) for line in answer.page.records] == [(0, b"a\n"), (1, b"b\n")]

    run(scenario)


def test_an_attempt_of_unknown_place_is_looked_for() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        reads = Reads(host, State(), cast(Any, NoFiles()), reader)
        assert await reads.log(JOB, 0, 1, 0, 10, None, node="n2") == PAGE
        assert await reads.log(JOB, 0, 1, 0, 10, None) == PAGE
        assert await reads.log(JOB, 0, 2, 0, 10, None) == LogPage([], 0, True, [])
        assert await reads.log(JOB, 0, 1, 0, 10, None, node="n3") == PAGE  # n1 was n3 once
        with pytest.raises(NodeUnreachable):
            await reads.log(JOB, 0, 2, 0, 10, None, node="n3")

    run(scenario)


MADE = [event(revision) for revision in range(1, 13)]


@pytest.mark.parametrize(
    ("others", "found", "gap"),
    [
        pytest.param([Events(MADE)], range(3, 13), False, id="another has them"),
        pytest.param([], range(9, 13), True, id="nobody has them"),
        pytest.param([Events(MADE, (4, 0))], range(5, 13), True, id="another has some"),
        pytest.param(
            [Events(MADE[:5])], [3, 4, 5, 9, 10, 11, 12], True, id="another has got to the fifth"
        ),
        pytest.param(
            [Events(MADE[:5]), Events(MADE, (4, 0))], range(3, 13), False, id="two have them"
        ),
    ],
)
def test_what_this_node_has_dropped_comes_from_others(
    others: list[Events], found: Iterable[int], gap: bool
) -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        host.spawn(lambda: Bus(Events(MADE, (8, 0))), addresses.EVENT_BUS)
        names = [f"m{number}" for number in range(len(others))]
        for name, events in zip(names, others, strict=True):
            host.spawn(partial(Door, events), f"jobd://{name}{addresses.PEER_DOOR}")
        reads = Reads(
            host,
            State(),
            cast(Any, NoFiles()),
            PeerReader(host, "n1", lambda: names, voters=lambda: ()),
        )
        page = await reads.events((2, 0), 100, (), None)
        assert ([each.revision for each in page.events], page.gap) == (list(found), gap)
        some = await reads.events((2, 0), 2, (), None)
        assert [each.revision for each in some.events] == list(found)[:2]

    run(scenario)


def test_nobody_is_told_to_wait_for_a_node_that_a_restore_has_replaced() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        state, replaced = State(), Session("lost", 1, 1, former=Former(NodeRecord("cloud"), ()))
        state.apply(Txn((), ((keys.session("old"), encode(replaced)),)))
        reads = Reads(
            host, state, cast(Any, NoFiles()), PeerReader(host, "n1", lambda: (), voters=lambda: ())
        )

        async def read(node: str | None) -> None:
            raise NodeUnreachable.at(node, "its log") if node else NotFound("no log")

        with pytest.raises(NodeUnreachable, match="was lost with node old"):
            await reads._from_log("old", read)

    run(scenario)


def test_where_another_has_nothing_that_is_wanted_the_rest_is_looked_at() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        made = [*MADE, Event(13, 0, 1, "wanted", "")]
        host.spawn(lambda: Bus(Events(made, (8, 0))), addresses.EVENT_BUS)
        host.spawn(lambda: Door(Events(MADE[:9])), f"jobd://m{addresses.PEER_DOOR}")
        reader = PeerReader(host, "n1", lambda: {"m"}, voters=lambda: ())
        page = await Reads(host, State(), cast(Any, NoFiles()), reader).events(
            (2, 0), 100, ("wanted",), None
        )
        assert ([each.revision for each in page.events], page.gap) == ([13], False)

    run(scenario)


def test_large_events_come_in_several_messages() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        made = [event(revision, limits.LOG_PAGE_BYTES // 3) for revision in range(1, 9)]
        host.spawn(lambda: Bus(Events(made, (7, 0))), addresses.EVENT_BUS)
        host.spawn(lambda: Door(Events(made)), f"jobd://m{addresses.PEER_DOOR}")
        reader = PeerReader(host, "n1", lambda: {"m"}, voters=lambda: ())
        reads = Reads(host, State(), cast(Any, NoFiles()), reader)
        page = await reads.events((0, 0), 8, (), None)
        found = [*page.events]
        while page.more:
            page = await reads.events(page.upto, 8, (), None)
            found += page.events
        assert [each.revision for each in found] == list(range(1, 9))

    run(scenario)


def test_a_file_comes_in_pieces_from_the_node_that_has_it() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        reads = Reads(host, State(), cast(Any, NoFiles()), reader)
        pieces = await reads.output_file(JOB, 0, "output", node="n2")
        assert isinstance(pieces, AsyncGenerator)
        assert [piece async for piece in pieces] == [b"one ", b"two"]
        with pytest.raises(NotFound):
            await reads.output_file(JOB, 0, "output", node="n1")
        gone = PeerReader(host, "n1", lambda: {"n1"}, voters=lambda: ())
        with pytest.raises(NodeUnreachable):
            await Reads(host, State(), cast(Any, NoFiles()), gone).output_file(
                JOB, 0, "output", node="n2"
            )

    run(scenario)


def test_growth_elsewhere_wakes_and_is_looked_for_no_more_at_the_end() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        host.spawn(Waker, addresses.WAKEUPS)
        waker = cast(Waker, host.cells[addresses.WAKEUPS].actor)
        state = State()
        attempt = Attempt("n2", 0, "s", 1)
        woken = asyncio.Event()
        async with reader.following(state, JOB, woken.set) as look:
            look()
            await asyncio.sleep(0.01)
            assert waker.waiters == {}  # it runs nowhere yet
            state.apply(Txn((), ((ATTEMPT, encode(attempt)),)))
            look()
            look()
            await asyncio.wait_for(woken.wait(), 60)
            for _ in range(1_000):  # more than its reader has room for
                waker.waiters[JOB]()
            woken.clear()
            await asyncio.sleep(0.05)
            waker.waiters[JOB]()
            await asyncio.wait_for(woken.wait(), 60)
        await eventually(lambda: waker.waiters == {})

    run(scenario)


def test_a_deleted_job_is_forgotten_elsewhere() -> None:
    async def act() -> None:
        host = LoopHost()
        forgotten: list[str] = []
        host.spawn(lambda: PeerDoor(forgotten.append), f"jobd://n2{addresses.PEER_DOOR}")
        PeerReader(host, "n1", lambda: {"n1", "n2"}, voters=lambda: ()).forget(JOB)
        await eventually(lambda: forgotten == [JOB])
        await host.shutdown()

    asyncio.run(act())


class Relinking(LoopActor):
    """A node whose link breaks under the first question, and is there again for the next."""

    def __init__(self) -> None:
        super().__init__()
        self._asked = 0

    @handles(ReadPeerLog)
    def read(self, message: ReadPeerLog, context: Context) -> Effects:
        return self._answer(context, PeerLog(PAGE))

    @handles(ApiRequest)
    def request(self, message: ApiRequest, context: Context) -> Effects:
        return self._answer(context, ApiReply(200, {}, b""))

    def _answer(self, context: Context, value: object) -> Effects:
        assert context.reply is not None
        self._asked += 1
        if self._asked == 1:
            return [Fail(context.reply, ActorUnavailable("the link broke", maybe_executed=True))]
        return [Reply(context.reply, value)]


@pytest.mark.slow
def test_what_only_looks_is_asked_again_over_the_next_link() -> None:
    async def scenario(host: LoopHost, reader: PeerReader) -> None:
        host.spawn(Relinking, f"jobd://n4{addresses.PEER_DOOR}")
        host.spawn(Relinking, f"jobd://n4{addresses.API}")
        assert await reader.read_log("n4", ATTEMPT, 0, 10, None) == PAGE
        assert [piece async for piece in reader.download("n4", "get_artifact", {}, ())] == []

    run(scenario)
