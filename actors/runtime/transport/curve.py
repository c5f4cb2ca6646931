"""CURVE keys, which identify a process and its expected peer on an encrypted link.

A key has 32 bytes. Its text form is 64 hexadecimal digits, which need no quoting in a shell or a
URL. ZeroMQ's own text form (Z85) is used only in this file.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import zmq
from zmq.utils import z85

from actors.errors import InvalidInput

KEY_BYTES: Final = 32
_TEXT: Final = re.compile(rf"[0-9a-fA-F]{{{2 * KEY_BYTES}}}")


class Curve(NamedTuple):
    """A key pair. `server` is the key of the peer to connect to, or empty if the socket binds."""

    public: bytes
    secret: bytes
    server: bytes = b""

    def to(self, server: bytes) -> Curve:
        """Return the same pair for a connection to the owner of a key."""
        return self._replace(server=server)

    def apply(self, socket: zmq.Socket[bytes]) -> None:
        """Have a socket encrypt, as the side that connects where a server is named."""
        socket.curve_publickey = z85.encode(self.public)
        socket.curve_secretkey = z85.encode(self.secret)
        if self.server:
            socket.curve_serverkey = z85.encode(self.server)
        else:
            socket.curve_server = True


def new_curve() -> Curve:
    """Draw a key pair."""
    public, secret = zmq.curve_keypair()
    return Curve(z85.decode(public), z85.decode(secret))


def public_of(secret: bytes) -> bytes:
    """Return the public key of a secret one."""
    return bytes(z85.decode(zmq.curve_public(z85.encode(secret))))


def key_of_text(text: str) -> bytes:
    """Return a key from its text. Raises InvalidInput."""
    if not _TEXT.fullmatch(text):
        raise InvalidInput(
            f"{text[:80]!r} is not a key",
            remedy="A key has 64 hexadecimal digits: `jobd keys show`.",
        )
    return bytes.fromhex(text)
