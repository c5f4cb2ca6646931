"""The sending side of a link: requests, responses, streams and watches.

A request is kept until it is answered, so that it can be resent after a broken connection. `losses`
decides what happens to the request if its peer is lost.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import count
from typing import Any, Final, NamedTuple

import msgspec

from actors import limits
from actors.errors import Busy, JobdError, TooLarge
from actors.runtime.codec.envelope import FIRST, Envelope, Kind, encode_error, frame_of
from actors.runtime.codec.hello import Hello, encode_hello
from actors.runtime.codec.values import Blob
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.engine.engine import Engine
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.outlet import Outlet
from actors.runtime.engine.stream import Stream
from actors.runtime.link.peers import Peer, Peers
from actors.runtime.messages.address import SCHEME
from actors.runtime.messages.signals import Terminated
from actors.runtime.transport.origin import Origin
from actors.runtime.transport.sockets import Sockets
from actors.runtime.transport.wire import Lane

_TELL: Final = int(Kind.TELL)
_ASK: Final = int(Kind.ASK)
_REPLY: Final = int(Kind.REPLY)
_ERROR: Final = int(Kind.ERROR)
_ITEM: Final = int(Kind.ITEM)
_ENCODER: Final = msgspec.msgpack.Encoder()


class Refusal(NamedTuple):
    """What was refused to whom, for the audit log: the name of a message type, or "hello"."""

    process: str
    principal: str
    what: str
    error: JobdError


OnRefused = Callable[[Refusal], object]


class Outbound:
    """Sends in the name of a process, `node`, to its peers.

    Without `calls_back` a neighbour only gets answers: what is for its actors takes another way.
    """

    def __init__(
        self,
        engine: Engine,
        vocabulary: Vocabulary,
        peers: Peers,
        sockets: Sockets,
        node: str,
        incarnation: int,
        calls_back: bool,
        on_refused: OnRefused | None,
    ) -> None:
        self.engine = engine
        self.vocabulary = vocabulary
        self.peers = peers
        self.sockets = sockets
        self.node = node
        self.incarnation = incarnation
        self.prefix = f"{SCHEME}{node}/"
        self.refused = 0
        self._calls_back = calls_back
        self._on_refused = on_refused
        self._numbers = count(1)  # of questions: never used twice in an incarnation

    def absolute(self, address: str) -> str:
        """Return the address by which other processes know an actor of this one."""
        return f"{SCHEME}{self.node}{address}" if address.startswith("/") else address

    def add_peer(self, peer: Peer, lane: Lane | None = None, *, keeps_route: bool = False) -> None:
        """Add a peer, and send letters for its process there. A neighbour comes with a lane.

        With `keeps_route`, those letters stay on their present way, if they have one.
        """
        self.peers.add(peer)
        peer.route = _Way(self, peer)
        if lane is not None:
            self.peers.add_lane(peer, lane)
        if lane is None or keeps_route:  # a link of its own goes before the way through the node
            self.engine.routes.setdefault(peer.node, peer.route)
        elif self._calls_back:
            self.engine.routes[peer.node] = peer.route

    def origin(self, lane: Lane) -> Origin:
        """Return where a lane comes from, also one whose first message is being handed over."""
        peer = self.peers.lanes.get(lane)
        return peer.origin if peer is not None else self.sockets.of(lane).origin

    def next_number(self) -> int:
        """Return the number of a new request."""
        return next(self._numbers)

    # -- envelopes

    def encode(self, kind: Kind, **fields: Any) -> bytes:
        """Return an encoded envelope of this process."""
        return _ENCODER.encode(Envelope(FIRST, int(kind), incarnation=self.incarnation, **fields))

    def send(self, peer: Peer, part: bytes, blobs: tuple[Blob, ...] = ()) -> None:
        """Send an encoded envelope; when the peer was lost, to the same process that came after."""
        if peer.is_lost:
            after = self.peers.processes.get(peer.node)
            if after is None or after.incarnation != peer.incarnation:
                return
            peer = after
        hop = peer.via or peer
        if not blobs:
            self.sockets.of(hop.lane).send(hop.lane, peer.header, part)
            return
        lane = hop.bulk or hop.lane
        self.sockets.of(lane).send_message(lane, [peer.header, frame_of([part]), *blobs])

    def say_hello(self, lane: Lane, hello: Hello) -> None:
        """Send this process's hello. The other side would drop a blob that came before it."""
        self.sockets.send(lane, self.encode(Kind.HELLO, body=encode_hello(hello)))
        self.sockets.of(lane).end_batches(lane)

    def say_refused(self, lane: Lane, error: JobdError) -> None:
        """Tell the process on a lane why it is refused."""
        self.sockets.send(lane, self.encode(Kind.ERROR, body=encode_error(error)))

    def answer(
        self, asked: Envelope, kind: int, body: msgspec.Raw, name: str = "", items: int = 0
    ) -> bytes:
        """Return an encoded answer to a question. By position, which takes a third of the time."""
        there, here = asked.src, asked.dst
        envelope = Envelope(
            FIRST, kind, 0, asked.corr, there, here, 0, None, name, body, self.incarnation, items
        )
        return _ENCODER.encode(envelope)

    def answer_error(self, peer: Peer, asked: Envelope, error: BaseException) -> None:
        """Answer a question with an error."""
        self.send(peer, self.answer(asked, _ERROR, encode_error(error)))

    def report(self, peer: Peer | None, what: str, error: JobdError, process: str = "") -> None:
        """Count a refusal, and report it. `process`: the name that a non-peer gives itself."""
        self.refused += 1
        if self._on_refused is not None:
            principal = peer.principal.name if peer is not None and peer.principal else ""
            name = peer.node if peer is not None else process[:64]
            self._on_refused(Refusal(name, principal, what[:64], error))

    # -- letters

    def carry(self, peer: Peer, address: str, letter: Letter) -> None:
        """Send a letter. A tell that another node has no room for is given up."""
        engine, message, reply = self.engine, letter.message, letter.reply
        if (
            peer.is_node
            and reply is None
            and self.sockets.of(peer.lane).is_congested(peer.lane, limits.NODE_OUTBOX_BYTES)
        ):
            peer.dropped += 1
            return
        if message.__class__ is Terminated:
            peer.watched.pop((address, message.address), None)
            message = Terminated(self.absolute(message.address), message.reason)
        try:
            name, raw, blobs = self.vocabulary.encode(message)
        except (TypeError, TooLarge) as error:
            engine.refuse(address, letter, error)
            return
        number = items = size = 0
        if reply is not None:
            is_stream = reply.__class__ is Outlet
            if not self.sockets.is_private and (full := _full(peer, is_stream=is_stream)):
                engine.refuse(address, letter, full)
                return
            number = next(self._numbers)
            if isinstance(reply, Outlet):
                stream = reply.sink
                assert isinstance(stream, Stream), "only its own asks leave a process"
                items, size = stream.credit
                stream.upstream = _Upstream(self, peer, number, address)
                peer.streams[number] = stream
        deadline_ms = letter.deadline_ms
        envelope = Envelope(
            FIRST,
            _TELL if reply is None else _ASK,
            0,
            number,
            address,
            self.absolute(letter.sender) if letter.sender else "",
            max(1, deadline_ms - engine.now_ms()) if deadline_ms else 0,
            letter.trace,
            name,
            raw,
            self.incarnation,
            items,
            size,
        )
        part = _ENCODER.encode(envelope)
        if reply is not None and not items:
            peer.asked[number] = (reply, part, blobs)
        self.send(peer, part, blobs)

    def watch(self, peer: Peer, address: str, watcher: str) -> None:
        """Ask a peer to tell when an address there ends."""
        peer.watches[watcher, address] = None
        self.send(peer, self.encode(Kind.WATCH, dst=address, src=self.absolute(watcher)))

    def repeat(self, peer: Peer) -> None:
        """Repeat the unanswered requests, and the watches, so that an end is reported again."""
        _forget_expired(peer)
        for _reply, part, blobs in list(peer.asked.values()):
            self.send(peer, part, blobs)
        for watcher, address in list(peer.watches):
            self.watch(peer, address, watcher)


