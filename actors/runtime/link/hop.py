"""Forwards a request from one node to another when the two have no link of their own.

Rules:
1. Only requests make the hop, including those for a stream. Tells and watches don't, so heartbeats
   and consensus always describe direct links.
2. A request is forwarded only over a direct link to the node that its address names. It therefore
   makes at most one hop, and can't go in circles.
3. Bodies and blobs pass through undecoded, and a stream's credit goes from end to end. The node in
   the middle buffers nothing beyond that credit, and needn't know the message types.
4. The receiver sees the node in the middle as the sender.
5. A forwarded request isn't repeated. It fails when a connection to its target breaks.
"""

from __future__ import annotations

from typing import Final

import msgspec

from actors import limits
from actors.errors import ActorUnavailable, Busy
from actors.runtime.codec.envelope import Envelope, Kind
from actors.runtime.codec.values import Blob
from actors.runtime.link.outbound import Outbound, too_many_streams
from actors.runtime.link.peers import Peer
from actors.runtime.messages.address import node_of

_ENCODER: Final = msgspec.msgpack.Encoder()


def forward(outbound: Outbound, source: Peer, asked: Envelope, blobs: tuple[Blob, ...]) -> None:
    """Send a node's request on to the node that it names, or respond with the reason not to."""
    node = node_of(asked.dst)
    target = outbound.peers.processes.get(node)
    try:
        if target is None or not target.is_member:
            raise ActorUnavailable(f"no link to the node {node[:64]}", maybe_executed=False)
        _make_room(outbound, source, target, is_stream=asked.items > 0)
    except (ActorUnavailable, Busy) as error:
        source.window.answered(asked.corr, None)
        outbound.answer_error(source, asked, error)
    else:
        _Hop(outbound, source, target, asked).begin(blobs)


def _make_room(outbound: Outbound, source: Peer, target: Peer, *, is_stream: bool) -> None:
    """Raise Busy if another request would exceed a limit of either link."""
    if is_stream and len(source.outlets) >= limits.STREAMS_PER_PEER:
        raise too_many_streams(f"to {source.node}")
    if len(target.forwarded) >= limits.ASKS_PER_PEER:
        for hop in list(target.forwarded.values()):
            hop.drop_if_abandoned()
    if len(target.forwarded) >= limits.ASKS_PER_PEER:
        raise Busy(
            f"the limit of {limits.ASKS_PER_PEER} forwarded requests to {target.node} is reached"
        )
    lane = target.bulk or target.lane
    if outbound.sockets.of(lane).is_congested(lane, limits.NODE_OUTBOX_BYTES):
        raise Busy(f"{target.node} isn't reading its messages")


class _Hop:
    """One forwarded request, from when it arrives until its whole response has been passed back."""

    def __init__(self, outbound: Outbound, source: Peer, target: Peer, asked: Envelope) -> None:
        self._outbound = outbound
        self._source = source
        self._target = target
        self._asked = asked
        self._number = outbound.next_number()
        self._began_ms = outbound.engine.now_ms()
        self._items = 0
        self._total: int | None = None  # the end of a stream can overtake its large items

    def begin(self, blobs: tuple[Blob, ...]) -> None:
        self._target.forwarded[self._number] = self
        if self._asked.items > 0:
            self._source.outlets[self._asked.corr] = self
        self._send(self._target, self._asked, blobs, corr=self._number, src="")
        self._asked = msgspec.structs.replace(self._asked, body=msgspec.Raw())

    # -- from the target

    def respond(self, response: Envelope, blobs: tuple[Blob, ...]) -> None:
        self._send(self._source, response, blobs, corr=self._asked.corr, dst=self._asked.src)
        if response.kind == Kind.ITEM:
            self._items += 1
        else:
            self._total = response.items
        if self._total is not None and self._items >= self._total:
            self._end()

    def fail(self, error: BaseException) -> None:
        self._end()
        self._outbound.answer_error(self._source, self._asked, error)

    # -- from the source

    def grant(self, items: int, size: int) -> None:
        self._signal(Kind.CREDIT, items=items, size=size)

    def cancel(self) -> None:
        self._end()
        self._signal(Kind.CANCEL)

    def drop_if_abandoned(self) -> None:
        waited_ms = self._outbound.engine.now_ms() - self._began_ms
        if self._source.is_lost or 0 < self._asked.deadline_ms < waited_ms:
            self._end()

    def _end(self) -> None:
        self._target.forwarded.pop(self._number, None)
        self._source.outlets.pop(self._asked.corr, None)
        self._source.window.answered(self._asked.corr, None)

    def _signal(self, kind: Kind, **credit: int) -> None:
        part = self._outbound.encode(kind, corr=self._number, dst=self._asked.dst, **credit)
        self._outbound.send(self._target, part)

    def _send(
        self, to: Peer, envelope: Envelope, blobs: tuple[Blob, ...], **fields: object
    ) -> None:
        own = msgspec.structs.replace(envelope, incarnation=self._outbound.incarnation, **fields)
        self._outbound.send(to, _ENCODER.encode(own), blobs)
