"""Both sides of a link's handshake: connecting to a node, and admitting a process.

Rules:
1. A process's identity is the one that the node accepted on the channel. A process chooses its own
   name, and no other process can use that name while the node still remembers the first. The key in
   the first hello tells them apart. A name that is derived from a key needs that key on every node.
2. A process that sends a hello with the same key on another channel continues on that channel. A
   hello with another incarnation counts as a new process.
3. Admission is checked again at every heartbeat, so a revoked or expired token closes the link.
4. A token that may not have reached this node yet (`NotKnownYet`) is checked once more before it is
   rejected.

`mesh` has the rules for links between nodes.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable
from typing import Final

import msgspec

from actors import limits
from actors.errors import (
    Busy,
    ConfigError,
    Conflict,
    InvalidInput,
    JobdError,
    Unauthenticated,
)
from actors.runtime.codec.envelope import BadFrame, Envelope, Kind, decode_error, error_code
from actors.runtime.codec.header import Header
from actors.runtime.codec.hello import (
    BULK,
    Hello,
    HelloFirst,
    agreed_version,
    decode_hello,
    has_borrowed_name,
)
from actors.runtime.engine.future import LoopFuture
from actors.runtime.link.losses import Losses
from actors.runtime.link.mesh import Mesh
from actors.runtime.link.outbound import Outbound
from actors.runtime.link.peers import Peer
from actors.runtime.messages.principal import Principal
from actors.runtime.transport.origin import Origin
from actors.runtime.transport.sockets import BULK_LANE, NODE_LANE
from actors.runtime.transport.wire import Lane

__all__ = [
    "Admission",
    "Admit",
    "HelloFirst",
    "Introduction",
    "NotKnownYet",
    "Token",
]

Admit = Callable[[Hello], Principal | None]  # None for a process that is trusted
# The text, or what is asked for it before each hello: None while it must not be sent.
Token = str | Callable[[], str | None]
_KEY_BITS: Final = 128
_NAME: Final = re.compile(r"[a-z0-9][a-z0-9._-]{0,62}")


class NotKnownYet(Unauthenticated):
    """A token that is not known here; `catch_up` returns once it would be, if there is one."""

    def __init__(
        self, message: str, *, remedy: str, catch_up: Callable[[], Awaitable[None]]
    ) -> None:
        super().__init__(message, remedy=remedy)
        self.catch_up = catch_up


class Admission:
    """Lets clients and children in at a port that this process has bound.

    `admit` raises what a client is refused with; without it everyone is trusted. `mesh` lets other
    nodes in, where there is one.
    """

    def __init__(
        self,
        outbound: Outbound,
        losses: Losses,
        *,
        cluster: str,
        admit: Admit | None,
    ) -> None:
        self.mesh: Mesh | None = None
        self.refusal = None  # nobody is asked to let this process in
        self._outbound = outbound
        self._peers = outbound.peers
        self._losses = losses
        self._callers = outbound.sockets.callers
        self._keys = outbound.sockets.keys
        self._admit = admit
        self._looking: set[asyncio.Task[None]] = set()  # for tokens that may be known in a moment
        self._hello = Hello(outbound.node, outbound.incarnation, role="node", cluster=cluster)

    def tick(self) -> None:
        """Close the connections that have sent nothing."""
        self._callers.tick()

    def check_first(self, lane: Lane, size: int) -> None:
        """Raise BadFrame for a batch that is too large from somebody who is not a peer yet."""
        is_dialled = self.mesh is not None and self.mesh.has_dialled(lane)
        if size > limits.HELLO_BYTES and not is_dialled:
            self._outbound.say_refused(lane, HelloFirst("it has not said hello"))
            raise BadFrame(
                f"the peer's first message has {size} bytes; the limit is {limits.HELLO_BYTES}"
            )

    def on_first(self, lane: Lane, envelope: Envelope) -> None:
        """Deal with an envelope on a lane that is nobody's yet. Raises BadFrame."""
        if self.mesh is not None and self.mesh.has_dialled(lane):
            self.mesh.on_first(lane, envelope)
        elif envelope.kind == Kind.HELLO:
            self.on_hello(lane, decode_hello(envelope.body))
        else:
            error = HelloFirst("it has not said hello")
            self._outbound.say_refused(lane, error)
            raise error

    def on_hello(self, lane: Lane, hello: Hello) -> None:
        """Let a process in, or refuse it."""
        if hello.role == "node" and self.mesh is not None:
            self.mesh.on_hello(lane, hello)
            return
        origin = self._outbound.origin(lane)
        try:
            self._let_in(lane, hello, origin)
        except NotKnownYet as error:
            task = asyncio.ensure_future(self._look_again(lane, hello, origin, error))
            self._looking.add(task)
            task.add_done_callback(self._looking.discard)
        except JobdError as error:
            self._refuse(lane, hello, error)

    def on_refusal(self, lane: Lane, envelope: Envelope) -> None:
        """Lose a dialled lane whose node refuses this one. Nobody else can refuse it."""
        if self.mesh is not None:
            self.mesh.on_refusal(lane, envelope)

    async def _look_again(
        self, lane: Lane, hello: Hello, origin: Origin, error: NotKnownYet
    ) -> None:
        try:
            await error.catch_up()
            self._let_in(lane, hello, origin)
        except JobdError as refusal:
            self._refuse(lane, hello, refusal)

    def _let_in(self, lane: Lane, hello: Hello, origin: Origin) -> None:
        principal = self._check(lane, hello, origin)
        self._outbound.say_hello(lane, msgspec.structs.replace(self._hello, lane=hello.lane))
        self._callers.said_hello(origin)
        known = self._peers.processes.get(hello.node)
        if known is None or not known.is_same(hello):
            self._losses.lose(hello.node, "it was restarted")
            self._outbound.add_peer(Peer(hello, principal=principal, origin=origin), lane)
            return
        before = known.bulk if hello.lane else known.lane
        self._peers.add_lane(known, lane, is_bulk=bool(hello.lane))
        if before is not None and before != lane:
            self._losses.lose_lane(before, "it has another connection")

    def _refuse(self, lane: Lane, hello: Hello, error: JobdError) -> None:
        self._outbound.report(None, "hello", error, hello.node)
        self._outbound.say_refused(lane, error)

    def _check(self, lane: Lane, hello: Hello, origin: Origin) -> Principal | None:
        """Return who it is; None for one that is trusted. Raises the refusal."""
        agreed_version(hello)
        if hello.cluster and hello.cluster != self._hello.cluster:
            raise ConfigError(
                f"{self._outbound.node} doesn't belong to cluster {hello.cluster[:64]}"
            )
        self._peers.check_lane(lane, hello.node)
        known = self._peers.processes.get(hello.node)
        if hello.lane and not (known is not None and known.is_same(hello)):
            raise HelloFirst("a bulk channel was opened without a main channel")
        if self._admit is None:
            return None
        if self._keys is not None:
            self._keys.check(origin.key, "client")
        if not _NAME.fullmatch(hello.node) or hello.node == self._outbound.node:
            raise InvalidInput(
                f"{hello.node[:64]!r} is invalid or reserved: a client needs another name"
            )
        last = self._peers.last_hello(hello.node)
        if (last is not None and last.key != hello.key) or has_borrowed_name(hello):
            raise Conflict(f"{hello.node} is another process's name")
        if known is None and len(self._peers.processes) >= limits.CLIENTS:
            raise Busy(
                f"the limit of {limits.CLIENTS} clients is reached",
                remedy="close clients that you no longer use, or connect to another node",
            )
        return self._admit(hello)

    def sender(self, neighbour: Peer, header: Header) -> Peer:
        """Return whose batch it is. Raises BadFrame: here everyone speaks for himself."""
        if header.source not in ("", neighbour.node):
            raise BadFrame(f"{neighbour.node} sent a message in the name of {header.source[:64]!r}")
        return neighbour

    def still_admits(self, peer: Peer) -> bool:
        """Return whether a neighbour may stay; one that may not is told, and lost."""
        if peer.is_node and self.mesh is not None:
            return self.mesh.still_admits(peer)
        if self._admit is None or peer.principal is None:
            return True
        try:
            if self._keys is not None:
                self._keys.check(peer.origin.key, "client")
            principal = self._admit(peer.hello)
        except JobdError as error:
            self._losses.expel(peer, error)
            return False
        peer.principal = principal
        return True


