"""The cluster's CA: who has its key, and when certificates are signed. The cryptography is real."""

from __future__ import annotations

import ipaddress
from datetime import UTC, datetime

import pytest
from cryptography import x509
from cryptography.x509.verification import PolicyBuilder, Store

from actors.backends.security.certificates import X509Signer, new_private_key, public_key_of
from actors.backends.security.seal_box import KeyFileBox
from actors.core.security import authority
from actors.core.store.state import State
from actors.core.store.txn import Committed, Conflict, Txn
from actors.model import keys
from actors.model.certificate import CertificateRequest
from actors.model.codec import encode
from actors.model.invite import Invite
from actors.model.join_token import JoinToken
from actors.model.node import NodeRecord

NOW_MS, DAY_MS = 1_800_000_000_000, 86_400_000
NAMES = ("jobd.internal", "jobs.example.org", "192.0.2.7")
REQUEST = CertificateRequest(public_key_of(new_private_key()), NAMES, ("jobs.example.org:8443",))


class Cluster:
    def __init__(self, folder):
        self.state = State()
        self.signers = {}
        for name in ("a", "b", "worker"):
            box = KeyFileBox(folder / name)
            self.publish(name, box.make_key())
            self.signers[name] = X509Signer(box)

    def publish(self, name, key):
        self.apply(Txn((), ((keys.node(name), encode(NodeRecord(name, seal_key=key))),)))

    def apply(self, txn):
        assert isinstance(self.state.apply(txn), Committed)

    def upkeep(self, node, *voters):
        return authority.upkeep(self.state, node, voters, self.signers[node], NOW_MS)

    def sign(self, by, now_ms=NOW_MS):
        nodes = list(authority.due(self.state, now_ms))
        for node in nodes:
            self.apply(authority.sign(self.state, node, self.signers[by], now_ms))
        return nodes

    @property
    def ca(self):
        return self.state.get(keys.AUTHORITY).record

    def holders(self):
        return [
            n for n, signer in self.signers.items() if authority.can_sign(self.ca, signer.own_key)
        ]

    def verify(self, name, now_ms=NOW_MS):
        issued = self.state.get(keys.certificate("worker")).record.issued
        store = Store([x509.load_der_x509_certificate(self.ca.certificate)])
        policy = PolicyBuilder().store(store).time(datetime.fromtimestamp(now_ms / 1000, UTC))
        leaf = x509.load_der_x509_certificate(issued.certificate)
        policy.build_server_verifier(name).verify(leaf, [])


@pytest.fixture
def cluster(tmp_path):
    made = Cluster(tmp_path)
    assert made.upkeep("a", "a") is None  # nobody serves TLS yet
    made.apply(authority.ask(made.state, "worker", REQUEST, NOW_MS))
    assert made.upkeep("worker", "a") is None
    made.apply(made.upkeep("a", "a"))
    return made


def test_a_voter_signs_for_a_worker_that_never_gets_the_key(cluster):
    assert authority.public_addresses(cluster.state, "a") == ()
    assert cluster.sign("a") == ["worker"]
    assert cluster.holders() == ["a"]
    for name in (*map(x509.DNSName, NAMES[:2]), x509.IPAddress(ipaddress.ip_address(NAMES[2]))):
        cluster.verify(name)
    assert authority.public_addresses(cluster.state, "a") == REQUEST.addresses
    assert authority.ask(cluster.state, "worker", REQUEST, NOW_MS) is None


def test_two_voters_create_one_authority(tmp_path):
    cluster = Cluster(tmp_path)
    cluster.apply(authority.ask(cluster.state, "a", REQUEST, NOW_MS))
    first, second = (cluster.upkeep(node, "a", "b") for node in "ab")
    cluster.apply(first)
    assert isinstance(cluster.state.apply(second), Conflict)
    assert cluster.holders() == ["a", "b"]


def test_a_former_voter_keeps_the_key_only_until_every_voter_has_it(cluster):
    cluster.publish("b", b"")
    assert cluster.upkeep("a", "b") is None
    cluster.publish("b", cluster.signers["b"].own_key)
    cluster.apply(cluster.upkeep("a", "b"))
    assert cluster.holders() == ["b"]
    cluster.sign("b")
    cluster.verify(x509.DNSName(NAMES[0]))


@pytest.mark.parametrize(("days", "is_due"), [(-3, True), (-1, False), (59, False), (61, True)])
def test_a_certificate_is_renewed_early_and_after_a_wrong_clock(cluster, days, is_due):
    cluster.sign("a")
    then_ms = NOW_MS + days * DAY_MS
    assert bool(cluster.sign("a", then_ms)) == is_due
    cluster.verify(x509.DNSName(NAMES[0]), then_ms + 30 * DAY_MS)


def test_replacing_the_authority_renews_certificates_and_withdraws_invites(cluster):
    cluster.sign("a")
    cluster.apply(Txn((), ((keys.invite("i"), encode(Invite("n", ("read",), b"", 0, 1))),)))
    cluster.apply(Txn((), ((keys.join_token("j"), encode(JoinToken(b"", 0, 1))),)))
    signer = cluster.signers["a"]
    cluster.apply(authority.replace(cluster.state, signer.new_authority([signer.own_key]), NOW_MS))
    assert (cluster.state.count("invite"), cluster.state.count("jointoken")) == (0, 0)
    assert authority.public_addresses(cluster.state, "a") == ()
    assert cluster.sign("a") == ["worker"]
    cluster.verify(x509.DNSName(NAMES[0]))


def test_the_key_is_lost_only_when_no_node_can_have_it(cluster):
    def is_lost():
        return authority.is_lost(cluster.state, cluster.ca, "b", cluster.signers["b"].own_key)

    assert not is_lost()
    cluster.publish("a", b"")  # it is restarting
    assert not is_lost()
    cluster.apply(Txn((), ((keys.node("a"), None),)))
    assert is_lost()


def test_the_certificate_of_a_forgotten_node_is_deleted(cluster):
    cluster.sign("a")
    cluster.apply(Txn((), ((keys.node("worker"), None),)))
    cluster.sign("a")
    assert not cluster.state.count("certificate")
