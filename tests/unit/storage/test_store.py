"""The store's own rules: repeats, merged transactions, the index of jobs and the schema level."""

import pytest
from msgspec.structs import replace

from actors.core.store import level
from actors.core.store.extension import ViewAfter
from actors.core.store.job_terms import name_term, run_term
from actors.core.store.script_write import ScriptWrite
from actors.core.store.state import State
from actors.core.store.txn import Committed, Conflict, SessionRef, Stale, Txn, absent, at, exists
from actors.core.store.view import Change
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.job import Job
from actors.model.level import Level
from actors.model.node import NodeRecord
from actors.model.receipt import Receipt
from actors.model.session import Session
from tests.unit.tables import Says, cases, store, stored, written

UP, VALUE = Session("up", 1, 0), encode(b"v")


def numbered(seq, done_below=0, *, number=1, checks=(), ops=()):
    return Txn(checks, ops, session=SessionRef("n", number, seq, done_below))


REOPEN = Txn((), (("session/n", encode(UP)),))


@cases(
    {
        "a repeat gets the first result": ([numbered(1), numbered(2), numbered(1)], Committed(2)),
        "also if that was a conflict": (
            [numbered(1, checks=(exists("kv/t/a"),)), Txn((), (("kv/t/a", VALUE),)), numbered(1)],
            Conflict((("kv/t/a", 0),)),
        ),
        "a released result is never evaluated again": (
            [numbered(1), numbered(2, 2), numbered(1)],
            Stale(),
        ),
        "a closed session": ([REOPEN, numbered(1)], Stale()),
        "a new session counts anew": ([numbered(1), REOPEN, numbered(1, number=3)], Committed(4)),
        "after a session has replaced itself": (
            [numbered(1, ops=REOPEN.ops), numbered(1, number=2)],
            Committed(3),
        ),
        "the opening of a session is not remembered": (
            [numbered(1), numbered(2, number=0), numbered(2, number=0)],
            Committed(4),
        ),
    }
)
def test_a_transaction_is_applied_once_even_across_a_restart(txns, expected):
    before, state = stored({"session/n": UP}), State()
    for txn in txns[:-1]:
        before.apply(txn)
    rows = [(key, *before.raw(key)) for key in ("session/n", "kv/t/a") if before.raw(key)]
    state.restore(before.revision, rows, before.sessions.dump())
    assert state.apply(txns[-1]) == expected


def test_the_feed_tells_puts_from_deletions():
    state = stored({"kv/t/a": b"v"}, {"kv/t/a": None, "session/n": UP})
    assert state.changes(1, 9) == [Change(2, "kv/t/a", True), Change(2, "session/n", False)]
    assert (state.changes(0, 1), state.kinds_after(1)) == (
        [Change(1, "kv/t/a", False)],
        {"kv", "session"},
    )


FIRST = Txn(
    (), (("kv/t/a", None), ("kv/t/b", VALUE), ("kv/t/d", VALUE), ("kv/u/a", VALUE), *REOPEN.ops)
)
BEFORE = {"kv/t/a": b"old", "kv/t/b": b"old", "kv/t/c": b"old"}


@pytest.mark.parametrize("after", ["", "kv/t/b"])
def test_the_view_after_a_transaction_equals_the_store_after_it(after):
    view, state = ViewAfter(stored(BEFORE), FIRST), stored(BEFORE)
    size_before = state.size_bytes("kv")
    state.apply(FIRST)
    assert list(view.scan("kv/t/", after)) == list(state.scan("kv/t/", after))
    assert (view.count("kv"), view.count("kv/t/")) == (state.count("kv"), state.count("kv/t/"))
    assert view.size_bytes("kv") == size_before + 3 * len(VALUE)


@cases(
    {
        "a check of an untouched key stays": (at("kv/t/c", 1), (at("kv/t/c", 1),)),
        "a check that the first fulfils goes": (absent("kv/t/a"), ()),
        "a check that the first breaks": (at("kv/t/b", 1), None),
    }
)
def test_the_checks_of_a_merged_transaction(check, expected):
    merged = ViewAfter(stored(BEFORE), FIRST).extend(Txn((check,), ()))
    assert (merged and merged.checks) == expected


