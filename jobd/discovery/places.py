"""Parse the places where a node listens: URLs, and the addresses of cluster ports.

An address is `HOST:PORT`, or `KEY@HOST:PORT` for a node with keys. A URL may have a path, below
which a reverse proxy serves the node.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final
from urllib.parse import urlsplit

from actors.errors import InvalidInput
from jobd.discovery.this_machine import is_loopback

_ADDRESS: Final = (
    r"(?:tcp://)?(?:(?P<key>[0-9a-fA-F]{64})@)?"
    r"(?P<host>\[[0-9a-fA-F:]+\]|[^\s:/,\[\]]*):(?P<port>[0-9]{1,5})/?"
)
_ANYWHERE: Final = ("", "0.0.0.0", "[::]")  # noqa: S104 - it is refused


def is_url(place: str) -> bool:
    """Return whether a place is a URL rather than the address of a cluster port."""
    return place.startswith(("http://", "https://"))


def urls_of(text: str) -> tuple[str, ...]:
    """Split a list of URLs at its commas. Raises InvalidInput if it has none."""
    if urls := tuple(url.strip() for url in text.split(",") if url.strip()):
        return urls
    raise InvalidInput(f"{text!r} does not contain a node URL")


def with_scheme(url: str) -> str:
    """Complete a URL that lacks a scheme. It means HTTPS, except on loopback."""
    if "://" in url:
        return url
    return f"{'http' if is_loopback(host_of(url).lower()) else 'https'}://{url}"


def base_url(url: str) -> str:
    """Return the scheme, host, port and path that precede `/api/v1`. Raises InvalidInput."""
    try:
        parts = urlsplit(with_scheme(url))
        is_usable = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    except ValueError:  # its port, or the brackets of an address
        is_usable = False
    if not is_usable or " " in parts.netloc + parts.path or not parts.path.isascii():
        remedy = "Use a URL such as http://127.0.0.1:8080."
        raise InvalidInput(f"{url!r} is not a valid node URL", remedy=remedy)
    path = parts.path.rstrip("/").removesuffix("/api/v1")
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}{path}"


def port_address(text: str) -> str:
    """Return the address of a cluster port in its normal form. Raises InvalidInput."""
    found = re.fullmatch(_ADDRESS, text)
    if found is None or int(found["port"]) > 65_535:
        raise InvalidInput(
            f"{text!r} is not the address of a node",
            remedy="Use HOST:PORT, such as 127.0.0.1:7800.",
        )
    place = f"{found['host'] or '127.0.0.1'}:{found['port']}"
    return f"{found['key'].lower()}@{place}" if found["key"] else place


def host_and_port(place: str) -> str:
    """Return a URL or an address without its scheme, key and path."""
    return place.rpartition("://")[2].partition("/")[0].rpartition("@")[2]


def host_of(place: str) -> str:
    """Return the host of a URL or an address. An IPv6 address keeps its brackets."""
    return re.sub(r":[0-9]*$", "", host_and_port(place))


def is_direct(place: str) -> bool:
    """Return whether a place needs no key, TLS or proxy, like the places that nodes list."""
    return place.removeprefix("http://") == host_and_port(place)


def others_of(nodes: Iterable[Mapping[str, Any]], here: str) -> Iterator[str]:
    """Yield the places of the nodes that the node at `here` has listed, for the same transport.

    Another machine's loopback is not ours, and the address of all interfaces names no machine.
    """
    scheme, kind = ("http://", "http") if is_url(here) else ("", "cluster")
    for node in nodes:
        place = node["addresses"].get(kind, "")
        is_reachable = is_loopback(host_of(here)) or not is_loopback(host_of(place))
        if node["state"] == "up" and is_reachable and host_of(place) not in _ANYWHERE:
            yield scheme + place