class _Way:
    """The engine's `Route` to a peer."""

    __slots__ = ("carry", "watch")

    def __init__(self, outbound: Outbound, peer: Peer) -> None:
        self.carry = partial(outbound.carry, peer)
        self.watch = partial(outbound.watch, peer)


def too_many_streams(where: str) -> Busy:
    """Return the error for a stream beyond the limit. `where` is "to" or "from" a process."""
    return Busy(
        f"the limit of {limits.STREAMS_PER_PEER} streams {where} is reached",
        remedy="close streams that you no longer read, or use a second client",
    )


def _full(peer: Peer, *, is_stream: bool) -> Busy | None:
    """Return an error if there is no room for another request."""
    if is_stream and len(peer.streams) >= limits.STREAMS_PER_PEER:
        return too_many_streams(f"from {peer.node}")
    if len(peer.asked) >= limits.ASKS_PER_PEER:
        _forget_expired(peer)
        if len(peer.asked) >= limits.ASKS_PER_PEER:
            return Busy(
                f"the limit of {limits.ASKS_PER_PEER} pending requests to {peer.node} is reached",
                remedy="try again when some of them have finished",
            )
    return None


def _forget_expired(peer: Peer) -> None:
    """Forget questions whose asker has given up."""
    gone = [number for number, (reply, *_) in peer.asked.items() if getattr(reply, "done", 0)]
    for number in gone:
        del peer.asked[number]


