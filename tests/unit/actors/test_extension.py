"""An extended transaction does what its two parts would do, one right behind the other."""

from __future__ import annotations

import pytest
from hypothesis import strategies as st

from actors import limits
from actors.core.store.extension import ViewAfter
from actors.core.store.state import State
from actors.core.store.txn import EXISTS, Committed, Txn, absent, at
from actors.core.store.view import View
from actors.model.codec import encode
from actors.model.event import EventDraft
from tests.support.properties import given

_KEYS = st.sampled_from(["kv/a/1", "kv/a/2", "kv/b/1", "payload/1"])
_OPS = st.dictionaries(_KEYS, st.none() | st.binary(max_size=3).map(encode), max_size=4)
_READS = st.lists(_KEYS, max_size=3)
Ops = dict[str, bytes | None]


def _decide(view: View, reads: list[str], ops: Ops, word: str = "") -> Txn:
    entries = [(key, view.get(key)) for key in reads]
    checks = tuple(at(key, entry.revision) if entry else absent(key) for key, entry in entries)
    return Txn(checks, tuple(ops.items()), (EventDraft(word, ""),))


def _state(*commits: Ops) -> State:
    state = State()
    for ops in commits:
        state.apply(Txn((), tuple(ops.items())))
    return state


def _contents(view: View) -> list[tuple[str, bytes]]:
    return [(key, entry.record) for kind in ("kv/", "payload/") for key, entry in view.scan(kind)]


@pytest.mark.slow
@given(_OPS, _OPS)
def test_the_view_after_is_the_state_after(before: Ops, ops: Ops) -> None:
    after, state = ViewAfter(_state(before), Txn((), tuple(ops.items()))), _state(before, ops)
    assert after.revision == state.revision
    for prefix in ("kv", "kv/", "kv/a/", "payload"):
        assert after.count(prefix) == state.count(prefix)
    for begin in ("", "kv/a/1"):
        assert list(after.scan("kv/", begin)) == list(state.scan("kv/", begin))
    assert after.size_bytes("kv") >= state.size_bytes("kv")


@pytest.mark.slow
@given(_OPS, st.tuples(_READS, _OPS), st.tuples(_READS, _OPS), _OPS)
def test_it_commits_when_both_would_and_leaves_the_same(
    before: Ops, first: tuple[list[str], Ops], second: tuple[list[str], Ops], meanwhile: Ops
) -> None:
    seen = _state(before)
    txn = _decide(seen, *first, "first")
    after = ViewAfter(seen, txn)
    both = after.extend(_decide(after, *second, "second"))
    assert both is not None
    state = _state(before, meanwhile)
    read = {*first[0], *(set(second[0]) - set(first[1]))}
    is_unchanged = all(state.get(key) == seen.get(key) for key in read)
    assert isinstance(state.apply(both), Committed) == is_unchanged
    if is_unchanged:
        assert _contents(state) == _contents(_state(before, meanwhile, first[1], second[1]))
        assert [event.type for event in state.take_events()] == ["first", "second"]


def test_a_decision_that_rests_on_what_the_first_replaces_is_not_added() -> None:
    state = _state({"kv/a/1": encode(b"old"), "kv/a/2": encode(b"old")})
    after = ViewAfter(state, Txn((), (("kv/a/1", encode(b"new")), ("kv/a/2", None))))
    for check in (at("kv/a/1", state.revision), absent("kv/a/1"), ("kv/a/2", EXISTS)):
        assert after.extend(Txn((check,), ())) is None


def test_what_would_be_too_large_is_not_extended() -> None:
    after = ViewAfter(State(), Txn((), (("kv/first", encode(b"")),)))
    many = tuple((f"kv/{i}", None) for i in range(limits.TXN_OPS))
    assert after.extend(Txn((), many)) is None
    assert after.extend(Txn((), many[1:])) is not None
    assert after.extend(Txn((), (("kv/large", bytes(limits.TXN_BYTES // 2)),))) is None
