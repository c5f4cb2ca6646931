"""The private subnets to which this machine is attached, on Linux, macOS and Windows."""

from __future__ import annotations

from collections.abc import Iterable
from ipaddress import IPv4Address, IPv4Interface


def own_interfaces() -> list[IPv4Interface]:
    """Return this machine's private IPv4 addresses with their subnets, including loopback."""
    try:
        import ifaddr

        adapters = ifaddr.get_adapters()
    except (ImportError, OSError):  # in a job's own environment, or in a sandbox
        return []
    addresses = (each for adapter in adapters for each in adapter.ips if each.is_IPv4)
    found = (IPv4Interface(f"{each.ip}/{each.network_prefix}") for each in addresses)
    return [each for each in found if each.network.is_private and each.network.prefixlen]


def is_neighbor(host: str, interfaces: Iterable[IPv4Interface]) -> bool:
    """Return whether a host is an IP address in the subnet of one of these interfaces."""
    try:
        address = IPv4Address(host)
    except ValueError:
        return False
    return any(address in each.network for each in interfaces)
