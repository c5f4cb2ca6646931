"""Commits and joins that are slow, on a node in memory."""

from __future__ import annotations

import asyncio
from itertools import pairwise

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.topic.groups import find_group
from jobd.api.gateway.groups import Groups
from jobd.node.kafka.wire import groups
from jobd.node.kafka.wire.codes import Code
from tests.integration.kafka.member import Member
from tests.integration.node_process import until


class Calls:
    """Records the calls of a method of `Groups`. It can hold the first one until `release`."""

    def __init__(self, node, monkeypatch, name, *, holds=False):
        real, self._node, self._free, self.made = getattr(Groups, name), node, asyncio.Event(), []

        async def call(*arguments, **options):
            self.made.append(arguments)
            if holds and len(self.made) == 1:
                await self._free.wait()
            return await real(*arguments, **options)

        monkeypatch.setattr(Groups, name, call)

    def release(self):
        self._node.do(self._free.set)


def commit(who, partition, offset, metadata=None):
    offsets = [groups.CommitPartition(partition=partition, offset=offset, metadata=metadata)]
    topics = [groups.CommitTopic(name="t", partitions=offsets)]
    return groups.OffsetCommitRequest(**who, topics=topics)


def outcome(wire):
    (result,) = wire.receive(groups.OffsetCommitRequest).topics[0].partitions
    return result.partition, result.error


def test_a_heartbeat_passes_a_row_of_commits_which_keep_their_order(node, connect, monkeypatch):
    member = Member(wire := connect(), "g", ["t"])
    member.join()
    who, outdated = member.who, member.who | {"generation": 7}
    writes = Calls(node, monkeypatch, "commit_positions", holds=True)
    wire.send(commit(who, 0, 1))
    until(lambda: writes.made)
    heartbeats = Calls(node, monkeypatch, "heartbeat")
    too_long = "x" * (limits.KAFKA_OFFSET_METADATA_BYTES + 1)
    for request in (commit(who, 0, 9), commit(who, 1, 4), groups.HeartbeatRequest(**who)):
        wire.send(request)
    for request in (commit(who, 0, 3), commit(who, 0, 8, too_long), commit(outdated, 1, 6)):
        wire.send(request)
    wire.send(groups.HeartbeatRequest(**who))
    wire.send(groups.OffsetFetchRequest(group="g", topics=None))
    until(lambda: len(heartbeats.made) == 2, 20)
    writes.release()
    assert [outcome(wire) for _ in range(3)] == [(0, Code.NONE), (0, Code.NONE), (1, Code.NONE)]
    assert wire.receive(groups.HeartbeatRequest).error == Code.NONE
    assert [outcome(wire) for _ in range(3)] == [
        (0, Code.NONE),
        (0, Code.OFFSET_METADATA_TOO_LARGE),
        (1, Code.ILLEGAL_GENERATION),
    ]
    assert wire.receive(groups.HeartbeatRequest).error == Code.NONE
    (topic,) = wire.receive(groups.OffsetFetchRequest).topics
    assert [each.offset for each in topic.partitions] == [3, 4]
    assert len(writes.made) == 2


@pytest.mark.slow
def test_a_connection_holds_only_so_many_commits(node, connect, monkeypatch):
    wire, who = connect(), {"group": "g", "member": "", "generation": -1}
    writes, count = Calls(node, monkeypatch, "commit_positions", holds=True), 200
    for offset in range(count):
        wire.send(commit(who, 0, offset))
    until(lambda: writes.made)
    for _ in range(count):
        node.do(int)  # a turn of the loop, in which the node could read a request
    writes.release()
    assert {outcome(wire) for _ in range(count)} == {(0, Code.NONE)}
    written = [positions[0].offset for *_, positions in writes.made]
    assert written[-1] == count - 1
    assert all(0 < after - before <= limits.KAFKA_PIPELINE for before, after in pairwise(written))


@pytest.mark.slow
def test_a_commit_waits_for_no_owner_but_expired_records_are_reported(node, connect, monkeypatch):
    def group():
        return node.call("GET", "/streams/t/groups/g")

    async def after_retention(*arguments, bounds=Groups._ask):
        return {n: replace(each, start=3) for n, each in (await bounds(*arguments)).items()}

    member = Member(connect(), "g", ["t"])
    member.join()
    monkeypatch.setattr(Groups, "_ask", after_retention)
    owners = Calls(node, monkeypatch, "_ask", holds=True)
    assert [member.commit("t", 0, offset) for offset in (4, 5)] == [Code.NONE] * 2
    assert group()["expired_at"] is None
    owners.release()
    until(lambda: group()["expired_at"])
    assert node.do(find_group, node.node.state, "t", "g").group.behind == ((0, 0),)


def test_an_abandoned_join_does_not_hide_a_partition_from_its_client(node, connect, monkeypatch):
    member, other = Member(connect(), "g", ["t"]), Member(connect(), "g", ["t"])
    member.join()
    abandoned, seats = connect(), Calls(node, monkeypatch, "take_seat", holds=True)
    abandoned.send(member.join_request())
    until(lambda: seats.made)
    other.join()
    assert member.join() == {"t": [0]}
    other.leave()
    seats.release()
    abandoned.receive(groups.JoinGroupRequest)
    assert member.heartbeat() == Code.REBALANCE_IN_PROGRESS
    assert member.join() == {"t": [0, 1]}
