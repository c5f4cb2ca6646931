"""How long the store keeps the results of jobs, in which order they go, and what users are told."""

from __future__ import annotations

import pytest

from actors import limits
from actors.core.job.keeping import record_deletion, why_deleted
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.keeping import FOREVER_MS, Deletion, Keep
from tests.unit.jobs.file_sets import evict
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
