"""The leases of members and the home of groups, on three nodes."""

from __future__ import annotations

from typing import Any

import pytest

from actors import addresses, limits
from actors.controllers.groups import GroupHome
from actors.controllers.leases import Heard, Leases
from actors.core.store.txn import Txn
from actors.core.topic import members
from actors.core.topic.groups import Found, create_group, find_group
from actors.model import keys
from actors.model.codec import encode
from actors.model.topic import Member, Topic
from actors.store.replica import SubmitTxn
from tests.sim.cluster import host
from tests.sim.cluster.nodes import Cluster

LEASE_S = 4
IDLE_S = 20


class World(Cluster):
    """A topic `t` with a group `g` of clients. Node a never fails."""

    def __init__(self) -> None:
        super().__init__(1)
        self.boot()
        assert self.settle()
        self.state = self.nodes["a"].state
        self.homes = [self._start(name) for name in self.nodes]
        self.run(3)
        self.make("one")

    def _start(self, name: str) -> GroupHome:
        node = self.nodes[name]
        home = GroupHome(node.state, node.peers)
        self.host.spawn(lambda: home, host.at(name, addresses.GROUPS))
        self.host.spawn(lambda: Leases(node.state, node.peers), host.at(name, addresses.LEASES))
        return home

    def submit(self, txn: Txn | None) -> None:
        assert txn is not None
        self.host.ask(host.at("a", addresses.REPLICA), SubmitTxn(txn))
        self.run(0.3)

    def make(self, topic_id: str, kind: Any = "clients") -> None:
        topic = Topic(topic_id, 3, 0)
        self.submit(Txn((), ((keys.topic("t"), encode(topic)),)))
        offsets = dict.fromkeys(range(3), 0)
        self.submit(create_group(self.state, "t", topic, "g", kind, offsets, self.host.true_ms))

    @property
    def found(self) -> Found:
        return find_group(self.state, "t", "g")

    def session(self, node: str) -> int:
        entry = self.state.get(keys.session(node))
        assert entry is not None
        return entry.revision

    def join(self, id_: str, node: str) -> None:
        member = Member(id_, node, self.session(node), LEASE_S * 1000)
        self.submit(members.join(self.found, member, self.host.true_ms))

    def beat(self, id_: str, node: str, seconds: int) -> None:
        for _ in range(seconds):
            self.host.tell(host.at(node, addresses.LEASES), Heard(self.found.key, id_, 0))
            self.run(1)

    def data(self, what: str) -> list[dict[str, Any]]:
        return [event.data for event in self.events if event.type == f"jobd:stream:{what}"]

    @property
    def removed(self) -> list[tuple[str, list[str]]]:
        told = [(data["reason"], data["members"]) for data in self.data("rebalanced")]
        return [each for each in told if each[0] != "joined"]


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    monkeypatch.setattr(limits, "GROUP_IDLE_S", IDLE_S)
    return World()


def test_heartbeats_keep_a_member_and_write_nothing(world: World) -> None:
    world.join("m", "b")
    revision = world.state.revision
    world.beat("m", "b", 2 * IDLE_S)
    assert world.state.revision == revision
    world.run(LEASE_S - 1.5)
    assert not world.removed
    world.run(1)
    assert world.removed == [("expired", ["m"])]


def test_a_member_has_one_lease_to_leave_a_node_that_is_lost(world: World) -> None:
    world.join("moves", "b")
    world.join("dies", "b")
    world.crash("b")
    assert world.host.run_until(lambda: bool(world.told("jobd:node:lost")), limit_s=30)
    world.run(LEASE_S - 1)
    generation = world.found.group.generation
    world.submit(members.heartbeat(world.found, "moves", generation, "c", world.session("c"), 0))
    world.beat("moves", "c", 2 * LEASE_S)
    assert world.removed == [("node_lost", ["dies"])]
    assert list(world.found.group.members[0].reads) == [0, 1, 2]


def test_a_group_goes_when_it_has_had_no_member_for_long(world: World) -> None:
    world.join("m", "a")
    world.run(LEASE_S + IDLE_S - 2)
    assert not world.data("group_deleted")
    world.run(4)
    assert [data["reason"] for data in world.data("group_deleted")] == ["unused"]
    assert world.state.count("group") == world.state.count("cursor") == 0


def test_the_groups_of_a_deleted_topic_go_and_those_of_its_successor_stay(world: World) -> None:
    world.join("m", "a")
    world.submit(Txn((), ((keys.topic("t"), None),)))
    world.make("two", "jobs")
    world.run(2 * IDLE_S)
    assert [data["reason"] for data in world.data("group_deleted")] == ["topic_deleted"]
    assert [key for key, _ in world.state.scan("cursor/")] == [
        world.found.cursor_key(number) for number in range(3)
    ]
    assert {home.repairs for home in world.homes} == {0}
