"""Members join, read, commit, hang and die in any order, and decide from views that are old."""

from __future__ import annotations

import math
import random
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule
from msgspec.structs import replace

from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn
from actors.core.topic import cursors, members
from actors.core.topic.assignment import assign
from actors.core.topic.groups import Found, create_group, find_group
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.topic import Member, Topic
from tests.support.properties import given, state_machine

IDS = st.sampled_from("abc")
END = 6  # of each partition


@dataclass
class Place:
    """A consumer in a partition: the grant that it reads under, and its next offset."""

    since: int
    offset: int


@dataclass
class Consumer:
    """What a consumer believes."""

    generation: int
    places: dict[int, Place] = field(default_factory=dict)


class World(RuleBasedStateMachine):
    """One group. A transaction may be held back, and is then judged after later ones."""

    @initialize(partitions=st.integers(1, 7))
    def begin(self, partitions: int) -> None:
        self.state, topic = State(), Topic("t", partitions, 0)
        self.numbers = range(partitions)
        self.state.apply(Txn((), ((keys.topic("t"), encode(topic)),)))
        offsets = dict.fromkeys(self.numbers, 0)
        self.state.apply(create_group(self.state, "t", topic, "g", "clients", offsets, 0))
        self.consumers: dict[str, Consumer] = {}
        self.due = {number: set(range(END)) for number in self.numbers}  # not processed yet
        self.committed = offsets
        self.reset_in: dict[int, int] = {}  # by partition: the generation of its last reset
        self.held: list[Txn] = []
        self.join("a")

    @property
    def found(self) -> Found:
        return find_group(self.state, "t", "g")

    def offset(self, number: int) -> int:
        offset: int = self.found.cursor(self.state, number).record.offset
        return offset

    def rebalance(self, txn: Txn) -> None:
        before = {member.id: member.target for member in self.found.group.members}
        self.state.take_events()
        assert isinstance(self.state.apply(txn), Committed)
        after = {member.id: member.target for member in self.found.group.members}
        moved = sum(len(set(after[id_]) - set(before.get(id_, ()))) for id_ in after)
        assert moved <= math.ceil(len(self.numbers) / max(len(before), len(after))), "too many move"
        (event,) = self.state.take_events()
        assert event.type == "jobd:stream:rebalanced" and event.data["moved"] == moved

    # -- consumers

    @rule(id_=IDS)
    def join(self, id_: str) -> None:
        self.rebalance(members.join(self.found, Member(id_, "n1", 1, 1000), 0))
        self.consumers[id_] = Consumer(0)
        self.learn(id_)

    @rule(id_=IDS)
    def learn(self, id_: str) -> None:
        with suppress(NotFound):
            member = members.find_member(self.found, id_)
            consumer = self.consumers[id_]
            known = consumer.places
            consumer.generation = member.generation
            consumer.places = {
                n: known[n] if n in known and known[n].since == since else self.seek(n, since)
                for n, since in member.reads.items()
            }

    def seek(self, number: int, since: int) -> Place:
        return Place(since, self.offset(number))

    @rule(id_=IDS, node=st.sampled_from(["n1", "n2"]), is_late=st.booleans())
    def beat(self, id_: str, node: str, is_late: bool) -> None:
        if id_ in self.consumers:
            generation = self.consumers[id_].generation
            self.submit(lambda: members.heartbeat(self.found, id_, generation, node, 1, 0), is_late)

    @rule(id_=IDS, is_late=st.booleans())
    def process_and_commit(self, id_: str, is_late: bool) -> None:
        consumer = self.consumers.get(id_, Consumer(0))
        for number, place in consumer.places.items():
            if place.since >= self.reset_in.get(number, 0):  # else it is due again
                self.due[number].discard(place.offset)
            place.offset = min(place.offset + 1, END)
        offsets = {number: place.offset for number, place in consumer.places.items()}
        self.submit(
            lambda: cursors.commit(self.state, self.found, id_, consumer.generation, offsets, 0),
            is_late,
        )

    def submit(self, decide: Callable[[], Txn | None], is_late: bool) -> None:
        with suppress(Conflict, NotFound):
            if (txn := decide()) and is_late:
                self.held.append(txn)
            elif txn:
                self.state.apply(txn)

    @rule()
    def deliver(self) -> None:
        if self.held:
            self.state.apply(self.held.pop(0))

    # -- others

    @rule(id_=IDS)
    def expire(self, id_: str) -> None:
        """The consumer does not know, and reads on."""
        if any(member.id == id_ for member in self.found.group.members):
            self.rebalance(members.remove(self.found, [id_], "expired", 0))

    @rule(number=st.integers(0, 6))
    def reset(self, number: int) -> None:
        number %= len(self.numbers)
        self.state.apply(cursors.move(self.state, self.found, {number: 0}, "reset", 0))
        self.due[number], self.committed[number] = set(range(END)), 0
        self.reset_in[number] = self.found.group.generation

    # -- what holds

    @invariant()
    def one_member_reads_a_partition(self) -> None:
        group = self.found.group
        owned = [number for member in group.members for number, _ in member.owns]
        assert len(owned) == len(set(owned)), "two own a partition"
        read = [
            number
            for member in group.members
            for number, place in self.consumers[member.id].places.items()
            if place.since >= self.reset_in.get(number, 0)
        ]
        assert len(read) == len(set(read)), "two read a partition"

    @invariant()
    def shares_are_even(self) -> None:
        targets = [member.target for member in self.found.group.members]
        if targets:
            assert sorted(number for each in targets for number in each) == list(self.numbers)
            assert max(map(len, targets)) - min(map(len, targets)) <= 1

    @invariant()
    def only_what_was_processed_is_committed(self) -> None:
        for number in self.numbers:
            offset = self.offset(number)
            assert self.committed[number] <= offset <= END, "a cursor went back"
            assert offset <= min(self.due[number], default=END), "a record was passed over"
            self.committed[number] = offset

    def teardown(self) -> None:
        """All die, two return, and everything is processed."""
        if sys.exception() is not None:
            return
        for id_ in "abc":
            self.expire(id_)
        self.join("a")
        self.join("b")
        for _ in range(END + 1):
            for id_ in "ab":
                self.learn(id_)
                self.process_and_commit(id_, is_late=False)
                self.beat(id_, "n1", is_late=False)
        assert all(self.offset(n) == END and not self.due[n] for n in self.numbers), "it is stuck"


