"""The cluster's certificate authority (CA), and the TLS certificates that it signs for nodes."""

from __future__ import annotations

import hashlib
from typing import Final

import msgspec

from actors.model.secret import SealKey

RECOVERY_PROOF: Final = "jobd-recovery-proof-"  # begins a credential made with the recovery key


def fingerprint_of(certificate: bytes) -> bytes:
    """Return the SHA-256 of a certificate in DER."""
    return hashlib.sha256(certificate).digest()


class Recovery(msgspec.Struct, frozen=True, array_like=True):
    """The public X25519 and Ed25519 parts of the recovery key.

    `link_keys` maps each voter's public CURVE key to its secret key, wrapped for `seal_key`.
    """

    seal_key: bytes
    verify_key: bytes
    link_keys: dict[bytes, SealKey] = {}


class Authority(msgspec.Struct, frozen=True, array_like=True):
    """authority/cluster: the CA's certificate in DER, and its private key for each voter."""

    certificate: bytes
    wraps: tuple[SealKey, ...]
    recovery: Recovery | None = None

    @property
    def fingerprint(self) -> bytes:
        """The SHA-256 of the certificate."""
        return fingerprint_of(self.certificate)


class CertificateRequest(msgspec.Struct, frozen=True, array_like=True):
    """A node's public key in DER, its host names, and each HOST:PORT at which clients reach it."""

    public_key: bytes
    names: tuple[str, ...]
    addresses: tuple[str, ...]
    local: tuple[str, ...] = ()  # each IP:PORT of its listener for the local network


class Issued(msgspec.Struct, frozen=True, array_like=True):
    """A certificate in DER, the fingerprint of the CA that signed it, and when it is valid."""

    certificate: bytes
    authority: bytes
    from_ms: int
    until_ms: int


class NodeCertificate(msgspec.Struct, frozen=True, array_like=True):
    """certificate/<node>: the node writes its request, and a voter adds the certificate."""

    request: CertificateRequest
    issued: Issued | None = None
