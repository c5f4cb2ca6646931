"""The admin token of a node ends with the node's membership."""

from __future__ import annotations

import msgspec
import pytest

from actors.core.cluster.restore import forced_txns
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.invite import Invite
from actors.model.join_token import JoinToken
from actors.model.node import NodeRecord
from actors.model.token import Token
from tests.unit.http.facade import facade
from tests.unit.http.members import populate


@pytest.fixture
def three():
    with facade() as served:
        served.do(populate, served.node)
        records = [(keys.node(node), encode(NodeRecord(node))) for node in ("n1", "n2", "n3")]
        served.do(served.node.commit, Txn((), tuple(records)))
        yield served


def token_of(served, node):
    """Return a token of an earlier release that a node has found in its directory."""
    text = served.api("POST", "/tokens", {"name": "admin", "scopes": ["admin"]}).json["token"]
    served.wait(served.node.gateway.tokens.adopt(text, node, f"name-{node}"))
    return text


def works(served, token):
    return served.api("GET", "/secrets", token=token).status == 200


def test_removing_a_node_revokes_its_token_and_no_other(three):
    tokens = {node: token_of(three, node) for node in ("n1", "n2", "n3")}
    assert three.api("DELETE", "/cluster/members/n3").status == 204
    assert [node for node, token in tokens.items() if works(three, token)] == ["n1", "n2"]
    names = {item["name"] for item in three.api("GET", "/tokens").json["items"]}
    assert names == {"test", "admin@name-n1", "admin@name-n2"}


def test_removing_a_node_withdraws_the_invites_of_its_token(three):
    stays, goes = (token_of(three, node).split("_")[1] for node in ("n1", "n3"))
    chains = {"own": (goes,), "laptop": (goes, "login"), "other": (stays,), "old": ()}
    for name, chain in chains.items():
        invite = Invite(name, ("read",), b"", 1, 2**50, creators=chain)
        join = JoinToken(b"", 1, 2**50, b"", chain)
        ops = ((keys.invite(name), encode(invite)), (keys.JOIN_TOKENS + name, encode(join)))
        three.do(three.node.commit, Txn((), ops))
    assert three.api("DELETE", "/cluster/members/n3").status == 204
    for prefix in (keys.INVITES, keys.JOIN_TOKENS):
        assert {keys.last(key) for key, _ in three.node.state.scan(prefix)} == set(chains) - {"own"}


def test_a_voter_that_continues_as_a_worker_keeps_its_token(three):
    token = token_of(three, "n2")
    three.api("DELETE", "/cluster/members/n3")
    assert three.api("DELETE", "/cluster/members/n2").status == 204
    assert works(three, token)


def test_a_forced_epoch_revokes_the_tokens_of_the_lost_nodes(three):
    own, lost = token_of(three, "n1"), token_of(three, "n3")
    for txn in forced_txns(three.node.state, node="n1", old="a", cluster="b", revision=1, now_ms=1):
        three.do(three.node.commit, txn)
    assert (works(three, own), works(three, lost)) == (True, False)


def test_a_node_adopts_only_an_admin_token_that_no_node_has(three):
    """An operator may have copied another token into the file."""
    before = token_of(three, "n1")
    for text in (before, three.token, "no token"):
        three.wait(three.node.gateway.tokens.adopt(text, "n3", "name-n3"))
    assert [entry.record.node for _, entry in three.node.state.scan(keys.token(""))] == ["", "n1"]


def test_a_token_of_an_earlier_release_belongs_to_no_node():
    stored = b"\x01" + msgspec.msgpack.encode(["admin", b"hash", ["admin"], 1, 0])
    assert decode("token", stored) == Token("admin", b"hash", ("admin",), 1, node="")
