"""The text of an invite: `jobdinvite_`, then a length, a MessagePack value and a CRC in base 32.

The text is one word of letters and digits, so a double click selects it and no shell changes it.
The length tells an invite that was cut short from one that was altered. Line breaks and the
quotation marks of mail programs are ignored, because the CRC proves that the rest is whole.
"""

from __future__ import annotations

import base64
import re
import zlib
from typing import Annotated, Final

import msgspec

from actors.errors import InvalidInput

PREFIX: Final = "jobdinvite_"
_NOISE: Final = re.compile(r"""[\s>="'`<\\\u00ad\u200b\u2018\u2019\u201c\u201d\ufeff]+""")
_ALPHABET: Final = re.compile("[a-z2-7]*")
_LENGTH_BYTES: Final = 2
_CRC_BYTES: Final = 4
_COPY_AGAIN: Final = "Copy the whole invite again, or save it in a file and give the file's name."

_Id = Annotated[str, msgspec.Meta(pattern=r"^[0-9a-z]{1,64}\Z")]
_Address = Annotated[
    str, msgspec.Meta(pattern=r"^(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]{1,253}):[0-9]{1,5}\Z")
]
_Bytes32 = Annotated[bytes, msgspec.Meta(min_length=32, max_length=32)]
_Moment = Annotated[int, msgspec.Meta(ge=0, le=253_402_300_799_000)]  # until the year 9999


class _Invite(msgspec.Struct, frozen=True, array_like=True):
    id: _Id
    secret: _Bytes32
    expires_ms: _Moment

    def text(self) -> str:
        """Return the text that its recipient gets."""
        value = msgspec.msgpack.encode(self)
        framed = len(value).to_bytes(_LENGTH_BYTES) + value + zlib.crc32(value).to_bytes(_CRC_BYTES)
        return PREFIX + _letters(framed)


class PersonInvite(_Invite, frozen=True, tag=1):
    """Lets a person log in at one of the `addresses`, whose CA must have this `fingerprint`."""

    fingerprint: _Bytes32
    addresses: Annotated[tuple[_Address, ...], msgspec.Meta(min_length=1)]


class NodeInvite(_Invite, frozen=True, tag=2):
    """A join token with the address and public key of some `nodes`; keyless nodes have no key."""

    nodes: Annotated[tuple[tuple[_Address, bytes], ...], msgspec.Meta(min_length=1)]

    def __post_init__(self) -> None:
        if {len(key) for _, key in self.nodes} not in ({0}, {32}):
            raise ValueError("either all nodes have a key of 32 bytes, or none has a key")

    @property
    def is_encrypted(self) -> bool:
        """Whether the cluster's nodes have keys."""
        return bool(self.nodes[0][1])


def is_invite(text: str) -> bool:
    """Return whether a text is meant as an invite, whole or not."""
    return PREFIX in text.lower()


def parse_person_invite(text: str) -> PersonInvite:
    """Parse the invite for a person. Raises InvalidInput."""
    invite = _parse(text)
    if isinstance(invite, NodeInvite):
        raise InvalidInput(
            "this invite is for a node, not for a person",
            remedy="Use it with `jobd start --join`, or create another with `jobctl invite NAME`.",
        )
    return invite


def parse_node_invite(text: str) -> NodeInvite:
    """Parse the invite for a node. Raises InvalidInput."""
    invite = _parse(text)
    if isinstance(invite, PersonInvite):
        raise InvalidInput(
            "this invite is for a person, not for a node",
            remedy="Use it with `jobctl login`, or create another with `jobctl invite --node`.",
        )
    return invite


def _parse(text: str) -> PersonInvite | NodeInvite:
    _, *found = _NOISE.sub("", text).lower().split(PREFIX)
    if not found:
        raise InvalidInput(
            f"this is not an invite, because it doesn't begin with {PREFIX}",
            remedy="Use the whole text that `jobctl invite` printed.",
        )
    if len(found) > 1:
        raise InvalidInput(f"the text contains {len(found)} invites")
    value = _unframed(found[0])
    try:
        invite: PersonInvite | NodeInvite = msgspec.msgpack.decode(
            value, type=PersonInvite | NodeInvite
        )
    except (msgspec.DecodeError, ValueError, RecursionError):
        raise InvalidInput(
            "this version of JobD can't read the invite",
            remedy="Install the version that the cluster runs.",
        ) from None
    return invite


def _unframed(letters: str) -> bytes:
    """Return the value in the letters after the prefix. Words after its end are ignored."""
    head = letters[:8]
    if not _ALPHABET.fullmatch(head):
        raise _altered()
    length = int.from_bytes(_bytes(head)[:_LENGTH_BYTES]) if len(head) == 8 else 8
    wanted = len(_letters(bytes(_LENGTH_BYTES + length + _CRC_BYTES)))
    if not _ALPHABET.fullmatch(letters[:wanted]):
        raise _altered()
    if len(letters) < wanted:
        raise InvalidInput(
            "the invite is cut short; a mail program may have wrapped it over several lines",
            remedy=_COPY_AGAIN,
        )
    framed = _bytes(letters[:wanted])
    value = framed[_LENGTH_BYTES:-_CRC_BYTES]
    if zlib.crc32(value) != int.from_bytes(framed[-_CRC_BYTES:]):
        raise _altered()
    return value


def _altered() -> InvalidInput:
    return InvalidInput(
        "the invite is damaged: some of its characters are missing or changed", remedy=_COPY_AGAIN
    )


def _letters(data: bytes) -> str:
    return base64.b32encode(data).decode().rstrip("=").lower()


def _bytes(letters: str) -> bytes:
    return base64.b32decode(letters.upper() + "=" * (-len(letters) % 8))
