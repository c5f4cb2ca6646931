"""How long the store keeps the results of jobs, in which order they go, and what users are told."""

from __future__ import annotations

import random

import msgspec
import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.disk.ports import StoredLog
from actors.core.job.keeping import record_deletion, why_deleted
from actors.core.records.retention_policy import default_policy
from actors.core.retention.kept import Kept
from actors.core.retention.logs import log_result
from actors.core.retention.unit import Unit, has_costly_files, measure_job
from actors.core.retention.uptime import HOUR_MS, add_hours
from actors.core.store.txn import Txn
from actors.core.worth import Result, Worth, in_order, worth_of
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.keeping import FOREVER_MS, Deletion, Keep
from actors.model.leftovers import LeftFiles, Leftovers
from actors.model.spec import Checkpoint
from tests.unit.jobs.file_sets import KEPT, A, evict, leave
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


@pytest.mark.limits("DELETIONS")
def test_the_earliest_deletion_is_forgotten(given, monkeypatch):
    monkeypatch.setattr(limits, "DELETIONS", 2)
    jobs = [given.accept() for _ in range(3)]
    for job_id in reversed(jobs):
        given.now += 1
        given.commit(deletion(given, job_id))
    assert [bool(why_deleted(given.state, each, "folder")) for each in jobs] == [True, True, False]


@pytest.mark.parametrize("stays_longer", [True, False])
def test_a_record_stays_for_a_folder_until_its_node_has_deleted_that(given, stays_longer):
    files = LeftFiles("folder", 1, NODE, ("model",), 1, 1, given.now, stays_longer)
    given.finish(given.claim(job_id := given.accept()), left=Leftovers((files,)))
    assert has_costly_files(given.state, job_id, 0, given.now) == stays_longer
    given.commit(deletion(given, job_id))
    assert not has_costly_files(given.state, job_id, 0, given.now)


def test_the_left_files_of_0_5_0_open():
    assert not msgspec.convert(["folder", 1, NODE, [], 1, 1, 5], LeftFiles).stays_longer


def test_a_holiday_uses_up_neither_the_log_nor_the_record_of_costly_work(given):
    leave(given, job_id := given.accept(artifacts=KEPT, checkpoint=Checkpoint()), A)
    log = StoredLog(keys.attempt(job_id, 0, 1), given.now, 1)

    def worths():
        unit, kept = Unit(keys.job(job_id), "", log.ended_ms, False), Kept(default_policy())
        list(measure_job(given.state, job_id, unit, given.now))
        assert kept.add(unit, given.now) and kept.next_ms() > given.now + HOUR_MS
        return worth_of(log_result(given.state, log, given.now), given.now), unit.tier.worth

    given.now += 21 * 24 * HOUR_MS
    assert worths() == (Worth.PROMISED, Worth.PROMISED)
    for expected in (Worth.PROMISED, Worth.OVERDUE):
        given.now += 8 * 24 * HOUR_MS
        given.commit(add_hours(given.state, NODE, 8 * 24, given.now))
        assert worths() == (Worth.OVERDUE, expected)


@pytest.mark.parametrize("seed", range(5))
def test_records_leave_in_the_order_of_all_other_results(seed):
    rng, policy = random.Random(seed), replace(default_policy(), budget_bytes=1400)
    kept, now_ms, results = Kept(policy), 2 * policy.finished_ms, []
    for n in range(60):
        is_costly, is_failure = rng.random() < 0.4, rng.random() < 0.2
        ended_ms = rng.randrange(0 if is_costly else policy.finished_ms + 1, now_ms)
        facts = {"key": f"job/{n}", "name": rng.choice("abc"), "ended_ms": ended_ms}
        size_bytes = rng.randrange(1, 50 if is_failure else 1000)
        facts |= {"size_bytes": size_bytes, "is_failure": is_failure}
        kept.add(Unit(**facts, has_result=is_costly), now_ms)
        results.append(Result(**facts, until_ms=ended_ms + policy.finished_ms, is_costly=is_costly))
    going = []
    while key := kept.surplus():
        going.append(key)
        kept.discard(key)
    assert len(going) > 50
    assert going == [each.key for each in in_order(results, now_ms, by_size=True)][: len(going)]
