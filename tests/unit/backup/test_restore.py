"""A restore's leap, its ceiling and its lost nodes."""

from __future__ import annotations

from pathlib import Path

import pytest

from actors.backends.security.seal_box import KEY_FILE, KeyFileBox
from actors.core.cluster.adoption import adopt, may_leave
from actors.core.cluster.restore import CEILING, LEAP, leaped, starting_txns
from actors.core.security.sealing import Vault, rewrapped
from actors.core.store.state import State
from actors.core.store.txn import Committed, Conflict, Txn, absent, at
from actors.errors import Conflict as ConflictError
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.epoch import Epoch, Member
from actors.model.invite import Invite
from actors.model.join_token import JoinToken
from actors.model.session import Session


def test_the_leap_stays_below_what_json_holds() -> None:
    assert leaped(7) == 7 + LEAP
    highest = CEILING - 2 * LEAP
    assert leaped(highest) + LEAP <= CEILING, "a cluster's life of revisions is left"
    with pytest.raises(ConflictError, match="too close to the maximum"):
        leaped(highest + 1)


def restored_state() -> State:
    rows = [
        (keys.session("a"), 3, encode(Session("up", 4, 100, "a"))),
        (keys.session("b"), 5, encode(Session("left", 1, 100, "b"))),
        ("attempt/j/00000/0001", 6, b"x"),
        ("kv/n/k", 7, b"v"),
    ]
    state = State()
    state.restore(leaped(9), rows, b"")
    for txn in starting_txns(state, cluster="old", backup=9, made_ms=500, now_ms=900, sealing=()):
        assert isinstance(state.apply(txn), Committed)
    return state


def test_who_was_up_is_lost_as_of_the_backup() -> None:
    state = restored_state()
    a, b = state.get(keys.session("a")), state.get(keys.session("b"))
    assert a is not None and b is not None
    assert (a.record.state, a.record.since_ms, a.record.incarnation) == ("lost", 500, 4)
    assert (b.record.state, b.revision) == ("left", 5)
    events = state.take_events()
    assert [event.type for event in events] == ["jobd:node:lost", "jobd:cluster:restored"]
    assert events[0].revision == 9 + LEAP + 1
    assert events[1].data == {"cluster": "old", "revision": 9}


def test_what_the_old_cluster_issued_later_holds_nothing_here() -> None:
    """A fence or an ETag from behind the backup is neither current nor ever will be."""
    state = restored_state()
    for revision in (10, 11, LEAP):
        refused = state.apply(Txn((at("kv/n/k", revision),), (("kv/n/k", None),)))
        assert isinstance(refused, Conflict)
    new = state.apply(Txn((absent("kv/n/l"),), (("kv/n/l", b"v"),)))
    assert isinstance(new, Committed)
    assert new.revision > 9 + LEAP
    assert isinstance(state.apply(Txn((at("kv/n/k", 7),), (("kv/n/k", b"w"),))), Committed)


@pytest.mark.parametrize("lost", [False, True])
def test_secrets_open_under_the_nodes_new_id(tmp_path: Path, lost: bool) -> None:
    state = State()
    old = Vault(state, "old", lambda: KeyFileBox(tmp_path))
    sealed = old.seal("db", b"swordfish", 100)
    state.apply(Txn(sealed.checks, sealed.ops))
    if lost:  # the old node had lost its key already: the state comes back as it was
        (tmp_path / KEY_FILE).unlink()
    ops = rewrapped(state, KeyFileBox(tmp_path), "old", "new")
    if lost:
        assert ops == ()
        return
    assert isinstance(state.apply(Txn((), ops)), Committed)
    assert state.count("sealkey") == 1
    assert Vault(state, "new", lambda: KeyFileBox(tmp_path)).open("db") == "swordfish"


def test_invites_and_join_tokens_do_not_come_back() -> None:
    """They work once, and may have been used or withdrawn since the backup."""
    rows = [
        (keys.invite("i"), 1, encode(Invite("n", ("admin",), b"", 0, 1000))),
        (keys.join_token("j"), 2, encode(JoinToken(b"", 0, 1000))),
    ]
    state = State()
    state.restore(leaped(9), rows, b"")
    for txn in starting_txns(state, cluster="old", backup=9, made_ms=500, now_ms=900, sealing=()):
        state.apply(txn)
    assert (state.count("invite"), state.count("jointoken")) == (0, 0)


def test_a_session_of_an_earlier_release_opens_and_can_not_be_adopted() -> None:
    assert decode("session", b"\x01\x94\xa2up\x04d\xa1a") == Session("up", 4, 100, "a")
    with pytest.raises(ConflictError, match="can't be adopted"):
        adopt(restored_state(), "a", 900)


def test_a_voter_never_leaves_its_cluster() -> None:
    epoch = Epoch(1, "old", (Member("cloud"), Member("nas")), 2)
    assert [may_leave(State(), node, epoch, 3600, 0) for node in ("nas", "pc")] == [False, True]
