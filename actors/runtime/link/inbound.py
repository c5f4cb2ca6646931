"""The receiving side of a link: identifies the sender and handles each kind of envelope.

Handlers reject an envelope by raising an exception, and one place decides on the consequences.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from actors import limits
from actors.errors import ActorUnavailable, Busy, DeadLetter, Forbidden, JobdError
from actors.model.trace import is_traceparent
from actors.runtime.codec.envelope import (
    REPEAT,
    BadFrame,
    Envelope,
    Kind,
    decode_error,
    decode_frame,
)
from actors.runtime.codec.header import decode_header
from actors.runtime.codec.hello import decode_hello
from actors.runtime.codec.values import Blob
from actors.runtime.engine.letter import Letter, RemoteLetter
from actors.runtime.engine.outlet import Outlet
from actors.runtime.link.handshake import Admission, Introduction
from actors.runtime.link.hop import forward
from actors.runtime.link.losses import Losses, tell_watcher
from actors.runtime.link.outbound import Outbound, RemoteReply, RemoteSink, too_many_streams
from actors.runtime.link.peers import Peer
from actors.runtime.link.relay import Relay
from actors.runtime.messages.effects import ReplyTo
from actors.runtime.messages.signals import Terminated
from actors.runtime.transport.wire import NOBODY, Frame, Lane

_TERMINATED: Final = Terminated.__name__
_ASK: Final = int(Kind.ASK)
_ERROR: Final = int(Kind.ERROR)
_WATCH_SCOPE: Final = "read"
# What a node may ask that is of no cluster yet, and what it may be asked in turn.
GUEST_ADDRESSES: Final = frozenset({"/formation", "/join"})
Blobs = tuple[Blob, ...]
Forward = Callable[[str, Letter], None]


class Inbound:
    """The receiving side of a link. `handshake` handles senders that aren't peers yet."""

    def __init__(
        self,
        outbound: Outbound,
        losses: Losses,
        relay: Relay,
        handshake: Admission | Introduction,
        forward: Forward | None = None,
    ) -> None:
        self._forward = forward
        self._is_private = outbound.sockets.is_private
        self._outbound = outbound
        self._engine = outbound.engine
        self._vocabulary = outbound.vocabulary
        self._peers = outbound.peers
        self._losses = losses
        self._relay = relay
        self._handshake = handshake
        self._handlers: dict[int, Callable[[Peer, Envelope, Blobs], None]] = {
            int(Kind.ASK): self._on_letter,
            int(Kind.CANCEL): self._on_cancel,
            int(Kind.CREDIT): self._on_credit,
            int(Kind.ERROR): self._on_error,
            int(Kind.GONE): self._on_gone,
            int(Kind.ITEM): self._on_stream,
            int(Kind.PING): self._on_ping,
            int(Kind.REPLY): self._on_reply,
            int(Kind.TELL): self._on_letter,
            int(Kind.WATCH): self._on_watch,
        }

    # -- whose it is

    def on_message(self, lane: Lane, frames: list[Frame]) -> None:
        """Deal with a message of a lane: relay it, or hand its envelopes to their handlers."""
        neighbour = self._peers.lanes.get(lane)
        try:
            if lane == NOBODY:
                raise BadFrame("it chose a routing id")
            if len(frames) < 2 or (
                len(frames) > 2 + limits.BLOBS_PER_MESSAGE and not self._is_private
            ):
                raise BadFrame(f"{len(frames)} frames in a message")
            header = decode_header(frames[0])
            if neighbour is None:
                self._on_first(lane, frames[1])
                return
            neighbour.heard_s[lane] = self._engine.clock.monotonic_s()
            if header.to and header.to != self._outbound.node:
                self._relay.forward(neighbour, header, frames)
                return
            peer = self._handshake.sender(neighbour, header)
            envelopes = decode_frame(frames[1])
        except JobdError as error:
            self._outbound.report(neighbour, "a message", error)
            if neighbour is None:  # if this node dialled it, it tries again
                self._losses.lose_lane(lane, error.message)
            return
        blobs = tuple(frames[2:])
        for envelope in envelopes:
            self._on_envelope(peer, lane, envelope, blobs)

    def _on_first(self, lane: Lane, batch: bytes) -> None:
        """Deal with a batch on a lane that is nobody's, until a hello in it makes it a peer's."""
        self._handshake.check_first(lane, len(batch))
        for envelope in decode_frame(batch):
            peer = self._peers.lanes.get(lane)
            if peer is None:
                self._handshake.on_first(lane, envelope)
            else:
                self._on_envelope(peer, lane, envelope)

    def _on_envelope(
        self, peer: Peer, lane: Lane, envelope: Envelope, blobs: tuple[Blob, ...] = ()
    ) -> None:
        """Deal with an envelope of a peer; what is wrong with it is counted and answered."""
        try:
            handler = self._handlers.get(envelope.kind)
            if handler is None or (envelope.kind == _ERROR and not envelope.corr):
                self._on_other(peer, lane, envelope)
            elif envelope.incarnation == peer.incarnation:
                handler(peer, envelope, blobs)
            else:
                raise BadFrame(
                    f"the message is from incarnation {envelope.incarnation}, not "
                    f"{peer.incarnation}"
                )
        except JobdError as error:
            self._outbound.report(peer, envelope.type or "an envelope", error)
            if envelope.kind == Kind.ASK:
                self._outbound.answer_error(peer, envelope, error)

    # -- what is about the link itself

    def _on_other(self, peer: Peer, lane: Lane, envelope: Envelope) -> None:
        """Deal with a hello or a refusal. Raises BadFrame for any other kind."""
        if envelope.kind == Kind.HELLO:
            if peer.via is None:
                self._handshake.on_hello(lane, decode_hello(envelope.body))
            else:
                self._losses.repeat(peer)  # it has its link again
        elif envelope.kind != _ERROR:
            raise BadFrame(f"the message has the unknown kind {envelope.kind}")
        elif peer.via is None:
            self._handshake.on_refusal(lane, envelope)

    def _on_ping(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        """Do nothing: that it was heard is all, unless something was lost with a connection."""
        if envelope.flags & REPEAT and peer.is_node:
            self._losses.resume(peer)

    def _on_gone(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        """Lose a process: the sender itself, or one behind a node."""
        if not envelope.dst:
            self._losses.lose(peer.node, "it closed its link", ended=True)
            return
        if peer.is_member:
            self._relay.on_gone(peer, envelope)
            return
        behind = self._peers.processes.get(envelope.dst)
        if (
            isinstance(self._handshake, Admission)
            or peer.via is not None
            or peer.principal is not None
        ):
            raise BadFrame("only its node knows of other processes")
        if behind is not None and behind.via is peer:
            error = decode_error(envelope.body)
            self._losses.lose(behind.node, error.message, error)

    # -- for actors of this process

    def _on_letter(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        """Deliver a tell or an ask."""
        source = envelope.src or peer.prefix
        if not source.startswith(peer.prefix):
            raise BadFrame(f"{source[:128]} doesn't belong to {peer.node}")
        if envelope.type == _TERMINATED:
            self._on_terminated(peer, envelope)
            return
        if peer.principal is not None:
            _check_scope(peer, envelope.type, self._vocabulary.scope_of(envelope.type))
        if peer.is_guest:
            _check_guest(peer, self._local(envelope.dst))
        is_here = envelope.dst.startswith(self._outbound.prefix)
        if not is_here and peer.is_member and envelope.kind == _ASK:
            if self._is_new(peer, envelope):
                forward(self._outbound, peer, envelope, blobs)
            return
        message = self._vocabulary.decode(envelope.type, envelope.body, blobs)
        reply: ReplyTo | None = None
        if envelope.kind == _ASK:
            if not self._is_new(peer, envelope):
                return
            reply = self._reply_to(peer, envelope)
        engine = self._engine
        letter = RemoteLetter(
            message,
            reply,
            source,
            engine.now_ms() + envelope.deadline_ms if envelope.deadline_ms > 0 else 0,
            envelope.trace if envelope.trace and is_traceparent(envelope.trace) else None,
        )
        letter.principal = peer.principal
        address = self._local(envelope.dst)
        # A client starts no entity: it may only talk to actors that exist.
        if is_here and (peer.principal is None or address in engine.cells):
            engine.deliver(address, letter)
            if isinstance(reply, Outlet):
                reply.bind(engine.cells.get(address))
        elif is_here:
            there = envelope.dst[:128]
            engine.refuse(there, letter, engine.nobody_at(there))
        elif self._forward is not None and peer.principal is None:
            self._forward(address, letter)
        else:
            elsewhere = DeadLetter(f"{envelope.dst[:128]} is not at {self._outbound.node}")
            engine.refuse(envelope.dst[:128], letter, elsewhere)

    def _local(self, address: str) -> str:
        """Return the address by which this process knows an actor of its own."""
        cells, prefix = self._engine.cells, self._outbound.prefix
        if address not in cells and address.startswith(prefix):
            bare = address[len(prefix) - 1 :]
            if bare in cells:
                return bare
        return address

    def _is_new(self, peer: Peer, envelope: Envelope) -> bool:
        """Return whether to ask a question; a repeated one gets the answer that it was given."""
        seen = peer.window.admit(envelope.corr)
        if isinstance(seen, bytes):
            self._outbound.send(peer, seen)
        elif seen == "expired":
            expired = ActorUnavailable(
                "the response to this repeated request is no longer stored", maybe_executed=True
            )
            self._outbound.answer_error(peer, envelope, expired)
        return seen == "new"

    def _reply_to(self, peer: Peer, envelope: Envelope) -> ReplyTo:
        if envelope.items <= 0:
            return RemoteReply(self._outbound, peer, envelope)
        if len(peer.outlets) >= limits.STREAMS_PER_PEER and not self._is_private:
            raise too_many_streams(f"to {peer.node}")
        sink = RemoteSink(self._outbound, peer, envelope)
        outlet = Outlet(self._engine, sink, envelope.items, envelope.size)
        peer.outlets[envelope.corr] = outlet
        return outlet

    def _on_watch(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        watcher, address = envelope.src, self._local(envelope.dst)
        if not watcher.startswith(peer.prefix):
            raise BadFrame(f"{watcher[:128]} doesn't belong to {peer.node}")
        try:
            _check_scope(peer, "a watch", _WATCH_SCOPE)
            if peer.is_guest:
                _check_guest(peer, address)
            is_new = (watcher, address) not in peer.watched
            if is_new and len(peer.watched) >= limits.WATCHES_PER_PEER:
                raise Busy(
                    f"{peer.node} has reached the limit of {limits.WATCHES_PER_PEER} watches"
                )
        except JobdError as error:  # else the watcher would wait forever
            refused = Terminated(envelope.dst, f"not watched: {error.message}")
            self._outbound.carry(peer, watcher, Letter(refused, None, address))
            raise
        cell = self._engine.cells.get(address)
        if cell is None:
            unknown = Terminated(envelope.dst, "unknown")
            self._outbound.carry(peer, watcher, Letter(unknown, None, address))
            return
        if cell.watchers is None:
            cell.watchers = {}
        cell.watchers[watcher] = None
        peer.watched[watcher, address] = None

    # -- for local actors that have asked, watch or read

    def _on_terminated(self, peer: Peer, envelope: Envelope) -> None:
        message: Terminated = self._vocabulary.decode(envelope.type, envelope.body)
        if not message.address.startswith(peer.prefix):
            raise BadFrame(f"{message.address[:128]} doesn't belong to {peer.node}")
        tell_watcher(self._engine, peer, self._local(envelope.dst), message)

    def _on_reply(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        reply, *_ = peer.asked.pop(envelope.corr, (None,))
        if reply is None:
            self._on_stream(peer, envelope, blobs)
            return
        try:
            reply.set(self._vocabulary.decode(envelope.type, envelope.body, blobs))
        except BadFrame as error:
            reply.fail(error)
            raise

    def _on_error(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        reply, *_ = peer.asked.pop(envelope.corr, (None,))
        if reply is None:
            self._on_stream(peer, envelope, blobs)
        else:
            reply.fail(decode_error(envelope.body))

    def _on_stream(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        """Pass on an item or the end of a stream; its last items may come behind its end."""
        stream = peer.streams.get(envelope.corr)
        if stream is None:
            forwarded = peer.forwarded.get(envelope.corr)
            if forwarded is not None:
                forwarded.respond(envelope, blobs)
            return  # otherwise its reader, or the asker of a question, has given up
        try:
            if envelope.kind == Kind.ERROR:
                stream.end(envelope.items, None, decode_error(envelope.body))
            else:
                value = self._vocabulary.decode(envelope.type, envelope.body, blobs)
                if envelope.kind == Kind.REPLY:
                    stream.end(envelope.items, value, None)
                else:
                    size = len(memoryview(envelope.body)) + sum(map(len, blobs))
                    stream.item(envelope.items, value, size)
        except BadFrame as error:
            stream.upstream.cancel()
            stream.end(0, None, error)
            raise
        finally:
            if stream.is_over:
                peer.streams.pop(envelope.corr, None)

    def _on_credit(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        if envelope.items < 0 or envelope.size < 0:
            raise BadFrame("the peer granted a negative credit for a stream")
        outlet = peer.outlets.get(envelope.corr)
        if outlet is not None:
            outlet.grant(envelope.items, envelope.size)

    def _on_cancel(self, peer: Peer, envelope: Envelope, blobs: Blobs) -> None:
        outlet = peer.outlets.pop(envelope.corr, None)
        if outlet is not None:
            peer.window.answered(envelope.corr, None)
            outlet.cancel()


def _check_scope(peer: Peer, what: str, scope: str | None) -> None:
    """Refuse what a client may not send. Raises Forbidden."""
    principal = peer.principal
    if principal is not None and (scope is None or (scope and not principal.may(scope))):
        needs = f"needs the scope {scope}" if scope else "is not open to clients"
        raise Forbidden(f"{what[:64] or 'a plain value'} {needs}")


def _check_guest(peer: Peer, address: str) -> None:
    """Refuse what a node may not ask that is of no cluster, or of one that this is not of yet."""
    if address not in GUEST_ADDRESSES:
        raise Forbidden(f"{peer.node} is not a member: {address[:128]} is not for guests")
