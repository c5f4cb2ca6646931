"""The ring of the last commits."""

from actors import limits
from actors.core.store.feed import Feed
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.core.store.view import Change


def commit(feed: Feed, revision: int) -> None:
    feed.push(revision, (Change(revision, f"kv/{revision}", False),), ["kv"])


def test_it_has_the_last_commits_wherever_it_began() -> None:
    feed = Feed(revision=7, size=3)
    assert feed.after(7, 10) == []
    for revision in range(8, 15):
        commit(feed, revision)
        first = max(8, revision - 2)
        held = feed.after(first - 1, 10)
        assert held is not None
        assert [change.revision for change in held] == list(range(first, revision + 1))
        assert feed.after(first - 2, 10) is None


def test_who_follows_other_kinds_looks_at_nothing() -> None:
    feed = Feed()
    commit(feed, 1)
    feed.push(2, (Change(2, "job/a", False), Change(2, "spec/a", False)), ["job", "spec"])
    commit(feed, 3)
    assert feed.kinds_after(0) == {"job", "kv", "spec"}
    assert feed.kinds_after(2) == {"kv"}
    assert feed.after(2, 10, ("job", "run")) == []
    found = feed.after(0, 10, ("job", "run"))
    assert found is not None and [change.revision for change in found] == [1, 2, 2, 3]


def test_a_quiet_cluster_forgets_its_old_commits() -> None:
    state, days = State(), limits.RECENT_AGE_S // 86_400
    for day in range(1, 100):
        state.apply(Txn((), (("kv/a", b"x"),), now_ms=day * 86_400_000))
        assert len(state.changes(max(day - days, 0), 100) or ()) == min(day, days)
        assert state.changes(day - 2 * days, 100) is None
