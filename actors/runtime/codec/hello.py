"""The `HELLO` envelope, which each side of a link sends first on each channel."""

from __future__ import annotations

import hashlib
import re
from typing import Final

import msgspec

from actors.errors import ConfigError
from actors.runtime.codec.envelope import VERSION, BadFrame

MIN_VERSION: Final = 1  # the oldest that this process speaks
BULK: Final = "bulk"  # the lane of frames with blobs; "" is the main one
_DERIVED_NAME: Final = re.compile(r"p-[0-9a-f]{32}")


class Hello(msgspec.Struct, array_like=True, frozen=True):
    """Who speaks, and what it understands. Fields are only ever added at the end.

    `role`: node, child or client. `cluster`: the one that it belongs to or wants, "" for any.
    `token`: a client's. `key`: drawn for each link, so that nobody else can take over its process.
    `proof`: a node's evidence that it is the same node as before, which the runtime doesn't read.
    """

    node: str
    incarnation: int
    min_version: int = MIN_VERSION
    max_version: int = VERSION
    role: str = "child"
    cluster: str = ""
    token: str = ""
    features: tuple[str, ...] = ()  # unused, but keeps the positions of the later fields
    key: bytes = b""
    lane: str = ""
    proof: bytes = b""


class HelloFirst(BadFrame):
    """A lane on which nobody has said hello."""

    code = "hello_first"


_ENCODER: Final = msgspec.msgpack.Encoder()
_DECODER: Final = msgspec.msgpack.Decoder(Hello)


def encode_hello(hello: Hello) -> msgspec.Raw:
    """Return the body of a HELLO envelope."""
    return msgspec.Raw(_ENCODER.encode(hello))


def decode_hello(body: msgspec.Raw) -> Hello:
    """Return the hello of an envelope. Raises BadFrame."""
    try:
        return _DECODER.decode(body)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise BadFrame(f"malformed hello: {error}") from None


def agreed_version(hello: Hello) -> int:
    """Return the highest version that both ends speak. Raises ConfigError when there is none."""
    agreed = min(VERSION, hello.max_version)
    if agreed < max(MIN_VERSION, hello.min_version):
        raise ConfigError(
            f"the peer supports wire versions {hello.min_version} to {hello.max_version},"
            f" but this process supports {MIN_VERSION} to {VERSION}"
        )
    return agreed


def name_of_key(key: bytes) -> str:
    """Return a process name that only the holder of a key can use, even on another node."""
    return f"p-{hashlib.sha256(key).hexdigest()[:32]}"


def has_borrowed_name(hello: Hello) -> bool:
    """Return whether a process uses the name of a key that it doesn't have."""
    return _DERIVED_NAME.fullmatch(hello.node) is not None and hello.node != name_of_key(hello.key)


def is_newer(hello: Hello, known: Hello) -> bool:
    """Return whether another process speaks than before, whose questions have numbers of their own.

    An empty node has no incarnation yet, so only its key tells. What is relayed comes without one.
    """
    if hello.incarnation != known.incarnation:
        return True
    return bool(hello.key) and hello.key != known.key
