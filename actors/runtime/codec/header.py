"""The routing header of a batch: its target process and, once relayed, its source.

A message on a link consists of the ZeroMQ frames `[header] [batch] [blob...]`. The sender names the
target process, or "" for its direct neighbour. A relaying node forwards the other frames without
decoding them, under a new header with the sender's verified identity and permissions. New fields
are only ever appended. `from_node` and `to_node` are sent only for a batch that changes nodes.

`version` is the lowest version that can read the message. A message that needs more than the first
version is never relayed, and goes only to a neighbour that supports it (`agreed_version`).
"""

from __future__ import annotations

from typing import Final

import msgspec

from actors.runtime.codec.envelope import FIRST, VERSION, BadFrame


class Header(msgspec.Struct, array_like=True, frozen=True):
    """Where a batch goes to and where it comes from; what a relay has not stamped is empty."""

    version: int
    to: str = ""
    source: str = ""
    principal: str = ""
    scopes: tuple[str, ...] = ()
    incarnation: int = 0
    from_node: str = ""
    to_node: str = ""


_ENCODER: Final = msgspec.msgpack.Encoder()
_DECODER: Final = msgspec.msgpack.Decoder(Header)


def encode_header(header: Header) -> bytes:
    """Return the frame of a header."""
    return _ENCODER.encode(header if header.from_node else msgspec.structs.astuple(header)[:-2])


DIRECT: Final = encode_header(Header(FIRST))
_DIRECT: Final = Header(FIRST)


def decode_header(frame: bytes) -> Header:
    """Return the header of a frame. Raises BadFrame."""
    if frame == DIRECT:
        return _DIRECT
    try:
        header = _DECODER.decode(frame)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise BadFrame(f"malformed header: {error}") from None
    if not FIRST <= header.version <= VERSION:
        raise BadFrame(f"a message of version {header.version}, this process speaks {VERSION}")
    return header
