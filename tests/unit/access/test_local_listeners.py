"""Which local listeners a client trusts, and for how long such a listener trusts its tokens."""

from __future__ import annotations

import asyncio
import hashlib
import io
import socket
import ssl
import sys
from ipaddress import IPv4Interface
from types import SimpleNamespace

import pytest

from actors import limits
from actors.backends.security.certificates import public_key_of
from actors.core.cluster.peers import Peers
from actors.errors import ActorUnavailable, ConfigError, NotFound
from jobd.api.base.local_listeners import LocalListener, format_listeners
from jobd.client.endpoints import Ops
from jobd.client.local_network import LocalNetwork
from jobd.discovery.choice import Found
from jobd.node.config.http import HttpSection
from jobd.node.serving.token_trust import TokenTrust
from jobd.service.settings import ask_for_local_network
from jobd.tls import FIXED_NAME, KEY_PIN
from jobd.tls.listener import TlsListener
from jobd.tls.pinned import pinned_context
from tests.unit.access.certificates import Ca

LOGIN = Found("context home", ("https://127.0.0.1:1",), "token", "MII")
TRUST_MS = limits.LOCAL_TRUST_HOURS * 3_600_000


@pytest.fixture(autouse=True)
def _state(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


def remembering(key, *ports):
    listener = LocalListener("n1", "Zoë's PC, 2", key, tuple(f"127.0.0.1:{p}" for p in ports))
    LocalNetwork(LOGIN).learn(format_listeners([listener]))
    return LocalNetwork(LOGIN)


def new_key(ca):
    ca.issue(FIXED_NAME)
    return hashlib.sha256(public_key_of(ca.files.key.read_bytes())).hexdigest()


@pytest.mark.slow
def test_another_node_of_the_same_cluster_is_not_trusted(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "LOCAL_CONNECT_S", 60)
    ca = Ca(tmp_path / "ca")
    other, own = new_key(ca), new_key(ca)

    async def check(silent_port):
        listener = TlsListener("127.0.0.1", 0, ca.files.load, asyncio.Protocol)
        local = remembering(own, silent_port, listener.port)
        _, found = await asyncio.to_thread(local.find, "Zoë's PC, 2")
        assert found.urls == (f"https://127.0.0.1:{listener.port}",)
        with pytest.raises(ActorUnavailable):
            await asyncio.to_thread(remembering(other, listener.port).find, "n1")
        context = pinned_context(KEY_PIN + other)
        with pytest.raises(ssl.SSLCertVerificationError):  # as for a tunnel
            await asyncio.open_connection("127.0.0.1", listener.port, ssl=context)
        await listener.close()

    with socket.create_server(("127.0.0.1", 0)) as silent:
        asyncio.run(check(silent.getsockname()[1]))


def test_a_listener_closes_connections_from_other_subnets(tmp_path):
    key = new_key(ca := Ca(tmp_path / "ca"))

    async def check():
        listener = TlsListener("127.0.0.1", 0, ca.files.load, asyncio.Protocol, lambda _: False)
        with pytest.raises(ActorUnavailable):
            await asyncio.to_thread(remembering(key, listener.port).find, "n1")
        await listener.close()

    asyncio.run(check())


@pytest.mark.parametrize(("subnet", "tries"), [("127.0.0.9/24", 1), ("127.0.1.9/24", 0)])
def test_a_silent_address_is_tried_once_and_only_in_an_own_subnet(monkeypatch, subnet, tries):
    monkeypatch.setattr("jobd.system.subnets.own_interfaces", lambda: [IPv4Interface(subnet)])
    with socket.create_server(("127.0.0.1", 0)) as silent:
        local = remembering("00", silent.getsockname()[1])
        for _ in range(3):
            assert local.route(Ops.push_chunks("photos", "n1"), ()) is None
        for _ in range(tries):
            silent.accept()[0].close()
        silent.setblocking(False)
        with pytest.raises(BlockingIOError):
            silent.accept()


def test_a_listener_belongs_to_one_cluster_and_is_forgotten_when_it_is_turned_off():
    local, of_another_cluster = remembering("00", 1), LocalNetwork(LOGIN._replace(ca="MII2"))
    local.learn("none")
    for each in (of_another_cluster, LocalNetwork(LOGIN)):
        with pytest.raises(NotFound):
            each.find("n1")


def test_trust_runs_out_despite_sleep_a_restart_and_a_clock_that_is_set_back(tmp_path):
    start_ms = now_ms = 10**12
    awake_s, peers = 1, Peers("pc")
    clock = SimpleNamespace(now_ms=lambda: now_ms, monotonic_s=lambda: awake_s)
    beliefs = {"alive": frozenset(), "isolated_since_ms": None, "conditions": ()}
    peers.update(voters=("cloud",), leader="cloud", keeps_time=True, **beliefs)
    trust = TokenTrust(tmp_path / "contact", peers, clock)
    peers.hear(SimpleNamespace(node="cloud", revision=9), 1000)
    asyncio.run(trust.renew(8))
    assert not trust.holds  # the missing commit may be a revocation

    now_ms, awake_s = start_ms + TRUST_MS, 2  # the machine has slept since that heartbeat
    for _ in range(2):
        asyncio.run(trust.renew(9))
    for passed_ms, holds in ((TRUST_MS - 1, True), (TRUST_MS, False), (-TRUST_MS, False)):
        now_ms = start_ms + passed_ms
        assert trust.holds == TokenTrust(tmp_path / "contact", peers, clock).holds == holds


@pytest.mark.parametrize("address", ["8444", "pc:8444", "[::]:8444", "1.2.3.4:8444", "0.0.0.0:"])
def test_the_listener_needs_a_private_address(address):
    with pytest.raises(ConfigError, match="not a private IPv4 address"):
        HttpSection(local=address).check()


@pytest.mark.parametrize(
    ("is_attended", "typed", "agrees"), [(True, "y", True), (True, "", False), (False, "y", None)]
)
def test_the_installer_needs_a_yes(monkeypatch, is_attended, typed, agrees):
    monkeypatch.setattr("jobd.service.settings.is_attended", lambda on_stdout: is_attended)
    monkeypatch.setattr(sys, "stdin", io.StringIO(f"{typed}\n"))
    assert ask_for_local_network() is agrees
