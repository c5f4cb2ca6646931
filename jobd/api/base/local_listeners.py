"""The headers by which clients learn of the nodes' listeners for local networks, and use them."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple
from urllib.parse import quote, unquote

LISTENERS_HEADER: Final = "X-JobD-Local"
NO_LISTENERS: Final = "none"  # its value for an empty list, because proxies drop empty headers
NO_RELAY_HEADER: Final = "X-JobD-No-Relay"  # reject the request if another node has its subject


class LocalListener(NamedTuple):
    """A node's id and name, the SHA-256 of its public key in hex, and its addresses as IP:PORT."""

    node: str
    name: str
    key: str
    addresses: tuple[str, ...]


def format_listeners(listeners: Iterable[LocalListener]) -> str:
    """Return the value of the header."""
    rows = ((each.node, each.name, each.key, *each.addresses) for each in listeners)
    return ",".join(" ".join(quote(word, safe=":") for word in row) for row in rows)


def parse_listeners(text: str) -> list[LocalListener]:
    """Return the complete entries in a value of the header."""
    rows = (tuple(map(unquote, row.split(" "))) for row in text.split(","))
    return [LocalListener(row[0], row[1], row[2], row[3:]) for row in rows if row[3:]]
