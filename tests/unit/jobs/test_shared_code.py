"""The calls of a Python function store its module once."""

from __future__ import annotations

import msgspec

from actors import limits
from actors.core import job
from actors.core.history.history import EndedJob
from actors.core.job.caching.cache_key import parts_of
from actors.core.scheduling.waiting import spec_of
from actors.model import keys
from actors.model.cache import Cache
from actors.model.codec import encode
from tests.unit.jobs.given import Given
from tests.unit.jobs.large_inputs import contents, eviction

BACKEND = {"code": "def f(): ...".ljust(20_000), "function": "f"}


def call(given: Given, **more) -> str:
    return given.accept(type="python", backend=BACKEND, **more)


def test_the_code_stays_until_its_last_call_or_retry_has_gone():
    given = Given()
    calls = [call(given), call(given)]
    for each in calls:
        assert len(encode(spec_of(given.state, each))) < 500
        given.finish(given.claim(each))
    again = calls[0][:-2] + "zz"
    given.commit(
        job.retry_job(given.state, calls[0], again, now_ms=given.now, principal="", body_hash="")
    )
    given.finish(given.claim(again))
    for each in (*calls, again):
        assert job.whole(given.state, spec_of(given.state, again)).backend == BACKEND
        given.commit(eviction(given, each))
    assert not contents(given)


def test_an_upgrade_keeps_the_cache_key():
    given = Given()
    new = spec_of(given.state, call(given, cache=Cache(1000)))
    old = msgspec.structs.replace(new, backend=BACKEND, module_digest="")
    assert new.module_digest
    assert parts_of(given.state, old) == new.cache_lookup.parts == parts_of(given.state, new)


def test_the_code_stays_in_the_spec_if_blobs_have_no_space(monkeypatch):
    monkeypatch.setattr(limits, "CONTENTS_BYTES", 0)
    given = Given()
    assert spec_of(given.state, call(given)).backend == BACKEND


def test_a_record_in_the_history_of_an_older_release_opens():
    given = Given()
    job_id = call(given)
    record, spec = given.state.get(keys.job(job_id)).record, spec_of(given.state, job_id)
    spec = msgspec.structs.replace(spec, backend=BACKEND, module_digest="")
    old = msgspec.msgpack.encode(["job", job_id, 1, record, spec, None, None, b""])
    assert msgspec.msgpack.decode(old, type=EndedJob).spec.backend == BACKEND
