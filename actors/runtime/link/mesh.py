"""The mesh of links between the nodes of a cluster.

A node has one port for both clients and other nodes. It dials every node whose address it knows and
also accepts their connections. Messages use any connection that is up. Rules:
- A node is admitted if it belongs to the same cluster and `admit` knows it. With encryption, it is
  identified by the key that its connection proved. If either node has no cluster yet, each is a
  guest of the other and can reach only `/formation` and `/join`.
- A node's process is identified by its incarnation and a random key. An older incarnation is
  rejected, and so is another process with the name of a linked node. A newer incarnation replaces
  the current one if `admit` accepts it.
- Messages are sent on one connection and accepted on any. The side that notices a broken connection
  makes both sides resend their unanswered requests. Streams end, as on any link.
- Both sides ping each channel from the event loop. A channel is lost after it has been silent for
  the failure timeout, or at once if its connection is known to be closed. After a late tick of this
  process, the silence timers restart.
- A node keeps dialling a target until it is told to forget that target.
- Nothing is queued for a node without a link: tells are dropped, and requests fail at once unless
  another node can forward them (see `hop`). For a node that isn't reading, tells are queued up to
  `NODE_OUTBOX_BYTES` and then dropped.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from actors import limits
from actors.errors import ActorUnavailable, ConfigError, Conflict, Forbidden, JobdError
from actors.runtime.codec.envelope import Envelope, Kind, decode_error
from actors.runtime.codec.hello import Hello, HelloFirst, agreed_version, decode_hello
from actors.runtime.engine.letter import Letter
from actors.runtime.link.dial import Dial, Dials, Target
from actors.runtime.link.losses import Losses, OnDown
from actors.runtime.link.outbound import Outbound
from actors.runtime.link.peers import Peer
from actors.runtime.messages.address import at_node, node_of
from actors.runtime.messages.signals import Terminated
from actors.runtime.transport.curve import Curve
from actors.runtime.transport.origin import Origin
from actors.runtime.transport.wire import Lane

_KEY_BITS: Final = 128  # of what tells two processes of a node apart
# Raises what a node is refused with that says this, its key proved by its connection.
NodeAdmit = Callable[[Hello, bytes], None]
# Raises what a connection is refused with, once, before anything else is looked at.
Vouch = Callable[[Origin], None]


class LinkRow(NamedTuple):
    """What the mesh knows of a node: `state` is up, guest or down; `error`: why it isn't dialled.

    `dropped`: tells given up since it is linked.
    """

    node: str
    address: str
    state: str
    error: str
    dropped: int


class Mesh:
    """The links of one node with the others, over the port of a link, which `join`s it.

    `cluster`: the id of the cluster, "" while there is none. `admit(hello, key)` raises what a node
    is refused with; it is asked again each second. `vouch(origin)` raises what a connection without
    keys is refused with. `on_up(node)` and `on_down(node, reason)` are called for nodes of the
    cluster, `on_guest(node)` for others, and `on_refused(node, error)` when a dialled node refuses
    this one. `proof()` goes into each hello. `silence_s`: the failure timeout.
    `through(address)` names a node that can forward a request to a node without a link.
    """

    def __init__(
        self,
        outbound: Outbound,
        losses: Losses,
        *,
        cluster: str,
        proof: Callable[[], bytes],
        admit: NodeAdmit | None = None,
        vouch: Vouch | None = None,
        on_up: Callable[[str], object] | None = None,
        on_down: OnDown | None = None,
        on_guest: Callable[[str], object] | None = None,
        on_refused: Callable[[str, JobdError], object] | None = None,
        through: Callable[[str], str | None] = lambda _: None,
        silence_s: float = limits.PEER_TIMEOUT_S,
    ) -> None:
        self.cluster = cluster
        self._engine = outbound.engine
        self._outbound = outbound
        self._peers = outbound.peers
        self._losses = losses
        self._callers = outbound.sockets.callers
        self._keys = outbound.sockets.keys
        self._admit = admit
        self._vouch = vouch
        self._on_up = on_up
        self._on_guest = on_guest
        self._on_refused = on_refused
        self._proof = proof
        self._through = through
        self._silence_s = silence_s
        self._key = self._engine.rng.getrandbits(_KEY_BITS).to_bytes(_KEY_BITS // 8, "big")
        self._dials = Dials(self._engine, outbound.sockets, self.say_hello)
        losses.watch_nodes(self._dials, on_down)

    # -- the nodes to dial

    def connect(
        self, node: str, address: str, key: bytes = b"", *, curve: Curve | None = None
    ) -> None:
        """Dial a node at HOST:PORT from now on; again with another address, there too.

        `node`: its id, "" while only the address is known. `key`: its public CURVE key, empty for
        a port without encryption. `curve`: the key pair to come with, by default the link's own.
        """
        if node != self._outbound.node:
            self._dials.connect(node, Target(address, key, curve))

    def forget(self, node: str) -> None:
        """Stop dialling a node, and part with it."""
        reason = "it is not a member any more"
        dial = self._dials.of(node)
        if dial is not None:
            self._dials.stop(dial, reason)
        peer = self._node(node)
        if peer is not None:
            self._losses.part_with(peer, reason)

    def belong(self, cluster: str) -> None:
        """Belong to a cluster from now on: every link is recreated."""
        if cluster != self.cluster:
            self.cluster = cluster
            for peer in self._nodes():
                self._losses.part_with(peer, "this node now belongs to another cluster")

    def close(self) -> None:
        """Stop dialling, and say good-bye to the nodes that were linked that way."""
        for dial in list(self._dials.all):
            if dial.main in self._peers.lanes:
                self._outbound.sockets.send(dial.main, self._outbound.encode(Kind.GONE))
            self._dials.stop(dial, "the link was closed", at_once=False)

    # -- the linked nodes

    def linked(self) -> frozenset[str]:
        """Return the nodes of the cluster that have a link now."""
        return frozenset(peer.node for peer in self._nodes() if not peer.is_guest)

    def guests(self) -> frozenset[str]:
        """Return the linked nodes that may be asked at /formation and /join only."""
        return frozenset(peer.node for peer in self._nodes() if peer.is_guest)

    def node_at(self, address: str) -> str:
        """Return the id of the node that is dialled at an address, "" while it is not known."""
        dial = self._dials.at(address)
        return dial.node if dial is not None else ""

    def rows(self) -> list[LinkRow]:
        """Return a row for each node that is dialled or linked."""
        peers = {peer.node: peer for peer in self._nodes()}
        rows = [
            _row(dial.node, dial.address, peers.pop(dial.node, None), dial.error)
            for dial in self._dials.all
        ]
        return rows + [_row(peer.node, "", peer, "") for peer in peers.values()]

    def _nodes(self) -> list[Peer]:
        return [peer for peer in self._peers.processes.values() if peer.is_node]

    def _node(self, process: str) -> Peer | None:
        """Return the peer that is this node, and not a client by its name."""
        peer = self._peers.processes.get(process)
        return peer if peer is not None and peer.is_node else None

    # -- the route to nodes without a link (the engine's default route)

    def carry(self, address: str, letter: Letter) -> None:
        """Deliver a message for this node itself. Forward or refuse a request; drop a tell."""
        engine, node = self._engine, node_of(address)
        if node == self._outbound.node and address not in engine.cells:
            engine.deliver(address[len(self._outbound.prefix) - 1 :], letter)
        elif letter.reply_to is not None and (middle := self._node(self._through(address) or "")):
            self._outbound.carry(middle, address, letter)
        elif not self._knows(node):
            engine.refuse(address, letter, engine.nobody_at(address))
        elif letter.reply_to is not None:
            letter.fail(ActorUnavailable(f"no link to the node {node}", maybe_executed=False))

    def way_to(self, node: str) -> Peer | None:
        """Return the link to a member, or else to a voter that has one."""
        way = self._node(node) or self._node(self._through(at_node(node, "/")) or "")
        return way if way is not None and way.is_member else None

    def watch(self, address: str, watcher: str) -> None:
        """Tell the watcher that nobody is there."""
        reason = "unavailable: no link" if self._knows(node_of(address)) else "unknown"
        self._engine.put(self._engine.cells[watcher], Terminated(address, reason), address)

    def _knows(self, node: str) -> bool:
        hello = self._peers.last_hello(node)
        return self._dials.of(node) is not None or (hello is not None and hello.role == "node")

    # -- hellos

    def say_hello(self, lane: Lane, name: str) -> None:
        """Send this node's hello on the lane of that name."""
        self._outbound.say_hello(lane, self.hello(name))

    def hello(self, name: str) -> Hello:
        """Return what this node says of itself on a lane."""
        return Hello(
            self._outbound.node,
            self._outbound.incarnation,
            role="node",
            cluster=self.cluster,
            key=self._key,
            lane=name,
            proof=self._proof(),
        )

    # -- as the node that is dialled

    def on_hello(self, lane: Lane, hello: Hello) -> None:
        """Let a node in, or refuse it."""
        if self.has_dialled(lane):
            return  # it has answered twice
        origin = self._outbound.origin(lane)
        try:
            self._check_origin(hello, origin)
            is_self = self._is_self(hello)
            if not is_self:
                self._check(lane, hello, origin)
        except JobdError as error:
            self._outbound.report(None, "hello", error, hello.node)
            self._outbound.say_refused(lane, error)
            return
        self._callers.said_hello(origin)
        if is_self:
            self.say_hello(lane, hello.lane)
            return
        self._make_way(hello)
        self.say_hello(lane, hello.lane)
        self._take(lane, hello, origin, is_dialled=False)

    def _check_origin(self, hello: Hello, origin: Origin) -> None:
        """Raise what a connection is refused with."""
        keys = self._keys
        if keys is not None and keys.check(origin.key, "node", "joiner") == "joiner":
            if hello.cluster:
                raise Forbidden("a join token admits only nodes that belong to no cluster yet")
        elif keys is None and self._vouch is not None:
            self._vouch(origin)

    def _check(self, lane: Lane, hello: Hello, origin: Origin) -> None:
        """Raise what a node is refused with."""
        agreed_version(hello)
        if hello.role != "node":
            raise Forbidden(f"{hello.node[:64]} is not a node")
        if hello.cluster and self.cluster and hello.cluster != self.cluster:
            raise ConfigError(
                f"{self._outbound.node} belongs to cluster {self.cluster}, not to"
                f" {hello.cluster[:64]}"
            )
        self._peers.check_lane(lane, hello.node)
        if self._admit is not None:  # first, since it knows more about a copy than the rules below
            self._admit(hello, origin.key)
        last = self._peers.last_hello(hello.node)
        if last is not None and last.role == "node" and hello.incarnation < last.incarnation:
            raise Conflict(
                f"{hello.node} has a newer process: incarnation {last.incarnation}"
                f" has replaced {hello.incarnation}"
            )
        known = self._node(hello.node)
        if (
            known is not None
            and known.incarnation == hello.incarnation
            and known.hello.key != hello.key
        ):
            raise Conflict(
                f"another process is already running as {hello.node}: its data directory was copied"
            )
        if hello.lane and not self._is_known(hello):
            raise HelloFirst("a bulk channel was opened without a main channel")

    def _is_self(self, hello: Hello) -> bool:
        """Return whether this node has dialled itself. Raises Conflict for another of its name."""
        if hello.node != self._outbound.node:
            return False
        if hello.key != self._key:
            raise Conflict(f"two nodes have the id {hello.node[:64]}: a data directory was copied")
        return True

    def still_admits(self, peer: Peer) -> bool:
        """Return whether a node may stay; one that may not is told, and lost."""
        try:
            if self._keys is not None and not (peer.is_guest and peer.is_host):
                roles = ("node", "joiner") if peer.is_guest else ("node",)
                self._keys.check(peer.origin.key, *roles)
            if self._admit is not None:
                self._admit(peer.hello, peer.origin.key)
        except JobdError as error:
            self._losses.expel(peer, error)
            return False
        return True

    # -- as the node that has dialled

    def has_dialled(self, lane: Lane) -> bool:
        """Return whether a lane is one that this node has dialled."""
        return self._dials.on(lane) is not None

    def on_first(self, lane: Lane, envelope: Envelope) -> None:
        """Deal with the answer to a hello on a dialled lane."""
        dial = self._dials.on(lane)
        assert dial is not None, "nobody else is asked here"
        try:
            if envelope.kind == Kind.HELLO:
                self._answered(dial, lane, decode_hello(envelope.body))
            elif envelope.kind == Kind.ERROR and not envelope.corr:
                refusal = decode_error(envelope.body)
                dial.failed(refusal.message, refused=True)
                if self._on_refused is not None:
                    self._on_refused(dial.node, refusal)
        except JobdError as error:
            self._outbound.report(None, "hello", error, dial.node or dial.address)
            dial.failed(error.message, refused=True)

    def _answered(self, dial: Dial, lane: Lane, hello: Hello) -> None:
        """Link a node that was dialled. Raises what it is refused with."""
        # The key is the one that was dialled with: nobody else's would have come this far.
        origin = self._outbound.origin(lane)._replace(key=dial.key if self._keys else b"")
        if self._keys is None and self._vouch is not None:
            self._vouch(origin)
        if self._is_self(hello):
            self._dials.stop(dial, "it is this node itself")
            return
        if dial.node not in ("", hello.node):
            raise Conflict(
                f"expected node {dial.node} at {dial.address}, but found {hello.node[:64]}"
            )
        self._check(lane, hello, origin)
        other = self._dials.of(hello.node, but=dial)
        if other is not None and not other.error:
            other.aim(*dial.targets.values())
            self._dials.stop(dial, "it is dialled elsewhere")
            return
        dial.node = hello.node
        self._make_way(hello)
        self._take(lane, hello, origin, is_dialled=True)
        if not hello.lane:
            dial.answered()
        if other is not None:
            dial.aim(*other.targets.values())
            self._dials.stop(other, "it is dialled elsewhere")

    def on_refusal(self, lane: Lane, envelope: Envelope) -> None:
        """Lose a dialled lane on which the other node refuses this one, or has forgotten it."""
        if self.has_dialled(lane):
            self._losses.lose_lane(lane, decode_error(envelope.body).message)

    # -- both

    def _is_guest(self, hello: Hello) -> bool:
        return not (hello.cluster and self.cluster)

    def _is_known(self, hello: Hello) -> bool:
        """Return whether it is the process that is linked, of the same standing."""
        known = self._node(hello.node)
        return (
            known is not None and known.is_same(hello) and known.is_guest == self._is_guest(hello)
        )

    def _make_way(self, hello: Hello) -> None:
        """Part with an older process of a node, and with a client that took its name."""
        if not self._is_known(hello):
            self._losses.lose(hello.node, "it was restarted")

    def _take(self, lane: Lane, hello: Hello, origin: Origin, *, is_dialled: bool) -> None:
        known = self._node(hello.node)
        if known is not None:
            self._peers.add_lane(known, lane, is_bulk=bool(hello.lane), is_first=not is_dialled)
            return
        is_guest = self._is_guest(hello)
        peer = Peer(hello, origin=origin, is_node=True, is_guest=is_guest, is_host=is_dialled)
        peer.timeout_s = self._silence_s
        self._outbound.add_peer(peer, lane)
        told = self._on_guest if is_guest else self._on_up
        if told is not None:
            told(peer.node)


def _row(node: str, address: str, peer: Peer | None, error: str) -> LinkRow:
    state = "down" if peer is None else "guest" if peer.is_guest else "up"
    return LinkRow(node, address, state, error, peer.dropped if peer is not None else 0)
