"""An encrypted secret and the key that decrypts it. The store holds both only as ciphertext."""

from __future__ import annotations

import msgspec


class Secret(msgspec.Struct, frozen=True, array_like=True):
    """secret/<name>: a value encrypted with AES-256-GCM under one generation's key.

    The ciphertext ends with the authentication tag.
    """

    generation: int
    nonce: bytes
    ciphertext: bytes
    updated_ms: int


class SealKey(msgspec.Struct, frozen=True, array_like=True):
    """sealkey/<generation>/<node>: the cluster's sealing key, wrapped for one node's X25519 key."""

    recipient: bytes  # that node's public key
    ephemeral: bytes  # the sender's public key, made for this wrap only
    nonce: bytes
    ciphertext: bytes
