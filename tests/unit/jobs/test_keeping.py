"""How long the store keeps the results of jobs, in which order they go, and what users are told."""

from __future__ import annotations

from functools import partial

import msgspec
import pytest

from actors import limits
from actors.core.files import holders
from actors.core.job.keeping import record_deletion, why_deleted
from actors.core.retention.room import Room
from actors.core.retention.unit import has_costly_files
from actors.core.retention.uptime import HOUR_MS, add_hours
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.keeping import FOREVER_MS, Deletion, Keep
from actors.model.leftovers import LeftFiles, Leftovers
from actors.model.node import NodeRecord
from actors.model.spec import Checkpoint
from tests.unit.jobs.file_sets import KEPT, PC, A, evict, leave, sent, store
from tests.unit.jobs.given import NODE, Given


@pytest.fixture
def given():
    given = Given()
    given.set_level(SCHEMA)
    return given


def deletion(given, job_id):
    gone = Deletion(kind="folder", reason="disk", at_ms=given.now, node=NODE)
    return record_deletion(given.state, job_id, gone)


def test_a_deletion_is_recorded_even_after_the_eviction_of_its_job(given):
    given.finish(given.claim(job_id := given.accept()))
    evict(given, job_id)
    assert given.commit(deletion(given, job_id)) == ["jobd:job:result_deleted"]
    assert why_deleted(given.state, job_id, "folder") == (
        "deleted on 2023-11-14 at 22:14 UTC, because node first was short of disk space"
    )
    assert not why_deleted(given.state, job_id, "artifacts")


def test_a_deletion_loses_against_a_keep(given):
    txn = deletion(given, job_id := given.accept())
    given.commit(Txn((), ((keys.keep(job_id), encode(Keep(FOREVER_MS))),)))
    assert given.conflicts(txn)


def test_a_cluster_with_older_nodes_gets_only_the_event():
    given = Given()
    assert given.commit(deletion(given, given.accept())) == ["jobd:job:result_deleted"]
    assert not given.state.count("deleted")


@pytest.mark.limits("DELETIONS")
def test_the_earliest_deletion_is_forgotten(given, monkeypatch):
    monkeypatch.setattr(limits, "DELETIONS", 2)
    jobs = [given.accept() for _ in range(3)]
    for job_id in reversed(jobs):
        given.now += 1
        given.commit(deletion(given, job_id))
    assert [bool(why_deleted(given.state, each, "folder")) for each in jobs] == [True, True, False]


def test_a_full_voter_gives_up_only_its_own_copy_of_overdue_artifacts(given):
    given.commit(Txn((), ((keys.node(PC), encode(NodeRecord(name="pc"))),)))
    leave(given, job_id := given.accept(artifacts=KEPT, checkpoint=Checkpoint()), A)
    store(given, A, holders=(PC, NODE), copies="one")
    given.now += 8 * 24 * HOUR_MS
    assert not Room(given.state, 0, given.now).can_free(A), "neither node has been up"
    for node, remains in ((NODE, True), (PC, False)):
        given.commit(add_hours(given.state, node, 8 * 24, given.now))
        while txn := Room(given.state, 0, given.now, node).free(A):
            given.commit(txn)
        given.commit(holders.release(given.state, A, node, [NODE], given.now))
        assert (given.state.get(keys.artifacts(job_id, 0)) is not None) == remains


@pytest.mark.parametrize("stays_longer", [True, False])
def test_a_record_stays_for_a_folder_until_its_node_has_deleted_that(given, stays_longer):
    files = LeftFiles("folder", 1, NODE, ("model",), 1, 1, given.now, stays_longer)
    given.finish(given.claim(job_id := given.accept()), left=Leftovers((files,)))
    assert has_costly_files(given.state, job_id, 0, given.now) == stays_longer
    given.commit(deletion(given, job_id))
    assert not has_costly_files(given.state, job_id, 0, given.now)


def test_the_left_files_of_0_5_0_open():
    assert not msgspec.convert(["folder", 1, NODE, [], 1, 1, 5], LeftFiles).stays_longer


def test_a_full_voter_gives_up_only_its_own_copy_of_sent_files(given):
    given.commit(Txn((), ((keys.node(PC), encode(NodeRecord(name="pc"))),)))
    store(given, A, holders=(PC, NODE))
    given.finish(given.claim(job_id := given.accept(files=sent(A), checkpoint=Checkpoint())))
    given.now += 24 * HOUR_MS
    for node, goes in ((NODE, True), (PC, False)):
        room = partial(Room, given.state, given.state.revision + 1, given.now, node)
        assert (room().result(A) is not None) == goes
        while txn := room().free(A):
            given.commit(txn)
        if txn := holders.release(given.state, A, node, [NODE], given.now):
            given.commit(txn)
    assert holders.record_of(given.state, A).holders == (PC,)
    assert given.state.get(keys.job(job_id)) is not None
