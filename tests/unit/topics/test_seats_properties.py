"""Kafka clients join, leave and are reset in any order, in a group with several topics."""

from __future__ import annotations

import random
from collections import Counter

import msgspec
import pytest

from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn
from actors.core.topic import balance, cursors, members, seats
from actors.core.topic.groups import create_group, groups_named
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import encode
from actors.model.topic import Member, Seat, Topic


class World:
    def __init__(self, sizes, strategy):
        self.state, self.strategy = State(), strategy
        self.reading = {}  # by client: pairs of (topic, partition)
        self.outdated = {}  # by client: those that were reset while it was reading them
        for index, size in enumerate(sizes):
            name, offsets = f"t{index}", dict.fromkeys(range(size), 0)
            topic = Topic(name, size, 0)
            self.apply(Txn((), ((keys.topic(name), encode(topic)),)))
            self.apply(create_group(self.state, name, topic, "g", "clients", offsets, 0))

    @property
    def groups(self):
        return groups_named(self.state, "g")

    def apply(self, txn):
        assert isinstance(self.state.apply(txn), Committed)

    def seats(self, id_):
        return seats.seats_of(self.state, "g", id_)

    def balance(self):
        for found, elsewhere in balance.plan(self.groups):
            if elsewhere is not None:
                self.apply(members.reassign(found, elsewhere, 0))

    def join(self, id_):
        kept = self.reading.get(id_, set()) if "cooperative" in self.strategy else set()
        member = Member(id_, "n1", 1, 1000, seat=Seat(1, 0, protocol=self.strategy))
        self.balance()
        for found in self.groups:
            numbers = {number for topic, number in kept if topic == found.topic.id}
            self.apply(seats.take_seat(found, member, numbers, 0))
        self.balance()
        self.reading[id_] = {(s.found.topic.id, n) for s in self.seats(id_) for n in s.partitions}
        self.outdated[id_] = self.outdated.get(id_, set()) & kept

    def leave(self, id_):
        for seated in self.seats(id_):
            self.apply(members.remove(seated.found, [id_], "left", 0))
        self.reading.pop(id_, None)

    def reset(self, found):
        self.apply(cursors.move(self.state, found, {0: 0}, "reset", 0))
        for id_, places in self.reading.items():
            self.outdated[id_] |= places & {(found.topic.id, 0)}

    def may_commit(self, id_, found):
        try:
            return bool(seats.commit(self.state, found, id_, 1, {0: seats.Position(1)}, 0))
        except Conflict:
            return False

    def unsettled(self):
        return [id_ for id_ in self.reading if not all(s.is_settled for s in self.seats(id_))]

    def check(self):
        read = [place for id_, each in self.reading.items() for place in each - self.outdated[id_]]
        assert len(read) == len(set(read)), "two read a partition"
        unsettled = self.unsettled()
        for id_ in self.reading:
            for found in self.groups:
                if self.may_commit(id_, found):
                    assert (found.topic.id, 0) not in self.outdated[id_], "it undoes a reset"
                else:
                    assert id_ in unsettled, "joining again wouldn't help"


@pytest.mark.slow
@pytest.mark.parametrize("strategy", ["range", "roundrobin", "cooperative-sticky"])
def test_a_group_settles_as_its_strategy_promises(strategy, seeds=30):
    for seed in range(seeds):
        rng = random.Random(seed)
        sizes = rng.choices(range(1, 6), k=rng.randint(1, 6))
        world = World(sizes, strategy)
        for _ in range(15):
            rng.choice([world.join, world.join, world.leave])(rng.choice("abcd"))
            if rng.random() < 0.2:
                world.reset(rng.choice(world.groups))
            world.check()
        for _ in range(4):
            for id_ in world.unsettled():
                world.join(id_)
                world.check()
        assert not world.unsettled()
        shares = [len(places) for places in world.reading.values()] or [sum(sizes)]
        assert sum(shares) == sum(sizes)
        if strategy == "range":
            for places in world.reading.values():
                equal = Counter((sizes[int(topic[1:])], number) for topic, number in places)
                assert all(count == sizes.count(size) for (size, _), count in equal.items())
        else:
            assert max(shares) - min(shares) <= 1


def test_a_seat_of_schema_5_has_no_rebalance_timeout_and_stays_in_its_schema():
    stored = msgspec.msgpack.encode([1, 1, [], "client", "host", "range", 0, []])
    world, seat = World([1], "range"), msgspec.msgpack.decode(stored, type=Seat)
    world.apply(seats.take_seat(world.groups[0], Member("a", "n1", 1, 1000, seat=seat), (), 0))
    assert seats.ask_to_join(world.groups[0], "a", 1, 1) is None
