"""The relay's record of two processes that exchange messages through this node.

Every node between the two has such a record. Each of its two ends names the neighbour that leads to
one process: that client itself, or another node. Both directions thus take the same route, and
whichever link of it is lost, the nodes on either side know whom to tell.
"""

from __future__ import annotations

from collections.abc import Iterator

from actors.runtime.codec.envelope import FIRST
from actors.runtime.codec.header import Header
from actors.runtime.link.peers import Peer
from actors.runtime.transport.wire import Frame, Lane


class End:
    """One process of a contact. `node` is its node, or "" for a client of this one.

    `peer` is None while its node is being searched for, and its messages wait in `held`.
    """

    __slots__ = ("claimed", "held", "lane", "node", "other", "peer", "process")

    def __init__(self, process: str) -> None:
        self.process = process
        self.other: End
        self.node = ""
        self.peer: Peer | None = None
        self.lane: Lane = b""  # to another node: always the same, so that calls keep their order
        self.claimed = Header(FIRST)  # the last header with which its node has vouched for it
        self.held: list[list[Frame]] = []

    def identity(self) -> tuple[str, tuple[str, ...], int]:
        """Return its principal, scopes and incarnation, as its own node has verified them."""
        if self.peer is None or self.peer.principal is None:
            return self.claimed.principal, self.claimed.scopes, self.claimed.incarnation
        name, scopes = self.peer.principal
        return name, tuple(sorted(scopes)), self.peer.incarnation


class Contacts:
    """The contacts of a link. Each peer's `contacts` lists those that it leads to."""

    def __init__(self) -> None:
        self._ends: dict[tuple[str, str], End] = {}

    def find(self, process: str, other: str) -> End | None:
        """Return a process's end of its contact with another."""
        return self._ends.get((process, other))

    def is_open(self, end: End) -> bool:
        """Return whether an end's contact still exists."""
        return self._ends.get((end.process, end.other.process)) is end

    def of(self, peer: Peer) -> Iterator[End]:
        """Yield the ends that a peer leads to. Contacts may close meanwhile."""
        for pair in list(peer.contacts):
            if (end := self._ends.get(pair)) is not None:
                yield end

    def open(self, process: str, other: str) -> End:
        """Add a contact, and return the end of the first process. Neither end has a peer yet."""
        end, opposite = End(process), End(other)
        end.other, opposite.other = opposite, end
        self._ends[other, process] = opposite
        self._ends[process, other] = end
        return end

    def attach(self, end: End, peer: Peer, node: str = "") -> None:
        """Record the neighbour that leads to a process."""
        end.peer, end.node = peer, node
        end.lane = peer.bulk or peer.lane  # calls must not queue ahead of heartbeats
        peer.contacts[end.process, end.other.process] = None

    def close(self, end: End) -> None:
        """Remove a contact."""
        for each in (end, end.other):
            pair = (each.process, each.other.process)
            self._ends.pop(pair, None)
            if each.peer is not None:
                each.peer.contacts.pop(pair, None)
