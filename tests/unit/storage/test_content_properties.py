"""Content is there exactly as long as something refers to it, however late decisions commit."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
from hypothesis import strategies as st

from actors.core.records.content import Change, hold, release, value_of
from actors.core.store.state import State
from actors.core.store.txn import Check, Txn, absent, at
from actors.model import keys
from tests.support.properties import examples, given

_TEXTS = (b'"a"', b'"b"')
_OWNERS = ("kv/o/1", "kv/o/2")
_OWNER = st.sampled_from(_OWNERS)
_STEPS = st.lists(
    st.one_of(
        st.tuples(st.just("put"), _OWNER, st.sampled_from(_TEXTS)),
        st.tuples(st.just("delete"), st.lists(_OWNER, unique=True, min_size=1), st.none()),
        st.tuples(st.just("commit"), st.integers(0, 9), st.none()),
    ),
    max_size=40,
)


def _put(state: State, owner: str, text: bytes) -> Txn | None:
    if state.get(owner) is not None:
        return None
    _, change = hold(state, owner, "a value", text)
    return Txn((absent(owner), *change.checks), ((owner, b"\1" + b"\xc4\3" + text), *change.ops))


def _delete(state: State, owners: list[str]) -> Txn | None:
    """Delete several at once, as an eviction does."""
    checks: list[Check] = []
    ops: dict[str, None] = {}
    for owner in owners:
        entry = state.get(owner)
        if entry is None:
            continue
        change: Change = release(state, owner, _digest(state, owner), ops)
        checks += (at(owner, entry.revision), *change.checks)
        ops |= dict.fromkeys((owner, *(key for key, _ in change.ops)))
    return Txn(tuple(checks), tuple(ops.items())) if ops else None


def _digest(state: State, owner: str) -> str:
    (digest,) = (key.split("/")[1] for key, _ in state.scan("reference/") if key.endswith(owner))
    return digest


def _check(state: State) -> None:
    referred = set()
    for key, _ in state.scan("reference/"):
        _, digest, owner = key.split("/", 2)
        held = state.get(owner)
        assert held is not None, "a reference goes with its record"
        assert value_of(state, digest).encode() == held.record[1:-1]
        referred.add(keys.content(digest))
    there = {key for key, _ in state.scan("content/")}
    assert there == referred | {keys.chunk(key, 0) for key in referred}


@pytest.mark.slow
@examples(300)
@given(_STEPS)
def test_content_is_there_as_long_as_its_references(
    steps: list[tuple[str, object, object]],
) -> None:
    """A decision is taken from the state then, and committed whenever: others may have been."""
    state, under_way = State(), list[Txn]()
    for owner in _OWNERS:
        first = _put(state, owner, _TEXTS[0])
        assert first is not None
        state.apply(first)
    for step, what, text in steps:
        txn = None
        match step, what, text:
            case "put", str() as owner, bytes() as content:
                txn = _put(state, owner, content)
            case "delete", list() as owners, _:
                txn = _delete(state, owners)
            case "commit", int() as place, _ if under_way:
                state.apply(under_way.pop(place % len(under_way)))
                _check(state)
        if txn is not None:
            under_way.append(txn)


def test_a_bulk_deletion_reads_few_references_for_each(monkeypatch: pytest.MonkeyPatch) -> None:
    state, owners = State(), [f"kv/o/{i:03}" for i in range(100)]
    for owner in owners:
        state.apply(_put(state, owner, _TEXTS[0]))
    digest, going = _digest(state, owners[0]), set()
    monkeypatch.setattr(state, "get", get := Mock(wraps=state.get))
    for owner in owners:
        going.update(key for key, _ in release(state, owner, digest, going).ops)
    assert keys.content(digest) in going
    assert get.call_count < 3 * len(owners)
