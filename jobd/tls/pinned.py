"""Connect to a node whose certificate must come from one CA, whatever the node's address is."""

from __future__ import annotations

import base64
import http.client
import socket
import ssl
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Final

from actors.errors import ConfigError
from jobd.system.connecting import connect
from jobd.tls import FIXED_NAME, KEY_PIN

if TYPE_CHECKING:
    from asyncio import WriteTransport

CONNECT_S: Final = 10.0


class FixedNameConnection(http.client.HTTPConnection):
    """HTTPS to an address. The handshake and the `Host` header use the cluster's fixed name."""

    def __init__(self, host: str, port: int, context: ssl.SSLContext, timeout_s: float) -> None:
        super().__init__(FIXED_NAME, port, timeout=timeout_s)
        self._address = (host, port)
        self._tls = context
        self._timeout_s = timeout_s

    def connect(self) -> None:
        """Connect and shake hands. Raises OSError."""
        with connect(self._address, min(CONNECT_S, self._timeout_s)) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.sock = self._tls.wrap_socket(plain, server_hostname=FIXED_NAME)
        self.sock.settimeout(self._timeout_s)


@cache
def pinned_context(ca: str) -> ssl.SSLContext:
    """Return a context that trusts only this CA (base 64 or a PEM file), or only this `KEY_PIN`.

    Raises ConfigError.
    """
    if ca.startswith(KEY_PIN):
        from jobd.tls.pinned_key import requiring_key

        return requiring_key(unverified_context(), ca.removeprefix(KEY_PIN))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        # A certificate in DER is a sequence with a length of two bytes, which base 64 shows so.
        is_inline = ca.startswith("MII")
        context.load_verify_locations(
            cadata=base64.b64decode(ca) if is_inline else Path(ca).read_text("ascii")
        )
    except (OSError, ValueError) as error:
        why = "it is not a certificate" if isinstance(error, ssl.SSLError | ValueError) else error
        raise ConfigError(
            f"the CA in JOBD_CA or in the context can't be used: {why}",
            remedy="Set JOBD_CA to a file with the output of `jobctl cluster ca`, or log in again.",
        ) from None
    return context


def unverified_context() -> ssl.SSLContext:
    """Return a context that accepts any server. Never send a secret over it."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def abort(transport: WriteTransport) -> None:
    """Drop a connection at once, even if it is already closed."""
    with suppress(AttributeError):  # Python 3.11 raises it for a TLS connection that is gone
        transport.abort()


def inline(pem: str) -> str:
    """Return a certificate as one line of base 64. Raises ValueError."""
    return base64.b64encode(ssl.PEM_cert_to_DER_cert(pem)).decode()