def test_the_receipt_of_a_script_names_the_job_that_it_has_made():
    attempt = keys.attempt("s", 0, 1)
    state, write = stored({attempt: b""}), ScriptWrite(attempt, 1, 7, 0)
    txn = write.guarded(Txn((), (("kv/t/a", VALUE), ("job/j", encode(job())))))
    assert written(state, txn)[keys.receipt(attempt)] == Receipt(7, "j")
    assert write.is_overtaken(Conflict((("kv/t/a", 1), *state.apply(txn).keys)))
    assert not write.is_overtaken(Conflict((("kv/t/a", 1),)))


def job(state="running", **fields):
    return Job(
        state=state,
        since_ms=0,
        name="train",
        type="command",
        submitted_ms=0,
        body_hash="h",
        **fields,
    )


def indexed(state):
    jobs = state.jobs
    lists = {
        "child": jobs.children("p"),
        "unsuccessful": jobs.unsuccessful_calls("h"),
        "repair": jobs.repairs(),
        "retry": jobs.retried_by("o") or jobs.original_of("job/j"),
        "token": list(jobs.tokens()),
    }
    return {name for name, found in lists.items() if found}


@cases(
    {
        "an unfinished job": (job(), {"token"}),
        "a success": (job("succeeded"), set()),
        "a child": (job("failed", submitter="attempt/p/00000/0001"), {"child"}),
        "a child from an older release": (job("failed", parent="p"), {"child"}),
        "a parent's failed call": (
            job("failed", parent="p", caller="t"),
            {"child", "unsuccessful"},
        ),
        "a parent's cancelled call": (job("cancelled", parent="p", caller="t"), {"child"}),
        "a person's failed call": (job("failed", caller="t"), set()),
        "the retry of a call": (job("failed", caller="t", retry_of="o"), {"retry"}),
        "the successful retry of a job": (job("succeeded", retry_of="o"), {"repair"}),
    }
)
def test_a_job_is_in_the_index_until_it_is_deleted(record, lists):
    state = stored({"job/j": record})
    assert indexed(state) == lists
    store(state, {"job/j": None})
    assert not indexed(state)


def test_retries_lead_to_the_newest_even_in_a_circle():
    originals = {"job/b": "a", "job/c": "a", "job/d": "c", "job/y": "x", "job/z": "y", "job/x": "z"}
    state = stored({key: job(caller="t", retry_of=each) for key, each in originals.items()})
    assert [state.jobs.newest_retry(each) for each in "abx"] == ["d", "b", "z"]


@pytest.mark.limits(SORTED_JOBS=3)
@cases(
    {
        "too many": ((), [], 0, None),
        "by state": (("failed",), [], 0, "bc"),
        "by run, with all unfinished jobs": ((), [[run_term("r")]], 0, "bd"),
        "by the revision of their end": ((), [], 2, "bcd"),
    }
)
def test_the_candidates_of_a_list(states, filters, finished_from, expected):
    jobs = {"a": job("succeeded"), "b": job("failed", run="r"), "c": job("failed"), "d": job()}
    state = stored(*({keys.job(name): record} for name, record in jobs.items()))
    found = state.jobs.candidates(states, filters, finished_from)
    assert found == (expected and [keys.job(name) for name in expected])
    assert name_term("train") in state.jobs.terms.terms_with("rai")


OLD_WORKER = NodeRecord("old", level=2, worker=True)


@cases(
    {
        "the level suffices": (3, OLD_WORKER, UP, None, False),
        "an older worker is up": (2, OLD_WORKER, UP, "this feature: old", False),
        "an older voter is away": (
            2,
            replace(OLD_WORKER, worker=False),
            None,
            "this feature: old",
            False,
        ),
        "an older worker is away": (2, OLD_WORKER, None, "jobctl cluster remove old", False),
        "all nodes are new": (2, replace(OLD_WORKER, level=SCHEMA), UP, "not yet confirmed", True),
    }
)
def test_why_a_newer_value_is_refused(at_level, node, session, words, is_about_to_rise):
    state = stored({keys.LEVEL: Level(at_level), "node/old": node, "session/old": session})
    txn = Txn((), (("kv/t/a", b"\3"),))
    error = level.not_yet(state, txn)
    assert (error and f"{error.message} {error.remedy}") == (words and Says(words))
    assert level.is_about_to_rise(state, txn) is is_about_to_rise
