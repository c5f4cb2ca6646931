"""A durable function's cached result depends on its children's inputs."""

from __future__ import annotations

import pytest

from actors import limits
from actors.core import job
from actors.core.job.children.calls import record_call
from actors.core.job.children.inheritance import as_child
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.cache import Cache
from actors.model.call import CallRecord
from actors.model.codec import encode
from actors.model.dataset import Dataset
from actors.model.ids import make_id
from actors.model.job_files import FileSource
from actors.model.secret import Secret
from actors.model.spec import JobSpec
from tests.unit.jobs.file_sets import A, B, evict, store
from tests.unit.jobs.given import Given

HOUR = Cache(3_600_000)
READS = {"files": (FileSource(dataset="d"),)}
SECRET = {"secrets": {"KEY": "key"}}
FLOW = {"durable": True, "cache": HOUR}


class Flows(Given):
    def __init__(self):
        super().__init__()
        self.change(A)

    def put(self, key, record):
        self.commit(Txn((), ((key, encode(record)),)))

    def change(self, digest):
        store(self, digest)
        self.put(keys.dataset("d"), Dataset(digest, 1, 1, "", 0))
        self.put(keys.secret("key"), Secret(1, b"", b"", self.now))

    def spec(self, job_id):
        return self.state.get(keys.spec(job_id)).record

    def run(self, *steps, parent="", **spec):
        """Run a job unless it is cached. Each of its steps gets the job's id."""
        job_id = self._call(parent, spec) if parent else self.accept(**spec)
        if self.job(job_id).reason != "cached":
            attempt = self.claim(job_id)
            for step in steps:
                step(job_id)
            self.finish(attempt)
        return job_id

    def child(self, *steps, **spec):
        return lambda parent: self.run(*steps, parent=parent, **spec)

    def miss(self, **spec):
        return self.spec(self.accept(**FLOW | spec)).cache_lookup.miss

    def _call(self, parent, spec):
        self.minted += 1
        call = CallRecord("child", "", make_id(self.now, self.minted))
        rest = {"now_ms": self.now, "principal": "t1", "body_hash": ""}
        rest["cause"] = job.within(self.state, parent)
        child = JobSpec(name="child", type="command", **spec)
        if not self.spec(parent).durable:
            self.commit(job.accept(self.state, child, call.job, **rest))
            return call.job
        child = as_child(self.state, child, parent)
        txn = job.accept(self.state, child, call.job, parent=parent, **rest)
        number = self.state.count(keys.calls_of(parent)) + 1
        self.commit(record_call(self.state, keys.attempt(parent, 0, 1), number, call, txn))
        return call.job


@pytest.mark.parametrize(("reads", "name"), [(READS, "dataset d"), (SECRET, "secret key")])
@pytest.mark.parametrize("way", ["child", "evicted grandchild", "cached child"])
def test_a_result_is_reused_until_an_input_of_a_descendant_changes(reads, name, way):
    flows, made = Flows(), []
    steps = [read := flows.child(**reads)]
    if way == "evicted grandchild":
        middle = flows.child(lambda parent: made.append(read(parent)), durable=True)
        steps = [middle, lambda _: evict(flows, *made)]
    elif way == "cached child":
        flows.run(*(steps := [flows.child(read, **FLOW)]), durable=True)
    flows.run(*steps, **FLOW)
    assert not flows.miss()
    from_an_old_view = flows.try_accept(**FLOW)
    flows.change(B)
    assert name in flows.miss()
    assert flows.conflicts(from_an_old_view)


@pytest.mark.parametrize(("reads", "name"), [(READS, "dataset d"), (SECRET, "secret key")])
@pytest.mark.parametrize("durable", [True, False])
@pytest.mark.parametrize("middle", [{}, {"cache": HOUR}, FLOW])
def test_the_submissions_of_ordinary_jobs_count_too(reads, name, durable, middle):
    flows = Flows()
    flows.run(step := flows.child(flows.child(**reads), **middle))  # it may fill the cache
    flows.run(step, cache=HOUR, durable=durable)
    assert not flows.miss(durable=durable)
    flows.change(B)
    assert name in flows.miss(durable=durable)


@pytest.mark.parametrize("reads", [READS, SECRET])
def test_a_change_after_the_read_is_noticed(reads):
    flows = Flows()
    flows.run(flows.child(**reads), lambda _: flows.change(B), **FLOW)
    assert flows.miss()


@pytest.mark.parametrize(("listed", "wanted"), [(READS, [A, A]), ({}, [A, B])])
def test_descendants_get_the_contents_that_the_function_lists_or_it_gets_a_warning(listed, wanted):
    flows, seen = Flows(), []
    read = flows.child(lambda own: seen.append(flows.spec(own).files[0].set), **READS)
    steps = (read, lambda _: flows.change(B), flows.child(read, durable=True))
    notices = flows.job(flows.run(*steps, **FLOW, **listed)).last[-1].notices
    said = " ".join(notice.message for notice in notices)
    assert seen == wanted
    assert ("different contents of the dataset d" in said) == (not listed)
    assert ("list the dataset in the function's own `files`" in said) == (not listed)
    assert flows.miss(**listed)


def test_a_refresh_reaches_descendants_but_a_retry_does_not():
    flows, runs = Flows(), []
    step = flows.child(flows.child(runs.append, cache=HOUR), durable=True)
    first = flows.run(step, **FLOW)
    flows.run(step, durable=True, cache=Cache(1, refresh=True))
    assert len(runs) == 2
    again, rest = make_id(flows.now, 999), {"principal": "t1", "body_hash": ""}
    flows.commit(job.retry_job(flows.state, first, again, now_ms=flows.now, **rest))
    flows.claim(again)
    step(again)
    assert len(runs) == 2


def test_an_input_that_jobd_cannot_see_needs_a_version():
    flows, versioned = Flows(), Cache(HOUR.ttl_ms, "1")
    assert "cache.version" in flows.job(flows.run(flows.child(cwd="/srv"), **FLOW)).detail
    flows.run(flows.child(cwd="/srv"), durable=True, cache=versioned)
    assert flows.miss() and not flows.miss(cache=versioned)


def test_a_result_with_too_many_inputs_is_not_cached(monkeypatch):
    monkeypatch.setattr(limits, "CHILD_INPUTS", 1)
    flows = Flows()
    assert "CHILD_INPUTS" in flows.job(flows.run(flows.child(**READS, **SECRET), **FLOW)).detail
    assert flows.miss()