class Introduction:
    """Introduces this process to the node that it connects to, again where that forgot it.

    `token`: a client's, None for a child. `key`: what proves its name, drawn if it is empty.
    `principal`: what its node may do, if that is a client like itself. `ready` has the node's id
    once that has answered, `refusal` why it wants no such process. `on_node(id)` is called when the
    node is there, again after it was lost.
    """

    def __init__(
        self,
        outbound: Outbound,
        losses: Losses,
        *,
        token: Token | None,
        cluster: str,
        key: bytes,
        principal: Principal | None,
        ready: LoopFuture[str],
        on_node: Callable[[str], object] | None,
    ) -> None:
        self.refusal: JobdError | None = None
        self._outbound = outbound
        self._peers = outbound.peers
        self._losses = losses
        drawn = outbound.engine.rng.getrandbits(_KEY_BITS).to_bytes(_KEY_BITS // 8, "big")
        self._hello = Hello(
            outbound.node,
            outbound.incarnation,
            role="child" if token is None else "client",
            cluster=cluster,
            key=key or drawn,
        )
        self._token = token if callable(token) else lambda: token or ""
        self._principal = principal
        self._ready = ready
        self._on_node = on_node
        self._was_broken = False  # the node knew nobody on the main lane

    def say_hello(self, lane: Lane = NODE_LANE) -> None:
        """Send this process's hello on one of its lanes, if its token may be sent now."""
        token = self._token()
        if token is not None:
            name = BULK if lane == BULK_LANE else ""
            hello = msgspec.structs.replace(self._hello, lane=name, token=token)
            self._outbound.say_hello(lane, hello)

    def tick(self) -> None:
        """Say hello while there is no node."""
        if not self._peers.lanes and self.refusal is None:
            self._outbound.sockets.main.drop(NODE_LANE)  # earlier hellos
            self.say_hello()

    def check_first(self, lane: Lane, size: int) -> None:
        """Accept a batch of any size: this process chose its node."""

    def on_first(self, lane: Lane, envelope: Envelope) -> None:
        """Deal with an envelope on a lane that has no node yet."""
        if envelope.kind == Kind.HELLO:
            self.on_hello(lane, decode_hello(envelope.body))
        elif envelope.kind == Kind.ERROR:
            self.on_refusal(lane, envelope)

    def on_hello(self, lane: Lane, hello: Hello) -> None:
        """Link the node: a new one, a new incarnation, or the same one again."""
        node = self._peers.processes.get(hello.node)
        if hello.lane:
            if node is not None:
                self._peers.add_lane(node, lane, is_bulk=True)
        elif node is not None and node.incarnation == hello.incarnation:
            if self._was_broken:
                self._was_broken = False
                self._losses.resume(node)
        else:
            for known in self._peers.neighbours():
                self._losses.lose(known.node, "it was restarted")
            peer = Peer(hello, principal=self._principal)
            # Someone else's actor may pose as a process that this one already calls.
            self._outbound.add_peer(peer, lane, keeps_route=self._outbound.sockets.is_private)
            self._ready.set(hello.node)
            if self._on_node is not None:
                self._on_node(hello.node)
            if not self._outbound.sockets.is_private:
                self.say_hello(BULK_LANE)

    def on_refusal(self, lane: Lane, envelope: Envelope) -> None:
        """Say hello again if the node has forgotten this process; else it was refused."""
        if error_code(envelope.body) == HelloFirst.code:
            if lane == BULK_LANE:
                self._losses.lose_lane(lane, "its connection was broken")
            else:
                self._was_broken = True
            self.say_hello(lane)
        elif lane != BULK_LANE:
            self.refusal = decode_error(envelope.body)
            self._ready.fail(self.refusal)
            for known in self._peers.neighbours():
                self._losses.lose(known.node, self.refusal.message)

    def sender(self, neighbour: Peer, header: Header) -> Peer:
        """Return whose batch it is, the node's or one's behind it. Raises BadFrame."""
        if not header.source:
            return neighbour
        if neighbour.principal is not None:
            raise BadFrame(f"{neighbour.node} relayed a message, which only a node may do")
        peer = self._peers.processes.get(header.source)
        if peer is not None and peer.via is not neighbour:
            raise BadFrame(
                f"{neighbour.node} relayed a message from {header.source[:64]!r}, which is "
                "connected elsewhere"
            )
        if peer is not None and peer.incarnation not in (0, header.incarnation):
            self._losses.lose(header.source, "it was restarted")
            peer = None
        if peer is None:
            peer = Peer(Hello(header.source, header.incarnation), via=neighbour)
            self._outbound.add_peer(peer)
        peer.incarnation = header.incarnation
        peer.is_elsewhere = bool(header.from_node)
        peer.principal = Principal(header.principal, frozenset(header.scopes))
        return peer

    def still_admits(self, peer: Peer) -> bool:
        """Return True: a node may always stay."""
        return True
