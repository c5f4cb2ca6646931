"""A port of a container that its node publishes, written as `[[ADDRESS:]PORT:]PORT[/PROTOCOL]`."""

from __future__ import annotations

from collections.abc import Iterable
from ipaddress import IPv4Address, ip_address
from typing import Final, NamedTuple

from actors.model.node import NodeRecord

_LOOPBACK: Final = "127.0.0.1"
_ALL: Final = str(IPv4Address(0))


class PublishedPort(NamedTuple):
    """Where the node listens, and the container's port with its protocol that this leads to.

    An empty `port` stands for any free port.
    """

    address: str
    port: str
    inside: str


def published_port(text: str) -> PublishedPort:
    """Read one; without an address it is for the node's machine only."""
    ports, _, protocol = text.partition("/")
    *address, outside, inside = ports.split(":") if ":" in ports else ("", ports)
    return PublishedPort(
        address[0] if address else _LOOPBACK, outside, f"{inside}/{protocol or 'tcp'}"
    )


def addresses_of(ports: Iterable[str], node: NodeRecord) -> list[str]:
    """Return where the ports that a node publishes are reached, except those on free ports."""
    own = [address.rpartition(":")[0] for address in (node.http, node.address)]
    host = next((host for host in own if host and not _is_own(host)), node.name)
    found = (port for port in map(published_port, ports) if port.port)
    return [f"{host if port.address == _ALL else port.address}:{port.port}" for port in found]


def _is_own(host: str) -> bool:
    """Return whether others can't reach a machine by this: each means itself, or all addresses."""
    try:
        address = ip_address(host.strip("[]"))
    except ValueError:
        return host == "localhost"
    return address.is_loopback or address.is_unspecified