class _Upstream:
    """The way from the reader of a stream to a producer in another process."""

    def __init__(self, outbound: Outbound, peer: Peer, number: int, address: str) -> None:
        self._outbound = outbound
        self._peer = peer
        self._number = number
        self._address = address

    def grant(self, items: int, size: int) -> None:
        self._send(Kind.CREDIT, items=items, size=size)

    def cancel(self) -> None:
        self._peer.streams.pop(self._number, None)
        self._send(Kind.CANCEL)

    def _send(self, kind: Kind, **credit: int) -> None:
        part = self._outbound.encode(kind, corr=self._number, dst=self._address, **credit)
        self._outbound.send(self._peer, part)


class RemoteReply:
    """The ReplyTo of a question from a peer."""

    __slots__ = ("_asked", "_outbound", "_peer", "done")

    def __init__(self, outbound: Outbound, peer: Peer, asked: Envelope) -> None:
        self._outbound = outbound
        self._peer = peer
        self._asked = asked
        self.done = False

    def set(self, value: Any = None) -> None:
        """Answer with a value; one that can't be encoded is answered by that error."""
        try:
            name, raw, blobs = self._outbound.vocabulary.encode(value)
        except (TypeError, TooLarge) as error:
            self.fail(error)
        else:
            self._answer(_REPLY, raw, name, blobs)

    def fail(self, error: BaseException) -> None:
        """Answer with an error."""
        self._answer(_ERROR, encode_error(error))

    def _answer(
        self, kind: int, body: msgspec.Raw, name: str = "", blobs: tuple[Blob, ...] = ()
    ) -> None:
        if not self.done:
            self.done = True
            part = self._outbound.answer(self._asked, kind, body, name)
            is_kept = not blobs and len(part) <= limits.VALUE_BYTES
            self._peer.window.answered(self._asked.corr, part if is_kept else None)
            self._outbound.send(self._peer, part, blobs)


class RemoteSink:
    """The way to a stream's reader in another process; see `Outlet`."""

    def __init__(self, outbound: Outbound, peer: Peer, asked: Envelope) -> None:
        self._outbound = outbound
        self._peer = peer
        self._asked = asked

    def item(self, number: int, value: Any) -> int:
        """Send an item and return its size in bytes. Raises TypeError, TooLarge."""
        name, raw, blobs = self._outbound.vocabulary.encode(value)
        part = self._outbound.answer(self._asked, _ITEM, raw, name, number)
        self._outbound.send(self._peer, part, blobs)
        return len(memoryview(raw)) + sum(map(len, blobs))

    def end(self, sent: int, value: Any, error: BaseException | None) -> None:
        """Send the end, behind so many items."""
        self._peer.outlets.pop(self._asked.corr, None)
        self._peer.window.answered(self._asked.corr, None)
        kind, name, blobs = _REPLY, "", ()
        try:
            if error is None:
                name, body, blobs = self._outbound.vocabulary.encode(value)
        except (TypeError, TooLarge) as failure:
            error = failure
        if error is not None:
            kind, body = _ERROR, encode_error(error)
        part = self._outbound.answer(self._asked, kind, body, name, sent)
        self._outbound.send(self._peer, part, blobs)
