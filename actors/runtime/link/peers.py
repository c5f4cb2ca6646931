"""The table of a link's peer processes and their channels.

This module only keeps records. `losses` decides what to do when a channel is lost, and `handshake`
when a process connects. Rules:
1. A direct neighbour has its own channels. A process that is reached through the node has none, and
   its `via` is the peer that leads to it.
2. Messages are sent on the first main channel, or on the first bulk channel if they have blobs.
   They are accepted on any channel, because two nodes that dial each other have two connections.
3. The name, key and deduplication window of a lost process are kept for a while, so that it can
   reconnect and no other process can take its name. Most such processes have exited, so the window
   soon shrinks to its last requests, which a process may repeat after its machine has slept.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterator
from typing import Any, Final, Protocol

from actors import limits
from actors.errors import Forbidden
from actors.runtime.codec.envelope import FIRST, Envelope
from actors.runtime.codec.header import DIRECT, Header, encode_header
from actors.runtime.codec.hello import Hello, is_newer
from actors.runtime.codec.values import Blob
from actors.runtime.engine.actor import Clock
from actors.runtime.engine.route import Route
from actors.runtime.engine.stream import Stream, Upstream
from actors.runtime.link.dedup import DedupWindow, NoRepeats
from actors.runtime.messages.address import SCHEME
from actors.runtime.messages.effects import ReplyTo
from actors.runtime.messages.principal import Principal
from actors.runtime.transport.origin import UNKNOWN, Origin
from actors.runtime.transport.wire import Lane

_REMEMBERED: Final = 64  # processes that have no link now


class Forwarded(Protocol):
    """A request that this node has forwarded to a peer for another node; see `hop`."""

    def respond(self, response: Envelope, blobs: tuple[Blob, ...]) -> None:
        """Pass a response, or an item of a stream, back to the node that asked."""

    def fail(self, error: BaseException) -> None:
        """End the request with an error."""

    def drop_if_abandoned(self) -> None:
        """Forget the request if its sender no longer waits for the response."""


class Peer:
    """What is known of a process, for one incarnation of it.

    `principal`: what it may do, None for one that is trusted. `is_node`: both ends are nodes.
    `is_guest`: of two nodes, one belongs to no cluster yet. `is_host`: this node dialled it first.
    """

    def __init__(
        self,
        hello: Hello,
        *,
        principal: Principal | None = None,
        via: Peer | None = None,
        origin: Origin = UNKNOWN,
        is_node: bool = False,
        is_guest: bool = False,
        is_host: bool = False,
    ) -> None:
        self.hello = hello
        self.node = hello.node
        self.prefix = f"{SCHEME}{hello.node}/"
        self.incarnation = hello.incarnation
        self.principal = principal
        self.via = via
        self.origin = origin  # of its first lane
        self.is_node = is_node
        self.is_guest = is_guest
        self.is_host = is_host
        self.is_lost = False
        self.route: Route | None = None  # the engine's
        self.header = DIRECT if via is None else encode_header(Header(FIRST, self.node))
        self.is_elsewhere = False  # it is the client of another node
        # For the relay: itself or a process behind it, and a process that this one talks with.
        self.contacts: dict[tuple[str, str], None] = {}
        self.dropped = 0  # tells that were given up because it took no more

        self.lane: Lane = b""  # the first of the main ones
        self.bulk: Lane | None = None  # the first of the bulk ones
        self.mains: list[Lane] = []
        self.bulks: list[Lane] = []
        self.heard_s: dict[Lane, float] = {}  # when something last came on each
        self.timeout_s: float = limits.PEER_TIMEOUT_S  # of silence, until a lane is lost

        # What this process wants of it: questions (who asked, how to repeat it), streams, watches.
        self.asked: dict[int, tuple[ReplyTo, bytes, tuple[Blob, ...]]] = {}
        self.streams: dict[int, Stream[Any]] = {}
        self.forwarded: dict[int, Forwarded] = {}
        self.watches: dict[tuple[str, str], None] = {}  # (watcher here, address there)
        # What it wants of this process.
        self.window: DedupWindow  # from when it is added
        self.outlets: dict[int, Upstream] = {}
        self.watched: dict[tuple[str, str], None] = {}  # (watcher there, address here)

    @property
    def is_member(self) -> bool:
        """Whether it is another node of this node's cluster."""
        return self.is_node and not self.is_guest

    @property
    def lanes(self) -> tuple[Lane, ...]:
        """All of its lanes."""
        return tuple(self.heard_s)

    def silences(self, now_s: float) -> list[tuple[Lane, float]]:
        """Return for how long lanes have been silent.

        Of two nodes both ping every lane. Another neighbour may be heard on any of them.
        """
        if self.is_node:
            return [(lane, now_s - heard_s) for lane, heard_s in self.heard_s.items()]
        return [(self.lane, now_s - max(self.heard_s.values(), default=now_s))]

    def is_same(self, hello: Hello) -> bool:
        """Return whether this hello is of the process that is linked."""
        return (self.incarnation, self.hello.key) == (hello.incarnation, hello.key)


