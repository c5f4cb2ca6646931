"""Relays messages from one client to another, through their node or their two nodes.

Rules:
1. A batch is forwarded unchanged. The node only replaces its header with one that names the
   verified sender, so the cost doesn't depend on the number of envelopes. Only a member of the
   cluster may name a sender other than itself, and never one that is connected here.
2. Clients can reach only other clients this way, not nodes or their child processes.
3. Batches for a process that isn't connected here wait while the directory searches for its node.
   They then go to that node, through one voter if there is no link.
4. The contacts of a process are notified when it is lost. They are also notified when it returns on
   another connection, because messages in transit may have been lost. When a connection between two
   nodes breaks, the processes that used it are lost to each other until their next message.
5. A process that isn't reading delays no other process: requests to it are rejected with `Busy`,
   and other messages are dropped. Once it reads again, both sides resend their pending requests, as
   after a broken connection. Dropped tells stay lost.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec

from actors import limits
from actors.errors import ActorUnavailable, Busy, DeadLetter, Forbidden, JobdError
from actors.runtime.codec.envelope import (
    FIRST,
    BadFrame,
    Envelope,
    Kind,
    decode_frame,
    encode_error,
    frame_of,
)
from actors.runtime.codec.header import DIRECT, Header, encode_header
from actors.runtime.engine.future import LoopFuture
from actors.runtime.link.contacts import Contacts, End
from actors.runtime.link.outbound import Outbound
from actors.runtime.link.peers import Peer
from actors.runtime.link.whereabouts import Whereabouts
from actors.runtime.messages.registry import DIRECTORY, FindProcess
from actors.runtime.transport.wire import Frame, Lane

_ENCODER: Final = msgspec.msgpack.Encoder()
_NAME_CHARS: Final = 64
_HELD_OVERHEAD_BYTES: Final = 256  # so that tiny batches are bounded too


class Relay:
    """The way between clients. In a cluster, `way_to(node)` is the neighbour that leads there."""

    def __init__(self, outbound: Outbound) -> None:
        self.way_to: Callable[[str], Peer | None] | None = None
        self.whereabouts = Whereabouts(outbound.peers, outbound.engine.clock)
        self._outbound = outbound
        self._node = outbound.node
        self._peers = outbound.peers.processes
        self._sockets = outbound.sockets
        self._contacts = Contacts()
        self._missed: dict[frozenset[End], End] = {}  # an end of each contact that lost a message
        self._held_bytes = 0

    def forward(self, peer: Peer, header: Header, frames: list[Frame]) -> None:
        """Send a message on to the process that it is for. Raises BadFrame, Forbidden."""
        if peer.principal is None and not (peer.is_member and header.source and header.from_node):
            raise Forbidden("only clients are relayed")
        if len(frames[1]) > limits.ENVELOPE_BYTES:
            raise BadFrame(
                f"the batch has {len(frames[1])} bytes; the limit is {limits.ENVELOPE_BYTES}"
            )
        sender = (header.source if peer.is_member else peer.node)[:_NAME_CHARS]
        to = header.to[:_NAME_CHARS]
        source = self._contacts.find(sender, to)
        if source is None or source.peer is not peer:
            try:
                source = self._connect(peer, sender, to, header)
            except JobdError as error:
                self._say_gone(peer, peer.bulk or peer.lane, to, sender, encode_error(error))
                return
        if peer.is_member:
            source.claimed = header
        if self._has_room(source.other, frames[1:]):
            self._send(source, frames[1:])
        else:
            self._refuse(source, frames[1])

    # -- new contacts

    def _connect(self, peer: Peer, sender: str, to: str, header: Header) -> End:
        """Return the sender's end of a contact that it has made through a peer."""
        from_node = header.from_node if peer.is_member else ""
        if from_node and (sender in self._peers or sender == self._node):
            raise ActorUnavailable(
                f"another process is connected as {sender} to the node {self._node}",
                maybe_executed=False,
            )
        known = self._contacts.find(sender, to)
        if known is not None and known.peer is None:  # each has sent its first message
            self._arrive(known, peer, from_node)
            return known
        if known is not None:
            self._break(known, "it has taken another route")
        way, to_node = self._way(peer, to, header)
        for each in (peer, way):
            if each is not None:
                _check_contacts(each)
        source = self._contacts.open(sender, to)
        self._contacts.attach(source, peer, from_node)
        if way is not None:
            self._contacts.attach(source.other, way, to_node)
        else:
            asked = FindProcess(to, self.whereabouts.last_node(to))
            self._outbound.engine.call_later(0, self._search, source.other, asked)
        return source

    def _way(self, peer: Peer, to: str, header: Header) -> tuple[Peer | None, str]:
        """Return the neighbour that leads to a process, and its node, or None for a search."""
        if peer.is_member and header.to_node != self._node:
            link = self._peers.get(header.to_node)
            if header.from_node != peer.node or link is None or not link.is_member:
                raise _no_link(header.to_node[:_NAME_CHARS])
            return link, link.node
        client = self._peers.get(to)
        if client is not None and client.principal is not None:
            return client, ""
        if client is not None or peer.is_member or self.way_to is None:
            raise self.whereabouts.absence(to)
        return None, ""

    def _search(self, target: End, asked: FindProcess) -> None:
        found = self._outbound.engine.ask(DIRECTORY, asked)
        found.add_done_callback(partial(self._searched, target, found))

    def _searched(self, target: End, found: LoopFuture[str]) -> None:
        if target.peer is not None or not self._contacts.is_open(target):
            return
        assert self.way_to is not None, "only a node of a cluster searches"
        client = self._peers.get(target.process)
        try:
            if client is not None and client.principal is not None:
                self._arrive(target, client, "")
                return
            node = found.get()
            way = self.way_to(node)
            if way is None:
                raise _no_link(node)
            _check_contacts(way)
        except DeadLetter:
            self._end(target, encode_error(self.whereabouts.absence(target.process)))
        except JobdError as error:
            self._end(target, encode_error(error))
        else:
            self._arrive(target, way, node)

    def _arrive(self, target: End, way: Peer, node: str) -> None:
        self._contacts.attach(target, way, node)
        for frames in self._release(target):
            self._send(target.other, frames)

    def _release(self, target: End) -> list[list[Frame]]:
        held, target.held = target.held, []
        self._held_bytes -= sum(map(_held_size, held))
        return held

    # -- the end of contacts

    def lost(self, peer: Peer, error: JobdError, *, ended: bool) -> None:
        """Tell the contacts of a process, or of the processes behind a node, that it is lost."""
        if peer.principal is not None and not ended:
            self.whereabouts.note_loss(peer.node)
        for end in self._contacts.of(peer):
            self._end(end, encode_error(error))

    def resumed(self, peer: Peer) -> None:
        """Tell the contacts of a neighbour that one of its connections has broken."""
        for end in self._contacts.of(peer):
            if peer.is_node:
                self._break(end, "a connection between the nodes was broken")
            else:
                self._send_as(end, Kind.HELLO)

    def on_gone(self, peer: Peer, gone: Envelope) -> None:
        """Pass on a node's news that the process `dst` is lost to its contact `src`."""
        end = self._contacts.find(gone.dst, gone.src)
        if end is not None and end.peer is peer:
            self._end(end, gone.body)

    def _break(self, end: End, reason: str) -> None:
        """End a contact, and tell both of its processes."""
        error = encode_error(ActorUnavailable(f"{end.process}: {reason}", maybe_executed=True))
        self._end(end, error)
        self._tell_gone(end, error)

    def _end(self, end: End, error: msgspec.Raw) -> None:
        """End a contact, and tell the other process that this one is lost."""
        self._contacts.close(end)
        self._missed.pop(frozenset((end, end.other)), None)
        for each in (end, end.other):
            self._release(each)
            if each.peer is not None:
                self.whereabouts.note_node(each.process, each.node or self._node)
        self._tell_gone(end.other, error)

    def _tell_gone(self, end: End, error: msgspec.Raw) -> None:
        if end.peer is not None and not end.peer.is_lost:
            self._say_gone(end.peer, end.lane, end.other.process, end.process, error)

    def _say_gone(self, peer: Peer, lane: Lane, process: str, to: str, error: msgspec.Raw) -> None:
        """Send `GONE` in order with the relayed messages."""
        if not peer.is_node:
            lane, to = peer.lane, ""
        elif lane not in peer.heard_s:
            lane = peer.bulk or peer.lane
        gone = self._outbound.encode(Kind.GONE, dst=process, src=to, body=error)
        self._sockets.of(lane).send_message(lane, [DIRECT, frame_of([gone])])

    # -- sending

    def make_up(self) -> None:
        """Have processes that read again, and those who sent to them, repeat what they wait for."""
        for contact, end in list(self._missed.items()):
            if contact in self._missed and not any(map(self._is_behind, contact)):
                del self._missed[contact]
                self._send_as(end, Kind.HELLO)
                self._send_as(end.other, Kind.HELLO)

    def _is_behind(self, end: End) -> bool:
        return not (self._has_room(end, [b""]) and self._has_room(end, [b"", b""]))

    def _has_room(self, target: End, frames: list[Frame]) -> bool:
        """Return whether a batch and its blobs can be sent to a process now."""
        if target.peer is None:
            return self._held_bytes <= limits.NODE_OUTBOX_BYTES
        lane, size = _lane(target, target.peer, frames), 0
        if target.node:  # a client must never fill the link that the nodes need
            left = limits.OUTBOX_BYTES - limits.NODE_OUTBOX_BYTES - sum(map(len, frames))
            size = max(1, min(limits.NODE_OUTBOX_BYTES // 2, left))
        return not self._sockets.of(lane).is_congested(lane, size)

    def _send(self, source: End, frames: list[Frame]) -> None:
        """Send a batch and its blobs to the other process of a contact."""
        target = source.other
        if not self._contacts.is_open(source):  # an earlier send has overflowed a channel
            return
        if target.peer is None:
            target.held.append(frames)
            self._held_bytes += _held_size(frames)
            return
        to, from_node = (target.process, self._node) if target.node else ("", "")
        route = (source.node or from_node, target.node)
        header = Header(FIRST, to, source.process, *source.identity(), *route)
        lane = _lane(target, target.peer, frames)
        self._sockets.of(lane).send_message(lane, [encode_header(header), *frames])

    def _refuse(self, source: End, batch: bytes) -> None:
        """Answer each question of a batch; only here it is decoded. Raises BadFrame."""
        target = source.other
        why = "isn't reading its messages" if target.peer else "hasn't been found yet"
        busy = Busy(f"{target.node or target.process} {why}")
        error = encode_error(busy)
        for envelope in decode_frame(batch):
            if envelope.kind == Kind.ASK:
                self._send_as(target, Kind.ERROR, corr=envelope.corr, body=error)
            else:
                self._note_missed(source)
        self._outbound.report(source.peer, "a relayed message", busy)

    def _send_as(self, source: End, kind: Kind, **fields: object) -> None:
        """Send an envelope in the name of a process."""
        *_, incarnation = source.identity()
        envelope = Envelope(FIRST, int(kind), incarnation=incarnation, **fields)  # type: ignore[arg-type]
        frames = [frame_of([_ENCODER.encode(envelope)])]
        if self._has_room(source.other, frames):
            self._send(source, frames)
        else:
            self._note_missed(source)

    def _note_missed(self, end: End) -> None:
        if self._contacts.is_open(end):
            self._missed[frozenset((end, end.other))] = end


def _lane(target: End, peer: Peer, frames: list[Frame]) -> Lane:
    if target.node:
        return target.lane
    return peer.bulk if len(frames) > 1 and peer.bulk is not None else peer.lane


def _held_size(frames: list[Frame]) -> int:
    return _HELD_OVERHEAD_BYTES + sum(map(len, frames))


def _no_link(node: str) -> ActorUnavailable:
    return ActorUnavailable(f"no link to the node {node}", maybe_executed=False)


def _check_contacts(peer: Peer) -> None:
    if len(peer.contacts) >= limits.CONTACTS_PER_PEER:
        raise Busy(
            f"{peer.node} has reached the limit of {limits.CONTACTS_PER_PEER} contacts between "
            "processes",
            remedy="call the actors of fewer processes",
        )
