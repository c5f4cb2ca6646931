"""The decisions about cached results: hits, misses, races, references and bounds."""

from __future__ import annotations

import hashlib

import msgspec
import pytest

from actors import limits
from actors.core import job
from actors.core.files.references import is_referenced
from actors.core.job.attempt.late_lookup import look_up_late
from actors.core.job.caching import cache
from actors.core.job.files.artifact_records import delete_artifacts
from actors.core.job.origin.commits import pin_commit
from actors.core.job.output import value_of_output
from actors.core.scheduling.explain import explain
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.cache import Cache
from actors.model.codec import SCHEMA, encode
from actors.model.dataset import Dataset
from actors.model.ids import make_id
from actors.model.job import Output
from actors.model.job_files import FileSource
from actors.model.level import Level
from actors.model.secret import Secret
from actors.model.spec import Trigger
from tests.unit.jobs.file_sets import KEPT, A, B, evict, leave, store
from tests.unit.jobs.given import Given

HOUR = Cache(3_600_000)
REFRESH = Cache(HOUR.ttl_ms, refresh=True)
LARGE = "x" * limits.VALUE_BYTES
SECRET = {"cache": HOUR, "secrets": {"KEY": "key"}}


@pytest.fixture
def given():
    given = Given()
    given.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    return given


def succeed(given, job_id, value):
    text = msgspec.json.encode(value)
    ending = {"output": Output(text, len(text))}
    if len(text) > limits.INLINE_OUTPUT_BYTES:
        ending = {"output": Output(None, len(text), hashlib.sha256(text).hexdigest()), "data": text}
    given.finish(given.claim(job_id), **ending)
    given.now += 1
    return job_id


def run(given, value=1, **spec):
    return succeed(given, given.accept(**{"cache": HOUR} | spec), value)


def why(given, **spec):
    job_id = given.accept(**{"cache": HOUR} | spec)
    return explain(given.state, job_id, (), given.now)["reasons"][-1]["message"]


def cached_output(given, **spec):
    return value_of_output(given.state, given.accept(cache=HOUR, **spec), 0)


def put_secret(given):
    given.commit(Txn((), ((keys.secret("key"), encode(Secret(1, b"", b"", given.now))),)))


def expire_all(given):
    for key, entry in list(given.state.scan(keys.CACHED)):
        assert cache.expire(given.state, key, entry.record.expires_ms - 1) is None
        given.commit(cache.expire(given.state, key, cache.expiry_of(given.state, key)))


def test_a_hit_is_born_succeeded_even_without_an_output(given):
    first = given.accept(cache=HOUR)
    given.finish(given.claim(first))
    txn = given.try_accept(cache=HOUR)
    assert given.commit(txn) == ["jobd:job:submitted", "jobd:job:completed"]
    hit = given.job(job.only_new_job(txn))
    assert (hit.state, hit.reason, hit.n) == ("succeeded", "cached", 0)
    assert f"hit: nothing changed since job {first}" in why(given)
    assert given.job(given.accept()).state == "pending", "a job without `cache` always runs"


def test_a_result_belongs_to_the_commit_that_its_attempt_resolved():
    given, branch = Given(), FileSource(git="https://example.org/app.git", ref="main")

    def reason_at(commit):
        attempt = given.claim(job_id := given.accept(cache=HOUR, files=(branch,)))
        given.commit(pin_commit(given.state, job_id, branch, commit * 40, given.now))
        if txn := look_up_late(given.state, attempt, given.now):
            given.commit(txn)
        assert look_up_late(given.state, attempt, given.now) is None
        if given.job(job_id).state == "running":
            given.finish(attempt)
        assert "was not cached" not in given.job(job_id).detail
        return given.job(job_id).reason

    hits = [reason_at(commit) == "cached" for commit in "aaba"]
    assert hits == [False, True, False, True]


def test_a_failed_or_interrupted_job_is_not_cached(given):
    given.finish(given.claim(given.accept(cache=HOUR)), "failed")
    attempt = given.claim(stopped := given.accept(cache=HOUR))
    given.commit(job.cancel(given.state, stopped, "", given.now))
    given.finish(attempt)
    assert "no result of a job named work" in why(given)


def test_each_miss_is_explained(given):
    run(given, user="earlier")
    last = run(given)
    assert why(given, argv=("a",), umask=0).endswith(f"command and umask changed since job {last}")
    assert "asked to run again" in why(given, cache=REFRESH)
    assert "later start time" in why(given, trigger=Trigger(delay_ms=1))
    assert "too old" in why(given, cache=Cache(1))
    given.now += HOUR.ttl_ms
    assert "too old" in why(given, cache=Cache(2 * HOUR.ttl_ms))


