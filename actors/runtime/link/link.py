"""A link connects the actors of one process to those of other processes, over ZeroMQ.

A node binds `ROUTER` sockets: over IPC in its private directory for its trusted child processes,
and over TCP for clients, which must be admitted. A connecting process has one neighbour, the node.

Rules:
1. Each side first sends a `HELLO` on each channel (`lane`). Anything earlier gets only a rejection.
   A channel belongs to the identity that the node accepted on it, whatever an envelope claims.
2. Both sides ping every second from the event loop, so that a hung process goes silent. (ZMTP's own
   heartbeats are answered by an I/O thread.) A peer that is silent for `PEER_TIMEOUT_S` is lost.
3. A process whose own tick was late resets its timers before it declares any peer silent.
4. Incoming messages are checked for version, incarnation, sender, size, type and permissions.
   Failures are counted in `refused` and reported, and a request is answered with the error.
5. Messages with blobs use a second connection, the bulk channel, once it is up, so that they don't
   delay other messages. There is no ordering between channels, so streams number their items.

A *private* link joins a user's actor to its caller over a connection that never breaks. It has one
channel, so all messages keep their order. It has no pings, no repeats and no limits on requests,
and whoever opens it says when a peer is lost.

`docs/internals/wire.md` describes how links connect nodes and clients.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

from actors import limits
from actors.errors import ActorUnavailable, DeadLetter, JobdError
from actors.runtime.codec.envelope import Kind
from actors.runtime.codec.hello import Hello
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.engine.cell import TimerHandle
from actors.runtime.engine.engine import Engine
from actors.runtime.engine.future import LoopFuture
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.route import Route
from actors.runtime.link.handshake import Admission, Admit, Introduction, Token
from actors.runtime.link.inbound import Forward, Inbound
from actors.runtime.link.losses import Losses
from actors.runtime.link.mesh import Mesh
from actors.runtime.link.outbound import OnRefused, Outbound, Refusal
from actors.runtime.link.peers import Peer, Peers
from actors.runtime.link.relay import Relay
from actors.runtime.messages.address import node_of
from actors.runtime.messages.principal import Principal
from actors.runtime.messages.signals import Terminated
from actors.runtime.transport.keys import Keys
from actors.runtime.transport.sockets import NODE_LANE, Sockets

__all__ = ["Link", "Refusal"]

_FAREWELL_S: Final = 0.05


class Link:
    """A process's socket with its peers. `ready` has the node's id once the node said hello.

    `node`, `incarnation`: who this process is; a client draws a name of its own for each run.
    `child`: connect to a node that trusts this process. `token`: connect as a client with it, which
    may be empty. Else bind, and admit with `admit(hello) -> Principal`, again at each heartbeat;
    without it everyone is trusted. `on_refused` is told each refusal. `on_node(id)` is called when
    the node is there, again after it was lost. `principal`: to whom it connects, if that is not a
    node but a client like itself, which speaks for nobody else. `key`: what proves its name, if it
    links up more than once; else one is drawn. Without `calls_back` it carries only the calls of
    the processes that link up, and calls to them take another way. `keys`: those of a link that is
    encrypted. `forward` takes the letters of trusted peers that are for other processes. Make it on
    the loop.

    Raises ConfigError when the endpoint can't be bound.
    """

    def __init__(
        self,
        engine: Engine,
        endpoint: str,
        *,
        node: str,
        incarnation: int,
        vocabulary: Vocabulary,
        child: bool = False,
        token: Token | None = None,
        cluster: str = "",
        admit: Admit | None = None,
        on_refused: OnRefused | None = None,
        on_node: Callable[[str], object] | None = None,
        principal: Principal | None = None,
        key: bytes = b"",
        calls_back: bool = True,
        keys: Keys | None = None,
        is_private: bool = False,
        forward: Forward | None = None,
    ) -> None:
        self.engine = engine
        self.node = node
        self.ready: LoopFuture[str] = LoopFuture()
        self._connects = child or token is not None
        self._table = Peers(engine.clock, repeats=not is_private)
        self.peers, self.lanes = self._table.processes, self._table.lanes
        self.sockets = Sockets(
            engine.clock, keys, self.lanes, connects=self._connects, is_private=is_private
        )
        self.outbound = Outbound(
            engine, vocabulary, self._table, self.sockets, node, incarnation, calls_back, on_refused
        )
        self.relay = Relay(self.outbound)
        self.losses = Losses(self.outbound, self.relay)
        self.handshake: Admission | Introduction
        if self._connects:
            self.handshake = Introduction(
                self.outbound,
                self.losses,
                token=token,
                cluster=cluster,
                key=key,
                principal=principal,
                ready=self.ready,
                on_node=on_node,
            )
        else:
            self.handshake = Admission(self.outbound, self.losses, cluster=cluster, admit=admit)
        self.inbound = Inbound(self.outbound, self.losses, self.relay, self.handshake, forward)
        self.endpoint = self.sockets.open(endpoint, self.inbound.on_message, self.losses.lose_lane)
        self._mesh: Mesh | None = None
        self._default_route: Route | None = None
        if token is not None and principal is None and not is_private:
            self._default_route = engine.default_route = self
        self._last_tick_s = engine.clock.monotonic_s()
        self._timer: TimerHandle = engine.call_later(0, self._tick)

    def join(self, mesh: Mesh) -> None:
        """Open the port to other nodes, too."""
        assert isinstance(self.handshake, Admission), "only a link that binds has a port"
        self._mesh = self.handshake.mesh = mesh
        self._default_route = self.engine.default_route = mesh
        self.relay.way_to = mesh.way_to

    @property
    def refused(self) -> int:
        """How many messages and hellos were refused."""
        return self.outbound.refused

    @property
    def refusal(self) -> JobdError | None:
        """Why the node wants no such process."""
        return self.handshake.refusal

    # -- the way to processes behind the node (the engine's default route)

    def carry(self, address: str, letter: Letter) -> None:
        """Send a letter to a process behind the node."""
        peer = self._behind(address)
        if isinstance(peer, Peer):
            self.outbound.carry(peer, address, letter)
        else:
            self.engine.refuse(address, letter, peer)

    def watch(self, address: str, watcher: str) -> None:
        """Watch an address behind the node."""
        peer = self._behind(address)
        if isinstance(peer, Peer):
            self.outbound.watch(peer, address, watcher)
        else:
            cell = self.engine.cells[watcher]
            self.engine.put(cell, Terminated(address, "unknown"), address)

    def _behind(self, address: str) -> Peer | JobdError:
        process = node_of(address)
        if process == self.node:
            return DeadLetter(f"no actor at {address}")
        node = self.lanes.get(NODE_LANE)
        if node is None:
            return self.refusal or ActorUnavailable(
                "this process has no link to its node", maybe_executed=False
            )
        peer = self.peers.get(process)
        if peer is None:
            peer = Peer(Hello(process, 0), via=node)
            self.outbound.add_peer(peer)
        return peer

    # -- liveness

    def _tick(self) -> None:
        self._timer = self.engine.call_later(limits.HEARTBEAT_S, self._tick)
        now_s = self.engine.clock.monotonic_s()
        was_late = now_s - self._last_tick_s > 2 * limits.HEARTBEAT_S
        self._last_tick_s = now_s
        ping = self.outbound.encode(Kind.PING)
        for peer in self._table.neighbours():
            if was_late:
                peer.heard_s = dict.fromkeys(peer.heard_s, now_s)
            if not self.handshake.still_admits(peer) or self.sockets.is_private:
                continue
            for lane, silent_s in peer.silences(now_s):
                if silent_s > peer.timeout_s:
                    self.losses.lose_lane(lane, f"silent for {silent_s:.1f} s")
            for lane in peer.lanes:
                self.sockets.send(lane, ping)  # one that broke is told so
        self._table.shrink_windows()
        self.handshake.tick()
        self.relay.make_up()

    def lose(self, process: str, reason: str) -> None:
        """Part with a process that is known to have ended."""
        self.losses.lose(process, reason)

    def close(self) -> None:
        """Part with every peer; they hear of it at once."""
        self._timer.cancel()
        if self._default_route is not None and self.engine.default_route is self._default_route:
            self.engine.default_route = None
        if self._mesh is not None:
            self._mesh.close()
        neighbours = self._table.neighbours()
        for peer in neighbours:
            self.losses.part_with(peer, "the link was closed")
        if neighbours and not self._connects and not self.sockets.is_private:
            self.sockets.main.flush()
            time.sleep(_FAREWELL_S)  # a connected peer drops whatever it hasn't read by the end
        self.sockets.close()
