"""Trust one node by its public key. The cluster's CA would also vouch for every other node."""

from __future__ import annotations

import hashlib
import ssl
from contextlib import suppress

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat


def requiring_key(context: ssl.SSLContext, digest: str) -> ssl.SSLContext:
    """Make a context's handshakes fail unless the server's public key has this SHA-256."""

    def check(certificate: bytes | None) -> None:
        with suppress(ValueError, UnsupportedAlgorithm, x509.InvalidVersion):
            key = x509.load_der_x509_certificate(certificate or b"").public_key()
            encoded = key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
            if hashlib.sha256(encoded).hexdigest() == digest:
                return
        error = ssl.SSLCertVerificationError()
        error.verify_code, error.verify_message = 0, "it doesn't have that node's key"
        raise error

    class CheckedSocket(ssl.SSLSocket):
        def do_handshake(self, block: bool = False) -> None:
            super().do_handshake(block)
            check(self.getpeercert(binary_form=True))

    class CheckedObject(ssl.SSLObject):  # for asyncio
        def do_handshake(self) -> None:
            super().do_handshake()
            check(self.getpeercert(binary_form=True))

    context.sslsocket_class, context.sslobject_class = CheckedSocket, CheckedObject
    return context
