"""Who acts upon events finds them all, elsewhere when they were dropped, and says what is gone."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

import msgspec
import pytest

from actors import addresses, limits
from actors.cluster.peer_door import PeerEvents, ReadPeerEvents
from actors.controllers.event_reader import _PAGE
from actors.controllers.triggers import Triggers
from actors.core.cluster.peers import Peers
from actors.core.disk.ports import EventPage
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.errors import ActorUnavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import Event, EventDraft, matches, parse_event_id
from actors.model.node import NodeRecord
from actors.model.session import Former, Session
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import EventSource, TriggerRecord
from actors.runtime import Context, Effects, Fail, LoopActor, Reply, SimHost, Tell, handles
from actors.store.event_bus import EventsCame, FollowEvents
from actors.store.image_writer import ReadEvents
from actors.store.replica import Nudge, SubmitTxn, Subscribe
from tests.unit.pipelines.world import World as RunWorld
from tests.unit.pipelines.world import messages

ME, OTHER = "n1", "n2"


class World:
    """A node with triggers, a store that commits at once, and a bus that has dropped events."""

    def __init__(self) -> None:
        self.state = State()
        self.host = SimHost(1)
        self.events: list[Event] = []
        self.floor = (0, 0)  # of this node's event log
        self.others_floor = (0, 0)
        self.others_head: int | None = None  # the revision that the other has got to
        self.others_there = True
        self.unpublished = 0  # of the newest events: the view has them, the bus not yet
        self.peers = Peers(ME)
        self.hear(ME, OTHER)
        spec = JobSpec(name="t", type="command", argv=("true",))
        trigger = TriggerRecord(
            principal="p", created_ms=1, updated_ms=1,
            target=Target("job", "t"), events=EventSource(("x",)),
        )  # fmt: skip
        self.commit(
            Txn((), (
                (keys.session(ME), encode(Session("up", 1, 1, ME))),
                (keys.session(OTHER), encode(Session("up", 1, 1, OTHER))),
                (keys.template("t"), encode(spec)),
                (keys.trigger("t"), encode(trigger)),
            ))
        )  # fmt: skip

    def hear(self, *nodes: str) -> None:
        """Have this node hear these."""
        self.peers.update(
            voters=(ME,), alive=frozenset(nodes), leader=ME,
            isolated_since_ms=None, conditions=(), keeps_time=True,
        )  # fmt: skip

    def commit(self, txn: Txn) -> object:
        result = self.state.apply(txn)
        self.events += self.state.take_events()
        return result

    def emit(self, type_: str = "x", times: int = 1) -> None:
        for _ in range(times):
            self.commit(Txn((), (), (EventDraft(type_, "s"),), now_ms=1))

    def page(self, asked: ReadEvents | ReadPeerEvents, floor: tuple[int, int]) -> EventPage:
        """Return what a node has dropped everything of up to a floor."""
        behind = max(asked.after, floor)
        kept = [e for e in self.events if e.place > behind and matches(e, asked.types, None)]
        kept = kept[: len(kept) - self.unpublished]
        there = self.events[: len(self.events) - self.unpublished]
        upto = there[-1].place if there else (0, 0)
        if len(kept) >= asked.limit:
            kept = kept[: asked.limit]
            upto = kept[-1].place
        return EventPage(tuple(kept), asked.after < floor, upto, floor)

    def start(self) -> None:
        world = self

        class Replica(LoopActor):
            @handles(Subscribe)
            def subscribe(self, message: Subscribe, context: Context) -> Effects:
                return None

            @handles(SubmitTxn)
            def submit(self, message: SubmitTxn, context: Context) -> Iterator[object]:
                assert context.reply is not None
                yield Reply(context.reply, world.commit(message.txn))
                yield Tell(addresses.TRIGGERS, Nudge())

        class Bus(LoopActor):
            @handles(FollowEvents)
            def follow(self, message: FollowEvents, context: Context) -> Effects:
                return None

            @handles(ReadEvents)
            def read(self, message: ReadEvents, context: Context) -> Effects:
                assert context.reply is not None
                page = world.page(message, world.floor)
                return [Reply(context.reply, page)]

        class Door(LoopActor):
            @handles(ReadPeerEvents)
            def read(self, message: ReadPeerEvents, context: Context) -> Effects:
                assert context.reply is not None
                if not world.others_there:
                    return [Fail(context.reply, ActorUnavailable("no link", maybe_executed=False))]
                page = world.page(message, world.others_floor)
                head = (world.others_head, 1 << 30) if world.others_head else page.upto
                if page.upto > head:
                    kept = tuple(event for event in page.events if event.place <= head)
                    page = EventPage(kept, page.gap, head, page.floor)
                return [Reply(context.reply, PeerEvents.of(page))]

        self.host.spawn(Replica, addresses.REPLICA)
        self.host.spawn(Bus, addresses.EVENT_BUS)
        self.host.spawn(Door, f"jobd://{OTHER}{addresses.PEER_DOOR}")
        self.host.spawn(lambda: Triggers(self.state, self.peers), addresses.TRIGGERS)
        self.host.run_for(5.0)

    def started(self) -> list[str]:
        """The events that jobs were started for, in their order; each id is a random one."""
        ids = [entry.record.cause.id for _, entry in self.state.scan("job/")]
        return sorted(ids, key=parse_event_id)

    def told(self, type_: str) -> list[Event]:
        return [event for event in self.events if event.type == type_]


@pytest.fixture
def world() -> World:
    return World()


def wanted(world: World) -> list[str]:
    return [event.id for event in world.told("x")]


def test_more_events_than_a_page_holds_are_all_found(world: World) -> None:
    world.emit(times=2 * _PAGE + 7)
    world.emit("y", times=50)
    world.start()
    assert world.started() == wanted(world)
    world.emit(times=3)
    world.host.tell(addresses.TRIGGERS, EventsCame())
    world.host.run_for(2.0)
    assert world.started() == wanted(world)


def test_an_event_that_the_view_has_before_the_bus_is_found_when_it_is_published(
    world: World,
) -> None:
    world.start()
    world.emit()
    world.unpublished = 1
    world.host.tell(addresses.TRIGGERS, Nudge())
    world.host.run_for(1.0)
    assert world.started() == []
    world.unpublished = 0
    world.host.tell(addresses.TRIGGERS, EventsCame())
    world.host.run_for(1.0)
    assert world.started() == wanted(world)


def test_what_this_node_has_dropped_is_read_from_another(world: World) -> None:
    world.emit(times=_PAGE + 20)
    world.floor = world.events[_PAGE + 5].place
    world.start()
    assert world.started() == wanted(world)
    assert not world.told("jobd:trigger:gap")


def test_what_no_node_has_is_a_gap_that_is_said_and_the_rest_is_found(world: World) -> None:
    world.emit(times=40)
    world.floor = world.others_floor = world.events[9].place
    world.start()
    assert world.started() == wanted(world)[10:]
    (gap,) = world.told("jobd:trigger:gap")
    assert gap.subject == "trigger/t"


def keep(world: World, number: int) -> None:
    """Have this node drop all but the last events."""
    world.floor = world.events[-number - 1].place


def test_a_node_that_can_not_be_asked_now_is_waited_for(world: World) -> None:
    world.emit(times=40)
    keep(world, 10)
    world.others_there = False
    world.start()
    world.hear(ME)
    world.host.run_for(60.0)
    assert world.started() == []
    assert not world.told("jobd:trigger:gap")
    world.hear(ME, OTHER)
    world.others_there = True
    world.host.run_for(5.0)
    assert world.started() == wanted(world)


@pytest.mark.slow
@pytest.mark.limits("EVENT_GAP_WAIT_S")
def test_a_node_that_does_not_come_back_is_waited_for_so_long(world: World) -> None:
    world.emit(times=40)
    keep(world, 10)
    world.others_there = False
    world.start()
    world.host.run_for(limits.EVENT_GAP_WAIT_S - 10.0)
    assert not world.told("jobd:trigger:gap")
    world.host.run_for(20.0)
    assert world.told("jobd:trigger:gap")
    assert world.started() == wanted(world)[-10:]


def test_a_restored_node_does_not_wait_for_its_predecessor(world: World) -> None:
    replaced = Session("lost", 1, 1, OTHER, Former(NodeRecord(OTHER), ()))
    world.commit(Txn((), ((keys.session(OTHER), encode(replaced)),)))
    world.emit(times=40)
    keep(world, 10)
    world.hear(ME)
    world.start()
    world.host.run_for(5.0)
    assert world.started() == wanted(world)[-10:]


def test_a_node_that_is_behind_is_not_taken_for_one_that_has_nothing_more(world: World) -> None:
    world.emit(times=40)
    keep(world, 10)
    world.others_head = world.events[19].revision
    world.start()
    assert world.started() == wanted(world)[:20]
    assert not world.told("jobd:trigger:gap")
    world.others_head = None
    world.host.run_for(5.0)
    assert world.started() == wanted(world)


def test_a_trigger_that_lacks_events_holds_up_no_other(world: World) -> None:
    world.emit(times=40)
    keep(world, 10)
    entry = world.state.get(keys.trigger("t"))
    assert entry is not None
    later = msgspec.structs.replace(entry.record, after=world.events[-1].place)
    world.commit(Txn((), ((keys.trigger("later"), encode(later)),)))
    world.others_there = False
    world.emit()
    world.start()
    assert world.started() == wanted(world)[-1:]


def test_a_trigger_gets_what_there_is_though_another_waits_for_more(world: World) -> None:
    world.emit(times=40)
    keep(world, 5)
    entry = world.state.get(keys.trigger("t"))
    assert entry is not None
    later = msgspec.structs.replace(entry.record, after=world.events[24].place)
    away = encode(Session("lost", 1, 1, "n3"))
    world.commit(Txn((), ((keys.trigger("later"), encode(later)), (keys.session("n3"), away))))
    world.others_floor = world.events[19].place
    world.start()
    assert world.started() == wanted(world)[25:]
    assert not world.told("jobd:trigger:gap")


def test_a_trigger_is_not_decided_by_what_was_found_for_what_it_was(world: World) -> None:
    world.start()
    world.emit("y")
    entry = world.state.get(keys.trigger("t"))
    assert entry is not None
    changed = msgspec.structs.replace(entry.record, events=EventSource(("y",)))
    world.emit("x")
    world.commit(Txn((), ((keys.trigger("t"), encode(changed)),)))
    world.host.tell(addresses.TRIGGERS, EventsCame())  # the feed tells of the change later
    world.host.run_for(1.0)
    world.host.tell(addresses.TRIGGERS, Nudge())
    world.host.run_for(1.0)
    assert world.started() == [event.id for event in world.told("y")]


def test_a_trigger_that_changes_is_looked_at_anew(world: World) -> None:
    world.emit("y", times=2)
    world.start()
    assert world.started() == []
    entry = world.state.get(keys.trigger("t"))
    assert entry is not None
    changed = msgspec.structs.replace(entry.record, events=EventSource(("[xy]",)))
    world.commit(Txn((), ((keys.trigger("t"), encode(changed)),)))
    world.host.tell(addresses.TRIGGERS, Nudge())
    world.host.run_for(2.0)
    assert world.started() == [event.id for event in world.told("y")]


@pytest.mark.slow
def test_a_place_moves_ahead_of_retention_though_nothing_matched(world: World) -> None:
    world.start()
    world.emit("y", times=10_050)
    for _ in range(3):
        world.host.tell(addresses.TRIGGERS, EventsCame())
        world.host.run_for(10.0)
    entry = world.state.get(keys.trigger("t"))
    assert entry is not None
    assert entry.record.after[0] > 10_000


def test_what_can_not_be_done_yet_is_tried_again_each_second(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    entry = world.state.get(keys.trigger("t"))
    assert entry is not None
    for i in range(Triggers.per_turn):
        world.commit(Txn((), ((keys.trigger(f"t{i}"), encode(entry.record)),)))
    tries: Counter[str] = Counter()

    def respond(self: Triggers, key: str, *_: object) -> None:
        tries[key] += 1

    monkeypatch.setattr(Triggers, "respond", respond)
    world.emit()
    world.start()
    assert len(tries) == Triggers.per_turn + 1
    assert set(tries.values()) <= {5, 6}, "in the five seconds since it began"


@pytest.mark.parametrize("comes_again", [False, True])
def test_a_step_says_that_its_event_may_be_gone(world: World, comes_again: bool) -> None:
    jobs = {"b": {"trigger": {"event": "paid"}}}
    run = RunWorld(jobs)
    run.state = world.state
    run.define("p", jobs)
    run.begin()
    run.go_on()
    world.emit("paid")
    world.floor = world.others_floor = world.events[-1].place
    world.emit("paid" if comes_again else "other")
    world.start()
    run.go_on()
    assert run.step("b").state == ("succeeded" if comes_again else "waiting")
    assert "no longer kept" in messages(run.step("b"))[0]
