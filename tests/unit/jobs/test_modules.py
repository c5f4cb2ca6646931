"""Stored modules: a job runs what there was when it was accepted."""

from __future__ import annotations

import msgspec
import pytest

from actors.core import job
from actors.core.files.references import is_referenced
from actors.core.job.origin.modules import code_of, delete_module, put_module
from actors.core.store.txn import Txn
from actors.errors import NotFound
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from tests.unit.jobs.file_sets import A, B, store
from tests.unit.jobs.given import Given
from tests.unit.jobs.large_inputs import contents, eviction


@pytest.fixture
def given() -> Given:
    """A cluster whose nodes are all of this version."""
    given = Given()
    given.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    return given


def put(given: Given, code: str) -> None:
    given.commit(put_module(given.state, "a.js", {"code": code, "modules": {}}, given.now))


def code(given: Given, job_id: str) -> object:
    spec = given.state.get(keys.spec(job_id))
    assert spec is not None
    return job.whole(given.state, spec.record).backend.get("code")


def accepted(given: Given) -> str:
    return given.accept(type="js", backend={"module": "a.js"})


def test_a_job_keeps_the_module_that_it_was_accepted_with(given: Given) -> None:
    put(given, "1")
    first = accepted(given)
    put(given, "2")
    second = accepted(given)
    put(given, "2")
    given.commit(delete_module(given.state, "a.js", given.now))
    assert (code(given, first), code(given, second)) == ("1", "2")
    with pytest.raises(NotFound):
        code_of(given.state, "a.js")
    assert code(given, accepted(given)) is None


def test_a_retry_runs_the_same(given: Given) -> None:
    put(given, "1")
    first = accepted(given)
    given.finish(given.claim(first))
    put(given, "2")
    given.minted += 1
    again = first[:-1] + ("0" if first[-1] != "0" else "1")
    txn = job.retry_job(given.state, first, again, now_ms=given.now, principal="t", body_hash="b")
    assert txn is not None
    given.commit(txn)
    assert code(given, again) == "1"


def test_nothing_is_left_once_nobody_needs_it(given: Given) -> None:
    put(given, "1")
    job_id = accepted(given)
    given.finish(given.claim(job_id))
    given.commit(delete_module(given.state, "a.js", given.now))
    assert contents(given) > 0
    given.commit(eviction(given, job_id))
    assert contents(given) == 0


def test_the_files_of_a_large_module_are_kept_while_it_or_a_job_needs_them(given):
    def put_set(digest):
        given.commit(put_module(given.state, "a.js", {"code": "", "set": digest}, given.now))

    def referenced():
        return [digest for digest in (A, B) if is_referenced(given.state, digest)]

    with pytest.raises(NotFound, match="no file set"):
        put_set(A)
    store(given, A)
    store(given, B)
    put_set(A)
    put_set(A)
    assert referenced() == [A]
    job_id = accepted(given)
    put_set(B)
    assert referenced() == [A, B]
    assert [each.set for each in given.state.get(keys.spec(job_id)).record.files] == [A]
    given.finish(given.claim(job_id))
    given.commit(eviction(given, job_id))
    assert referenced() == [B]
    given.commit(delete_module(given.state, "a.js", given.now))
    assert (referenced(), contents(given)) == ([], 0)


def test_what_comes_with_the_job_needs_no_module(given: Given) -> None:
    job_id = given.accept(type="js", backend={"module": "a.js", "code": "3"})
    spec = given.state.get(keys.spec(job_id))
    assert spec is not None
    assert msgspec.to_builtins(spec.record.backend) == {"module": "a.js", "code": "3"}
    assert code(given, job_id) == "3"
