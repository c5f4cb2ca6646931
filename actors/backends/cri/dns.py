"""Choose the DNS servers of a container that has its own network.

By default, containerd copies the machine's resolv.conf. That file often names only a cache on the
machine's loopback address, which such a container can't reach.

The servers behind systemd-resolved or NetworkManager take the place of such a cache.
"""

from __future__ import annotations

from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from typing import Final

from actors.backends.cri.messages import Dns

_FILES: Final = (
    Path("/etc/resolv.conf"),
    Path("/run/systemd/resolve/resolv.conf"),  # these two name the servers behind a local cache
    Path("/run/NetworkManager/no-stub-resolv.conf"),
)


def container_dns() -> Dns | None:
    """Return the machine's DNS settings, or None if a container can reach none of its servers."""
    for file in _FILES:
        with suppress(OSError):
            if (dns := _parse(file.read_text(errors="replace"))).servers:
                return dns
    return None


def _parse(text: str) -> Dns:
    servers: list[str] = []
    searches: list[str] = []
    options: list[str] = []
    for line in text.splitlines():
        match line.partition("#")[0].partition(";")[0].split():
            case ["nameserver", server, *_] if _is_reachable(server):
                servers.append(server)
            case ["search" | "domain", *domains]:
                searches = domains
            case ["options", *more]:
                options += more
    # A resolver asks only the first three servers, and most CNI networks have no IPv6.
    servers.sort(key=lambda server: ":" in server)
    return Dns(tuple(servers), tuple(searches), tuple(options))


def _is_reachable(server: str) -> bool:
    try:
        address = ip_address(server)
    except ValueError:
        return False
    needs_interface = address.version == 6 and address.is_link_local
    return not (address.is_loopback or address.is_unspecified or needs_interface)
