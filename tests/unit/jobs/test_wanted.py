"""Which waiting work wants an absent node, and how often that is announced."""

import msgspec
import pytest
from msgspec.structs import replace

from actors.core import job
from actors.core.cluster import node_state
from actors.core.job.work import put
from actors.core.scheduling.waiting import WaitingWork
from actors.core.scheduling.wanted import awaited, want
from actors.core.store.txn import Txn, holds
from actors.model import keys
from actors.model.codec import decode
from actors.model.gpu import GpuRequest
from actors.model.job_files import FileSource
from actors.model.node import NodeRecord
from actors.model.spec import Placement
from tests.unit.jobs.file_sets import PC, A, store, with_an_absent_holder
from tests.unit.jobs.given import NODE
from tests.unit.jobs.home import DAY_MS, TRAINING, Home, profile


def wanted(home):
    waiting = WaitingWork(home.state, lambda: home.now, claiming=(), lending=())
    for key, _ in home.state.scan(keys.JOBS):
        waiting.update(key)
    return awaited(home.state, waiting.samples(), home.now)


@pytest.mark.parametrize(
    ("spec", "is_wanted"),
    [
        (TRAINING, True),
        ({"placement": Placement(node="first")}, True),
        ({}, False),
        ({"gpu": GpuRequest(count=2)}, False),
        ({"placement": Placement(pool="unknown")}, False),
    ],
)
def test_a_node_is_wanted_for_jobs_that_only_it_can_run(spec, is_wanted):
    home = Home()
    job_id = home.accept(**spec)
    assert not wanted(home)
    home.lose_node()
    assert wanted(home) == ({NODE: job_id} if is_wanted else {})


def test_the_only_holder_of_the_files_of_a_job_is_wanted():
    node, job_id = with_an_absent_holder()
    given, record = node.given, NodeRecord("first", profile=profile())
    given.commit(node_state.describe(given.state, NODE, record, now_ms=given.now))
    assert awaited(given.state, node.scheduler.samples, given.now) == {PC: job_id}


def test_the_only_node_of_a_pool_is_wanted():
    home, with_pool = Home(), replace(profile(), pools={"ray": "here"})
    record = NodeRecord("first", profile=with_pool)
    home.commit(node_state.describe(home.state, NODE, record, now_ms=home.now))
    job_id = home.accept(placement=Placement(pool="ray"))
    home.lose_node()
    assert wanted(home) == {NODE: job_id}
    home.join("other", with_pool)
    assert not wanted(home)


@pytest.mark.parametrize("change", [{"cordoned": True}, {"gpus_paused_until_ms": 2**50}])
def test_a_node_that_would_not_start_the_job_may_sleep(change):
    home = Home()
    home.accept(**TRAINING)
    home.lose_node()
    key = keys.node(NODE)
    home.commit(Txn((), (put(key, replace(home.state.get(key).record, **change)),)))
    assert not wanted(home)


def test_an_attempt_wants_its_node_until_it_is_cancelled():
    home = Home()
    home.away_with(**TRAINING)
    assert wanted(home) == {NODE: home.job_id}
    home.commit(job.cancel(home.state, home.job_id, "enough", home.now))
    assert not wanted(home)


def test_the_event_comes_once_in_five_minutes():
    home = Home()
    assert want(home.state, NODE, "j", home.now + DAY_MS) is None
    home.lose_node()
    assert want(home.state, NODE, "j", home.now + 29_999) is None
    first, rival = (want(home.state, NODE, "j", home.now + ms) for ms in (30_000, 30_001))
    assert [event.data for event in first.events] == [{"node": NODE, "name": "first", "job": "j"}]
    home.commit(first)
    assert not all(holds(revision, home.state.get(key).revision) for key, revision in rival.checks)
    home.commit(node_state.describe(home.state, NODE, NodeRecord("renamed"), now_ms=home.now))
    assert want(home.state, NODE, "j", first.now_ms + 299_999) is None
    assert want(home.state, NODE, "j", first.now_ms + 300_000)


def test_the_node_of_an_earlier_release_has_never_been_wanted():
    assert decode("node", b"\x01" + msgspec.msgpack.encode(["pc", "", ""])).wanted_ms == 0


def test_the_node_with_a_dataset_is_wanted():
    home = Home()
    store(home, A, copies="one")
    job_id = home.accept(files=(FileSource(dataset="photos", set=A),))
    home.lose_node()
    assert wanted(home) == {NODE: job_id}
