"""A group whose members leave a partition unread needs attention. A slow or idle group doesn't."""

from __future__ import annotations

import pytest

from actors import limits
from actors.model.codec import SCHEMA
from jobd.node.kafka.wire.codes import Code
from tests.integration.kafka.member import Member
from tests.unit.http.members import set_level

pytestmark = pytest.mark.slow
LEASE_MS = 1_800_000
LONG_S = limits.UNREAD_S + 1


def produce(node, *partitions, topic="t"):
    records = [{"partition": number, "data": 1} for number in partitions]
    node.call("POST", f"/streams/{topic}/records", {"records": records})


def listed(node):
    return [each for each in node.call("GET", "/attention")["items"] if each["kind"] == "topic"]


@pytest.fixture
def join(node, connect):
    def join(*topics, **settings):
        member = Member(connect(), "g", topics or ["t"], lease_ms=LEASE_MS, **settings)
        member.join()
        node.pass_time(1)
        return member

    return join


def commit(member, partition, offset, topic="t"):
    assert member.commit(topic, partition, offset) == Code.NONE


@pytest.mark.limits("UNREAD_S")
def test_a_partition_that_stands_still_is_listed_until_it_moves(node, join):
    member = join()
    produce(node, 0, 1, 1)
    commit(member, 0, 1)
    node.pass_time(limits.UNREAD_S - 1)
    assert not listed(node)
    node.pass_time(2)
    produce(node, 0, 0)
    commit(member, 0, 2)
    (item,) = listed(node)
    assert (item["name"], item["problem"]) == ("t", "group g leaves 1 partition unread")
    assert item["detail"].startswith(
        f"2 records are waiting in partition 1, but the member {member.who['member']} commits none"
    )
    commit(member, 1, 1)
    assert not listed(node)


def test_a_member_of_the_api_that_never_commits_is_listed(node, listener):
    node.call("PUT", "/streams/t/groups/g/members/m", {"timeout_ms": LEASE_MS})
    produce(node, 0, 1)
    node.pass_time(LONG_S)
    assert [each["problem"] for each in listed(node)] == ["group g leaves 2 partitions unread"]


def test_an_idle_member_has_time_for_a_new_record(node, join):
    commit(join(), 0, 0)
    node.pass_time(LONG_S)
    assert not listed(node)
    produce(node, 0)
    assert not listed(node)


def test_a_backlog_is_listed_neither_without_members_nor_when_one_has_just_joined(node, join):
    member = join()
    commit(member, 0, 0)
    member.leave()
    produce(node, 0)
    node.pass_time(LONG_S)
    assert not listed(node)
    join()
    assert not listed(node)


@pytest.mark.parametrize("other", ["t", "u"])
def test_a_member_may_work_through_the_backlog_of_another_partition(node, join, other):
    node.call("PUT", "/streams/u", {"partitions": 1})
    member = join("t", "u")
    commit(member, 1, 0)
    produce(node, 1)
    produce(node, 0, 0, topic=other)
    node.pass_time(LONG_S)
    commit(member, 0, 1, other)
    assert not listed(node)
    node.pass_time(LONG_S)
    assert {each["name"] for each in listed(node)} == {"t", other}


def test_a_member_has_as_long_as_it_allows_for_a_poll(node, join):
    set_level(node, SCHEMA)
    commit(join(rejoin_ms=2_000 * limits.UNREAD_S), 0, 0)
    produce(node, 0)
    node.pass_time(LONG_S)
    assert not listed(node)
    node.pass_time(LONG_S)
    assert listed(node)


def test_a_kafka_group_may_keep_its_offsets_elsewhere(node, join):
    join()
    produce(node, 0)
    node.pass_time(LONG_S)
    assert not listed(node)
