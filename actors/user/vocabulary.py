"""The messages of the links of a process that has or calls user actors.

Packed values pass through unopened. Only the thread that uses a value unpacks it.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

import msgspec

from actors import limits
from actors.errors import TooLarge
from actors.runtime.codec.envelope import BadFrame
from actors.runtime.codec.values import Blob
from actors.runtime.codec.vocabulary import Body, Vocabulary
from actors.user.blueprint import Description
from actors.user.messages import Call, CancelCall, Describe, Forget, Kill, Release
from actors.user.values.packed import Packed, data_of

_ENCODE: Final = msgspec.msgpack.Encoder().encode
_CALL: Final = msgspec.msgpack.Decoder(tuple[str, int, bytes, tuple[tuple[int, int], ...]]).decode
_BYTES: Final = msgspec.msgpack.Decoder(bytes).decode
_OWN: Final = (Call, CancelCall, Describe, Description, Forget, Kill, Release)


class ActorVocabulary(Vocabulary):
    """With `is_shared`, it refuses the values that are too large for a link to a node."""

    def __init__(
        self, more: Iterable[type[msgspec.Struct]] = (), *, is_shared: bool = False
    ) -> None:
        super().__init__([*_OWN, *more])
        self._is_shared = is_shared
        self.expose(Call, "read")  # each method has its own scope
        self.expose(CancelCall, "run")
        self.expose(Describe, "read" if is_shared else "")  # a private link has admitted it
        self.expose(Forget, "read")
        self.expose(Kill, "run")

    def encode(self, value: Any) -> Body:
        """Return what goes over the wire. Raises TypeError, TooLarge."""
        if value.__class__ is Call:
            packed = value.arguments
            body = _ENCODE((value.method, value.number, packed.body, value.stored))
            blobs = packed.blobs and self._sent(packed, f"the arguments of {value.method} have")
            return "Call", msgspec.Raw(body), blobs
        if value.__class__ is Packed:
            blobs = value.blobs and self._sent(value, "the result has")
            return "Packed", msgspec.Raw(_ENCODE(value.body)), blobs
        return super().encode(value)

    def _sent(self, packed: Packed, subject: str) -> tuple[Blob, ...]:
        size, count = packed.size_bytes, len(packed.blobs)
        largest = max(map(len, packed.blobs))
        if self._is_shared and (count > limits.BLOBS_PER_MESSAGE or largest > limits.BLOB_BYTES):
            raise TooLarge(
                f"{subject} {size:,} bytes in {count} large parts, but a node relays at most "
                f"{limits.BLOBS_PER_MESSAGE} parts of {limits.BLOB_BYTES >> 20} MiB each",
                remedy='Make the actor a job, for example with lifetime="detached", or call it '
                "from the process that created it.",
            )
        return tuple(map(data_of, packed.blobs))

    def decode(self, name: str, body: msgspec.Raw, blobs: tuple[Blob, ...] = ()) -> Any:
        """Return the message. Raises BadFrame for an unknown type or a body that is none."""
        try:
            if name == "Packed":
                return Packed(_BYTES(body), blobs)
            if name == "Call":
                method, number, arguments, stored = _CALL(body)
                return Call(method, number, Packed(arguments, blobs), stored)
        except msgspec.MsgspecError as error:
            raise BadFrame(f"not a {name}: {error}") from None
        return super().decode(name, body, blobs)
