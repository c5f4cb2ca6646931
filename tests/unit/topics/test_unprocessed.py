"""The limits and the stored form of a group's unprocessed records."""

from __future__ import annotations

import pytest
from msgspec.structs import astuple

from actors import limits
from actors.core.health.unprocessed import record_problems
from actors.core.store.txn import Txn
from actors.core.topic.cursors import move
from actors.core.topic.groups import find_group
from actors.core.topic.unprocessed import (
    Passed,
    note_passed,
    record_measured,
    survey,
    unprocessed_of,
)
from actors.model.codec import decode, encode
from actors.model.health import HealthRecord
from actors.model.topic import Cursor, Group
from tests.sim.consumers.world import KEY, TOPIC, World


def having_skipped(offsets, cursor=10_000):
    world = World(0)
    world.end = 10_000
    world.apply(Txn((), ((KEY, encode(Cursor(cursor))),)))
    passed = [Passed("skipped", offset, offset + 1, "exit code 1", "j") for offset in offsets]
    world.apply(note_passed(world.state, world.source, TOPIC.partition_id(0), passed, world.now_ms))
    return world


def listed(world):
    asked = survey(world.state, world.source)
    world.apply(record_measured(world.state, asked, world.describe(asked), world.now_ms))
    known = unprocessed_of(world.state, world.source)
    return {each.problem: each.detail for each in record_problems(world.state, "trigger/c", known)}


@pytest.mark.limits("SKIPPED_RANGES")
def test_joined_ranges_keep_their_number_and_their_first_offset():
    world = having_skipped(range(10, 810, 2))
    assert len(unprocessed_of(world.state, world.source).skipped) == limits.SKIPPED_RANGES
    assert "--to 0=10`" in listed(world)["400 skipped records"]
    world.start = 110
    assert list(listed(world)) == ["350 skipped records", "50 skipped records expired"]


@pytest.mark.limits("SKIPPED_RECORDS_S")
def test_skipped_records_that_never_expire_leave_the_list():
    world = having_skipped([3])
    world.now_ms += limits.SKIPPED_RECORDS_S * 1000 - 1
    assert listed(world)
    world.now_ms += 1
    assert not listed(world)
    assert find_group(world.state, "orders", "g").group.unprocessed is None


def test_the_reset_passes_no_record_that_is_still_open():
    assert "--to 0=2`" in listed(having_skipped([5], cursor=2))["1 skipped record"]


def test_a_reset_leaves_the_skipped_records_before_it():
    world = having_skipped([3, 5, 7])
    world.apply(move(world.state, find_group(world.state, "orders", "g"), {0: 5}, "reset", 1))
    assert "--to 0=3`" in listed(world)["1 skipped record"]


def test_the_records_of_release_0_7_0_are_read():
    group = decode("group", b"\x04\x98\xa4jobs\x01\xa6orders\x00\x01\x90\x90\x00")
    assert group == Group("jobs", 1, "orders", changed_ms=1)

    health = HealthRecord(created_ms=1, failures=2)
    old_fields = astuple(health)[: HealthRecord.__struct_fields__.index("skipped")]
    assert decode("health", b"\x07" + encode(old_fields)[1:]) == health