def test_the_first_of_overlapping_jobs_writes_the_record_and_a_refresh_replaces_it(given):
    slow, fast, fresh = (given.accept(cache=each) for each in (HOUR, HOUR, REFRESH))
    succeed(given, fast, "fast")
    succeed(given, slow, "slow")
    assert cached_output(given) == "fast"
    from_an_old_view = given.try_accept(cache=HOUR)
    succeed(given, fresh, "fresh")
    assert given.conflicts(from_an_old_view)
    assert cached_output(given) == "fresh"


@pytest.mark.limits(CACHED_BYTES=50)
@pytest.mark.parametrize("value", [1, LARGE], ids=["small", "large"])
def test_a_refresh_with_the_same_output_replaces_the_record_of_a_full_cache(given, value):
    run(given, value)
    fresh = run(given, value, cache=REFRESH)
    assert f"hit: nothing changed since job {fresh}" in why(given), "its artifacts may differ"


def test_a_retry_runs(given):
    run(given)
    hit, new = given.accept(cache=HOUR), make_id(given.now, 99)
    given.commit(job.retry_job(given.state, hit, new, now_ms=given.now, principal="", body_hash=""))
    assert given.job(new).state == "pending"


def test_no_result_crosses_the_change_of_a_secret(given):
    put_secret(given)
    run(given, **SECRET)
    from_an_old_view = given.try_accept(**SECRET)
    put_secret(given)
    assert given.conflicts(from_an_old_view)
    assert "its secrets changed" in why(given, **SECRET)
    overtaken = given.accept(**SECRET)
    put_secret(given)
    assert "because a secret changed" in given.job(succeed(given, overtaken, 2)).detail
    assert given.state.count("cache/") == 1


def test_the_key_covers_the_contents_of_a_dataset(given):
    def push(digest):
        store(given, digest)
        given.commit(Txn((), ((keys.dataset("photos"), encode(Dataset(digest, 1, 1, "", 0))),)))

    files = (FileSource(dataset="photos"),)
    push(A)
    run(given, files=files)
    push(B)
    assert "its files changed" in why(given, files=files)
    push(A)
    assert "cache hit" in why(given, files=files)


def test_artifacts_outlive_their_job_but_need_a_holder_that_is_up(given):
    leave(given, first := given.accept(cache=HOUR, artifacts=KEPT), A)
    evict(given, first)
    given.commit(delete_artifacts(given.state, [keys.artifacts(first, 0)], given.now))
    assert is_referenced(given.state, A)
    result = keys.artifacts(given.accept(cache=HOUR, artifacts=KEPT), 0)
    assert given.state.get(result).record.set == A
    given.lose_node()
    assert "no node that was up" in why(given, artifacts=KEPT)
    expire_all(given)
    given.commit(delete_artifacts(given.state, [result], given.now))
    assert not is_referenced(given.state, A)


@pytest.mark.parametrize("earlier", [LARGE, LARGE + "y"], ids=["same", "other"])
def test_a_large_output_lives_as_long_as_the_record_or_a_hit(given, earlier):
    evict(given, run(given, earlier))
    evict(given, run(given, LARGE, cache=REFRESH))
    hit = given.accept(cache=HOUR)
    expire_all(given)
    assert job.text_of_output(given.state, hit, 0, job.output_of(given.state, hit, 0))
    assert value_of_output(given.state, hit, 0) == LARGE
    evict(given, hit)
    assert not any(map(given.state.count, ("cache/", "cachename/", "content/", "reference/")))


def test_an_output_that_is_too_large_is_reported_and_outdates_the_record(given):
    run(given)
    huge = run(given, "x" * limits.CONTENT_BYTES, cache=REFRESH)
    assert "not cached, because its output is too large" in given.job(huge).detail
    assert "miss" in why(given)


@pytest.mark.limits(CACHED_RESULTS=2)
def test_a_new_record_displaces_the_oldest(given):
    for name in "abc":
        run(given, LARGE, name=name)
    assert [cached_output(given, name=name) for name in "abc"] == [None, LARGE, LARGE]
    assert given.state.count("cachename/") == 2


@pytest.mark.limits(CACHED_BYTES=50)
@pytest.mark.parametrize("value", [1, LARGE], ids=["small", "large"])
def test_outputs_are_not_cached_until_there_is_room_again(given, value):
    run(given, value, name="filler")
    assert "CACHED_BYTES" in given.job(run(given, value)).detail
    expire_all(given)
    run(given, value)
    assert cached_output(given) == value
