"""A node that comes later can open what was sealed before it, once another has wrapped for it."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from actors.backends.security.seal_box import KeyFileBox
from actors.core.security.sealing import Vault, exposed_generations, rewrapped
from actors.core.store.state import State
from actors.core.store.txn import Committed, Conflict, Txn
from actors.errors import SealingKeyLost, Unavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.node import NodeRecord
from jobd.api.gateway.secrets import ready_secrets


class Cluster:
    """One store, and a vault for each node."""

    def __init__(self, data: Path) -> None:
        self.state = State()
        self.data = data
        self.vaults: dict[str, Vault] = {}

    def add(self, name: str) -> Vault:
        """Have a node with a key, that says so."""
        vault = Vault(self.state, name, lambda: KeyFileBox(self.data / name))
        vault.make_ready()
        self.vaults[name] = vault
        self.say(name, vault.public_key)
        return vault

    def say(self, name: str, key: bytes) -> None:
        record = NodeRecord(name, seal_key=key)
        self.state.apply(Txn((), ((keys.node(name), encode(record)),)))

    def wrap(self, name: str) -> list[str]:
        """Have a node wrap for all that lack it; return where."""
        places = []
        for place, txn in self.vaults[name].wraps(7):
            assert isinstance(self.state.apply(txn), Committed)
            places.append(place)
        return places

    def put(self, by: str, name: str) -> None:
        sealed = self.vaults[by].seal(name, b"swordfish", 7)
        assert isinstance(self.state.apply(Txn(sealed.checks, sealed.ops)), Committed)


@pytest.fixture
def cluster(tmp_path: Path) -> Cluster:
    return Cluster(tmp_path)


def test_the_first_secret_opens_at_all_nodes(cluster: Cluster) -> None:
    vaults = [cluster.add(name) for name in ("a", "b", "c")]
    cluster.put("b", "db")
    assert [vault.open("db") for vault in vaults] == ["swordfish"] * 3
    assert all(cluster.wrap(name) == [] for name in ("a", "b", "c"))


def test_a_newcomer_can_open_once_another_has_wrapped_for_it(cluster: Cluster) -> None:
    cluster.add("a")
    cluster.put("a", "db")
    late = cluster.add("b")
    with pytest.raises(Unavailable, match="has not yet received the encryption key"):
        late.open("db")
    assert cluster.wrap("b") == []  # it has nothing to give
    assert cluster.wrap("a") == ["sealkey/00001/b"]
    assert late.open("db") == "swordfish"
    cluster.put("b", "other")
    assert cluster.vaults["a"].open("other") == "swordfish"


def test_who_has_just_joined_is_told_to_wait_and_not_to_delete_secrets(
    cluster: Cluster, caplog: pytest.LogCaptureFixture
) -> None:
    cluster.add("a")
    cluster.put("a", "db")
    late = cluster.add("b")
    caplog.set_level("INFO")
    asyncio.run(ready_secrets(late, cluster.state))
    (told,) = caplog.records
    assert told.levelname == "INFO"
    assert "a can share the key: start one of them" in told.getMessage()
    assert "delete" not in told.getMessage()


def test_who_is_left_without_any_holder_is_told_that_the_key_is_lost(cluster: Cluster) -> None:
    cluster.add("a")
    cluster.put("a", "db")
    late = cluster.add("b")
    cluster.state.apply(Txn((), ((keys.node("a"), None),)))
    with pytest.raises(SealingKeyLost, match="never received the encryption key"):
        late.check()


def test_two_that_wrap_at_once_do_so_once(cluster: Cluster) -> None:
    for name in ("a", "b"):
        cluster.add(name)
    cluster.put("a", "db")
    cluster.add("c")
    ((_, first),) = cluster.vaults["a"].wraps(7)
    ((_, second),) = cluster.vaults["b"].wraps(7)
    assert isinstance(cluster.state.apply(first), Committed)
    assert isinstance(cluster.state.apply(second), Conflict)
    assert cluster.vaults["c"].open("db") == "swordfish"


def test_a_node_with_another_key_gets_another_wrap(cluster: Cluster, tmp_path: Path) -> None:
    for name in ("a", "b"):
        cluster.add(name)
    cluster.put("a", "db")
    (tmp_path / "b" / "node.x25519").unlink()
    again = cluster.add("b")
    with pytest.raises(Unavailable):
        again.open("db")
    assert cluster.wrap("a") == ["sealkey/00001/b"]
    assert again.open("db") == "swordfish"


def test_a_wrap_is_for_its_node_alone(cluster: Cluster) -> None:
    for name in ("a", "b"):
        cluster.add(name)
    cluster.put("a", "db")
    stolen = cluster.state.raw(keys.seal_key(1, "b"))
    assert stolen is not None
    cluster.state.apply(Txn((), ((keys.seal_key(1, "a"), stolen[1]),)))
    with pytest.raises(Unavailable):
        cluster.vaults["a"].open("db")


def forget(cluster: Cluster, name: str) -> None:
    cluster.state.apply(Txn((), ((keys.node(name), None),)))


def test_a_forgotten_node_cannot_open_later_secrets(cluster: Cluster) -> None:
    a, b, gone = (cluster.add(name) for name in ("a", "b", "gone"))
    cluster.put("a", "before")
    forget(cluster, "gone")
    cluster.put("b", "after")
    cluster.put("a", "later")
    generations = [entry.record.generation for _, entry in cluster.state.scan(keys.secret(""))]
    assert generations == [2, 1, 2]
    assert exposed_generations(cluster.state, "a") == {1}
    assert {vault.open(name) for vault in (a, b) for name in ("before", "after")} == {"swordfish"}
    assert cluster.wrap("a") == cluster.wrap("b") == []
    assert gone.open("before") == "swordfish"
    with pytest.raises(Unavailable):
        gone.open("after")


def test_a_secret_is_not_sealed_for_a_node_that_was_just_forgotten(cluster: Cluster) -> None:
    a, _ = cluster.add("a"), cluster.add("gone")
    cluster.put("a", "before")
    sealed = a.seal("after", b"swordfish", 7)
    forget(cluster, "gone")
    assert isinstance(cluster.state.apply(Txn(sealed.checks, sealed.ops)), Conflict)


def test_two_nodes_do_not_both_begin_a_generation(cluster: Cluster) -> None:
    a, b = cluster.add("a"), cluster.add("b")
    cluster.say("a", b"")  # it has just restarted
    first, second = b.seal("one", b"1", 7), a.seal("two", b"2", 7)
    assert isinstance(cluster.state.apply(Txn(first.checks, first.ops)), Committed)
    assert isinstance(cluster.state.apply(Txn(second.checks, second.ops)), Conflict)


def test_a_node_wraps_once_for_each_node_that_has_published_a_key(cluster: Cluster) -> None:
    cluster.add("a")
    cluster.add("b")
    cluster.put("a", "db")
    cluster.add("late")
    cluster.say("keyless", b"")
    cluster.say("a", b"an outdated key")
    assert [place for place, _ in cluster.vaults["a"].wraps(7)] == ["sealkey/00001/late"]


def test_a_node_that_has_lost_its_key_passes_nothing_on(cluster: Cluster) -> None:
    cluster.add("a")
    cluster.put("a", "db")
    cluster.add("late")
    blank = Vault(cluster.state, "a", lambda: KeyFileBox(cluster.data / "blank"))
    blank.make_ready()
    assert not list(blank.wraps(7))
    assert not rewrapped(cluster.state, KeyFileBox(cluster.data / "blank"), "a", "restored")
    with pytest.raises(SealingKeyLost, match="not the key"):  # no other node could share it
        blank.open("db")


def test_a_restart_keeps_the_key_and_a_lone_node_exposes_nothing(cluster: Cluster) -> None:
    assert cluster.add("a").public_key == cluster.add("a").public_key
    cluster.put("a", "db")
    cluster.state.apply(Txn((), ((keys.node("a"), None),)))
    assert not exposed_generations(cluster.state, "a")