class Peers:
    """The peers by process, and the neighbours among them by lane."""

    def __init__(self, clock: Clock, *, repeats: bool = True) -> None:
        self._new_window = DedupWindow if repeats else NoRepeats
        self._now_s = clock.monotonic_s
        self.processes: dict[str, Peer] = {}
        self.lanes: dict[Lane, Peer] = {}
        self.remembered: OrderedDict[str, tuple[Hello, DedupWindow]] = OrderedDict()
        self._lost_s: dict[str, float] = {}  # of remembered processes whose windows are still whole

    def add(self, peer: Peer) -> None:
        """Add a peer. A process that was here before keeps its window of questions."""
        known = self.remembered.get(peer.node)
        if known is None or is_newer(peer.hello, known[0]):
            known = (peer.hello, self._new_window())
        peer.window = known[1]
        self.processes[peer.node] = peer
        self.remembered[peer.node] = known
        self.remembered.move_to_end(peer.node)
        self._lost_s.pop(peer.node, None)
        if len(self.remembered) > len(self.processes) + _REMEMBERED:
            gone = next((name for name in self.remembered if name not in self.processes), "")
            self.remembered.pop(gone, None)
            self._lost_s.pop(gone, None)

    def add_lane(
        self, peer: Peer, lane: Lane, *, is_bulk: bool = False, is_first: bool = True
    ) -> None:
        """Add a lane to a peer. Messages leave on the first one."""
        among = peer.bulks if is_bulk else peer.mains
        if lane not in among:
            among.insert(0 if is_first else len(among), lane)
        self.lanes[lane] = peer
        peer.heard_s[lane] = self._now_s()
        _choose(peer)

    def check_lane(self, lane: Lane, process: str) -> None:
        """Raise Forbidden for a lane that is another process's."""
        owner = self.lanes.get(lane)
        if owner is not None and owner.node != process:
            raise Forbidden(f"this connection is {owner.node}'s")

    def neighbours(self) -> list[Peer]:
        """Return the peers that have lanes."""
        return list(dict.fromkeys(self.lanes.values()))

    def behind(self, node: Peer) -> Iterator[Peer]:
        """Return the processes that a peer leads to."""
        return (peer for peer in list(self.processes.values()) if peer.via is node)

    def last_hello(self, process: str) -> Hello | None:
        """Return what a process said that is linked, or was not long ago."""
        known = self.remembered.get(process)
        return known[0] if known is not None else None

    def lose_lane(self, peer: Peer, lane: Lane) -> None:
        """Remove a lane from its peer."""
        self.lanes.pop(lane, None)
        peer.heard_s.pop(lane, None)
        for among in (peer.mains, peer.bulks):
            if lane in among:
                among.remove(lane)
        _choose(peer)

    def lose(self, peer: Peer) -> None:
        """Remove a peer, and mark it as lost."""
        del self.processes[peer.node]
        peer.is_lost = True
        self._lost_s[peer.node] = self._now_s()

    def shrink_windows(self) -> None:
        """Free the older responses of the processes that haven't reconnected."""
        before_s = self._now_s() - limits.DEDUP_LOST_S
        for process in [each for each, lost_s in self._lost_s.items() if lost_s <= before_s]:
            del self._lost_s[process]
            if known := self.remembered.get(process):
                known[1].keep_newest(limits.DEDUP_LOST_IDS)


def _choose(peer: Peer) -> None:
    peer.lane = peer.mains[0] if peer.mains else b""
    peer.bulk = peer.bulks[0] if peer.bulks else None
