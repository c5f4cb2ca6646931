"""Which addresses a node advertises, and what must be true before a person can be invited."""

from __future__ import annotations

import pytest

from actors.errors import ConfigError
from jobd.node.config import load
from jobd.node.config.cluster import ClusterSection
from jobd.node.config.http import HttpSection
from jobd.node.wiring.invited import is_out_of_reach
from jobd.system.bound_address import from_this_machine
from jobd.transport.failures import unreachable

PUBLIC = {"http.public": "0.0.0.0:8443"}


@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        ({"http.public": "jobs.example.org"}, "is not HOST:PORT"),
        ({"http.advertise": ["a:1"]}, "http.public is not"),
        (PUBLIC | {"http.tls.cert": "chain.pem"}, "both cert and key"),
        (PUBLIC | {"http.advertise": ["0.0.0.0:1"]}, "can't connect"),
        (PUBLIC | {"http.advertise": ["https://a:1"]}, "can't connect"),
        (PUBLIC | {"http.advertise": ["bücher.example:1"]}, "can't connect"),
    ],
)
def test_settings_that_cannot_work_are_rejected(settings, cause):
    with pytest.raises(ConfigError, match=cause):
        load(None, {}, settings)


@pytest.mark.parametrize(
    ("bound", "cluster", "advertised"),
    [
        ("0.0.0.0:8443", "jobs.example.org:7800", ("jobs.example.org:8443",)),
        ("[::]:8443", "[2001:db8::1]:7800", ("[2001:db8::1]:8443",)),
        ("192.0.2.7:8443", "", ("192.0.2.7:8443",)),
        ("0.0.0.0:8443", "", ()),
    ],
)
def test_the_default_address_of_the_public_listener(bound, cluster, advertised):
    assert HttpSection().advertised(bound, cluster) == advertised


def test_a_port_on_all_addresses_is_reached_through_loopback():
    reached = map(from_this_machine, ("0.0.0.0:1", "[::]:1", "192.0.2.7:1"))
    assert list(reached) == ["127.0.0.1:1", "[::1]:1", "192.0.2.7:1"]


def test_a_node_on_loopback_gives_no_address_to_other_machines():
    assert is_out_of_reach(ClusterSection(), "127.0.0.1:7800", ["jobs.example.org:7800"])
    assert not is_out_of_reach(ClusterSection(), "127.0.0.1:7800", ["127.0.0.1:7801"])
    assert not is_out_of_reach(ClusterSection(advertise="pc:1"), "127.0.0.1:7800", ["cloud:1"])


def test_the_python_client_blames_a_firewall_only_for_another_machine():
    assert "firewall or router lets port 7800" in unreachable("5f@cloud:7800", "timed out").remedy
    assert "jobd start" in unreachable("5f@127.0.0.1:7800", "refused").remedy
