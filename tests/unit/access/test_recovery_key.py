"""What is wrapped for the recovery key, so that any node's backup can replace a lost voter."""

from types import SimpleNamespace

from msgspec.structs import replace

from actors.core.security import authority, recovery
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.certificate import (
    Authority,
    CertificateRequest,
    Issued,
    NodeCertificate,
    Recovery,
)
from actors.model.node import NodeRecord
from actors.model.secret import SealKey
from actors.model.session import Former, Session
from tests.unit.tables import Fails, cases, outcome, stored, written

DAY = 86_400_000
KEY, NEW_KEY = Recovery(b"recovery", b"verify"), Recovery(b"new", b"verify")
NODES = {
    f"node/{name}": NodeRecord(name, f"{name}.lan:7000", key=name.encode(), seal_key=name.encode())
    for name in "abc"
}


def wrap(recipient, secret=b""):
    return SealKey(recipient, b"", b"", secret)


def sealed(*nodes):
    wraps = {name.encode(): wrap(KEY.seal_key, name.encode()) for name in nodes}
    return replace(KEY, link_keys=wraps)


def cluster(key, *signers, **records):
    ca = Authority(b"ca", tuple(map(wrap, signers)), key)
    return stored(NODES | {keys.AUTHORITY: ca} | {f"node/{n}": r for n, r in records.items()})


@cases(
    {
        "the first key": (None, False, NEW_KEY, False),
        "a replacement": (sealed("a"), True, NEW_KEY, True),
    }
)
def test_a_recovery_key_is_stored(old, replaces, new, was_replaced):
    state = cluster(old)
    written(state, recovery.set_recovery_key(state, new, replaces=replaces, now_ms=0))
    assert recovery.recovery_of(state) == new
    assert [event.data for event in state.take_events()] == [{"replaced": was_replaced}]


@cases(
    {
        "a repeat keeps the wraps": (cluster(sealed("a")), KEY, None),
        "a second key needs --replace": (cluster(KEY), NEW_KEY, Fails(Conflict, "--replace")),
        "a cluster without a CA": (stored(), KEY, Fails(NotFound, "no certificate authority")),
    }
)
def test_a_recovery_key_is_not_stored(state, new, expected):
    assert outcome(recovery.set_recovery_key, state, new, replaces=False, now_ms=0) == expected


@cases(
    {
        "a voter adds its own key": (sealed("b"), "ab", b"a", sealed("a", "b")),
        "it drops a former voter's": (sealed("a", "c"), "ab", b"a", sealed("a")),
        "nothing is missing": (sealed("a"), "ab", b"a", None),
        "there is no recovery key": (None, "ab", b"a", None),
        "a worker keeps its key": (KEY, "b", b"a", None),
        "the port is not encrypted": (KEY, "ad", b"", None),
    }
)
def test_each_voter_wraps_the_key_of_its_cluster_port(key, voters, own, expected):
    state = cluster(key, d=NodeRecord("d"))
    signer = SimpleNamespace(link_key=own, wrap_link_key=lambda recipient: wrap(recipient, own))
    changes = written(state, recovery.seal_link_key(state, voters, signer, 0))
    assert [ca.recovery for ca in changes.values()] == ([expected] if expected else [])


@cases(
    {
        "all keys": (sealed("a", "b"), b"recovery", "ab", True),
        "a former voter's too": (sealed("a", "b"), b"recovery", "a", True),
        "a voter without a key has nothing to wrap": (sealed("a"), b"recovery", "ad", True),
        "a voter's key is missing": (sealed("a"), b"recovery", "ab", False),
        "the CA's key is missing": (sealed("a"), b"a", "a", False),
        "no recovery key": (None, b"a", "a", False),
    }
)
def test_whether_the_recovery_key_opens_everything(key, signer, voters, expected):
    assert recovery.is_sealed(cluster(key, signer, d=NodeRecord("d")), voters) is expected


@cases(
    {
        "the voter at this host": (sealed("a", "b"), (b"a", b"b"), "b.lan", "b"),
        "a voter before a worker at this host": (sealed("b"), (b"b",), "c.lan", "b"),
        "without wrapped ports, a node that could sign": (KEY, (b"b",), "c.lan", "b"),
    }
)
def test_the_voter_that_a_restored_node_replaces(key, signers, host, node):
    found = recovery.lost_voter(cluster(key, *signers), key, host)
    assert found == (node, key.link_keys.get(node.encode()))


@cases(
    {
        "the recovery key gets the CA's key": (KEY, (b"a",), [b"a", b"recovery"]),
        "a node without the CA's key can't pass it on": (KEY, (b"b",), None),
        "nothing is missing": (KEY, (b"a", b"recovery"), None),
    }
)
def test_the_key_of_the_authority_is_wrapped(key, signers, expected):
    state = cluster(key, *signers)
    signer = SimpleNamespace(own_key=b"a", wrap=lambda _, recipient: wrap(recipient))
    ca = written(state, authority.upkeep(state, "a", "a", signer, 0)).get(keys.AUTHORITY)
    assert (ca and [each.recipient for each in ca.wraps]) == expected


def certificate(*addresses, ca=b"ca"):
    issued = Issued(b"", Authority(ca, ()).fingerprint, DAY, 91 * DAY)
    return NodeCertificate(CertificateRequest(b"", (), addresses), issued)


def restored(**record):
    return Session("lost", 1, 0, former=Former(NodeRecord("w", **record), ("old",)))


@cases(
    {
        "its first moment": ({}, DAY, False),
        "a clock before its time": ({}, DAY - 1, True),
        "just over a third is left": ({}, 61 * DAY - 1, False),
        "a third is left": ({}, 61 * DAY, True),
        "no CA can sign it": ({keys.AUTHORITY: None}, 0, False),
        "its node was removed": ({"node/w": None, "session/w": Session("left", 1, 0)}, DAY, True),
        "a worker awaits its adoption": (
            {"node/w": None, "session/w": restored(worker=True)},
            DAY,
            False,
        ),
        "a voter of the old cluster": ({"node/w": None, "session/w": restored()}, DAY, True),
    }
)
def test_when_a_certificate_is_due(changes, now_ms, is_due):
    records = {keys.AUTHORITY: Authority(b"ca", ()), "node/w": NodeRecord("w")}
    state = stored(records | {"certificate/w": certificate()} | changes)
    assert list(authority.due(state, now_ms)) == (["w"] if is_due else [])


def test_a_client_is_sent_to_the_asked_node_first_and_only_to_trusted_certificates():
    state = stored(
        {
            keys.AUTHORITY: Authority(b"ca", ()),
            "certificate/a": certificate("a:1", "all:1"),
            "certificate/b": certificate("b:1", "all:1"),
            "certificate/c": certificate("c:1", ca=b"replaced"),
        }
    )
    assert authority.public_addresses(state, "b") == ("b:1", "all:1", "a:1")
