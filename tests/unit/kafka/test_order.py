"""A partition's owner rejects a batch that has overtaken its predecessor, and no other."""

from __future__ import annotations

import pytest

from actors.core.topic.batch import Header
from actors.core.topic.recent_ids import RecentIds
from actors.core.topic.requests import Producer
from actors.errors import Conflict, IdempotencyMismatch
from actors.runtime.codec.envelope import decode_error, encode_error

KNOWN, FORGOTTEN = 7, 8  # the fingerprints of two producers
LOG = [(1, KNOWN, 0, 10)]


def of(producer, id_=3):
    return Header(0, 1, 0, 1, 0, 0, id_, producer)


def test_a_known_producer_must_not_leave_a_batch_out():
    ids = RecentIds(4, LOG)
    ids.check_order(of(KNOWN), after=1, is_strict=True)
    with pytest.raises(Conflict):
        ids.check_order(of(KNOWN), after=2, is_strict=False)


def test_a_forgotten_producer_continues_unless_its_predecessor_is_still_in_flight():
    ids = RecentIds(4, LOG)
    ids.check_order(of(FORGOTTEN), after=2, is_strict=False)
    with pytest.raises(Conflict):
        ids.check_order(of(FORGOTTEN), after=2, is_strict=True)


def test_a_predecessor_that_compaction_may_have_removed_is_not_missed():
    ids = RecentIds(4, LOG, is_compacted=True)
    ids.check_order(of(KNOWN), after=2, is_strict=False)
    ids.add(of(KNOWN), 20, 21)
    with pytest.raises(Conflict):
        ids.check_order(of(KNOWN, 5), after=4, is_strict=False)


def test_a_new_owner_knows_the_latest_batch_of_a_producer():
    ids = RecentIds(4, [*LOG, (2, KNOWN, 10, 20)])
    ids.check_order(of(KNOWN), after=2, is_strict=False)
    with pytest.raises(Conflict, match="overlaps"):
        ids.check_order(of(KNOWN), after=1, is_strict=False)


def test_only_the_latest_producers_are_remembered():
    ids = RecentIds(1, [])
    ids.add(of(FORGOTTEN, 1), 0, 1, Producer(FORGOTTEN, 1, 0))
    ids.add(of(KNOWN, 2), 1, 2, Producer(KNOWN, 1, 0))
    ids.check_order(of(FORGOTTEN), after=9, is_strict=False)
    ids.check_epoch(Producer(FORGOTTEN, 0, 5))
    with pytest.raises(IdempotencyMismatch) as raised:
        ids.check_epoch(Producer(KNOWN, 0, 5))
    assert type(decode_error(encode_error(raised.value))) is raised.type  # on another node