@pytest.mark.slow
@state_machine(runs=50, steps=50)
def test_a_group_keeps_its_invariants():
    return World


def wander(seeds: int) -> None:
    """Take the same steps evenly at random, which comes to the rare orders much sooner."""
    for seed in range(seeds):
        rng, world = random.Random(seed), World()
        world.begin(rng.randint(1, 7))
        for _ in range(100):
            id_, is_late = rng.choice("abc"), rng.random() < 0.3
            rng.choice(
                [
                    partial(world.join, id_),
                    partial(world.learn, id_),
                    partial(world.beat, id_, rng.choice(["n1", "n2"]), is_late),
                    partial(world.process_and_commit, id_, is_late),
                    partial(world.deliver),
                    partial(world.expire, id_),
                    partial(world.reset, rng.randrange(7)),
                ]
            )()
            world.one_member_reads_a_partition()
            world.shares_are_even()
            world.only_what_was_processed_is_committed()
        world.teardown()


@pytest.mark.slow
def test_it_keeps_them_on_the_walks_that_catch_planted_bugs() -> None:
    wander(seeds=100)


def ignores_the_generation(real: Any) -> Any:
    return lambda view, found, id_, _, *rest: real(view, found, id_, found.group.generation, *rest)


def gives_up_untold(real: Any) -> Any:
    return lambda found, id_, _, *rest: real(found, id_, found.group.generation, *rest)


def checks_nothing(real: Any) -> Any:
    return lambda *args: (txn := real(*args)) and replace(txn, checks=())


def forgets_who_had_what(real: Any) -> Any:
    return lambda partitions, had, loads: real(partitions, dict.fromkeys(had, ()), loads)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "name", "bug", "says"),
    [
        (cursors, "commit", ignores_the_generation, "passed over"),
        (cursors, "commit", checks_nothing, "passed over|went back"),
        (members, "heartbeat", gives_up_untold, "two read"),
        (members, "assign", forgets_who_had_what, "too many move"),
    ],
)
def test_a_planted_bug_is_caught(
    monkeypatch: pytest.MonkeyPatch, module: Any, name: str, bug: Any, says: str
) -> None:
    monkeypatch.setattr(module, name, bug(getattr(module, name)))
    with pytest.raises(AssertionError, match=says):
        wander(seeds=100)


@pytest.mark.slow
@given(st.integers(1, 256), st.integers(1, 40), st.integers(1, 40))
def test_few_partitions_move_when_several_members_come_or_go(
    partitions: int, before: int, after: int
) -> None:
    had = assign(partitions, {str(i): () for i in range(before)}, {})
    has = assign(partitions, {str(i): had.get(str(i), ()) for i in range(after)}, {})
    lost = {id_: set(had[id_]) - set(has[id_]) for id_ in had if id_ in has}
    gained = {id_: set(has[id_]) - set(had[id_]) for id_ in had if id_ in has}
    assert not any((gained if after > before else lost).values()), "none moves among who stays"
