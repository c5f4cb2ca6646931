"""The recovery key: a secret that only the admin keeps, and the two key pairs derived from it.

The X25519 pair decrypts the keys of a lost voter (`actors/core/security/recovery.py`). The Ed25519
pair signs a node's id, which lets you fetch a backup from that node. The node learns nothing with
which it could decrypt those keys or fetch another node's backup.
"""

from __future__ import annotations

import base64
import getpass
import hashlib
import os
import secrets
import sys
from contextlib import suppress
from typing import Final

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from actors.errors import InvalidInput
from actors.model.certificate import RECOVERY_PROOF

_PREFIX: Final = "JOBD-RECOVERY-"
_KEY_BYTES: Final = 32
_CHECKSUM_BYTES: Final = 3  # with these, base32 needs no padding
_LINE_CHARS: Final = 1024


class RecoveryKey:
    """The secret. `text` is the form that the admin keeps, and `private_key` the X25519 key."""

    def __init__(self, seed: bytes) -> None:
        checksum = hashlib.sha256(seed).digest()[:_CHECKSUM_BYTES]
        self.text = _PREFIX + base64.b32encode(seed + checksum).decode()
        self.private_key = X25519PrivateKey.from_private_bytes(_derive(seed, b"decrypt"))
        self._signing = Ed25519PrivateKey.from_private_bytes(_derive(seed, b"sign"))

    @classmethod
    def generate(cls) -> RecoveryKey:
        """Return a new key."""
        return cls(secrets.token_bytes(_KEY_BYTES))

    @classmethod
    def parse(cls, text: str) -> RecoveryKey:
        """Read a key, ignoring case and white space. Raises InvalidInput."""
        text = "".join(text.split()).upper()
        with suppress(ValueError):
            key = cls(base64.b32decode(text.removeprefix(_PREFIX))[:_KEY_BYTES])
            if key.text == text:
                return key
        raise InvalidInput(
            "the recovery key is incomplete or mistyped",
            remedy=f"Copy the whole key, which begins with {_PREFIX}, and repeat the command.",
        )

    def public_keys(self) -> dict[str, str]:
        """Return the body of the request that makes this the cluster's recovery key."""
        return {
            "seal_key": self.private_key.public_key().public_bytes_raw().hex(),
            "verify_key": self._signing.public_key().public_bytes_raw().hex(),
        }

    def proof_for(self, node: str) -> str:
        """Return the bearer credential for the backups of the node with this id."""
        return RECOVERY_PROOF + self._signing.sign(_statement(node)).hex()


def ask_for_recovery_key() -> RecoveryKey | None:
    """Read the key from JOBD_RECOVERY_KEY, the terminal or stdin. Raises InvalidInput."""
    text = os.environ.get("JOBD_RECOVERY_KEY")
    if text is None and sys.stdin.isatty():
        text = getpass.getpass("Recovery key: ")
    elif text is None:
        text = sys.stdin.readline(_LINE_CHARS)
    return RecoveryKey.parse(text) if text.strip() else None


def is_proof_for(node: str, proof: str, verify_key: bytes) -> bool:
    """Return whether the owner of the recovery key has made a proof for this node."""
    try:
        signature = bytes.fromhex(proof.removeprefix(RECOVERY_PROOF))
        Ed25519PublicKey.from_public_bytes(verify_key).verify(signature, _statement(node))
    except (InvalidSignature, ValueError):
        return False
    return True


def check_seal_key(public: bytes) -> None:
    """Raise InvalidInput if nothing can be encrypted for a public X25519 key."""
    try:
        X25519PrivateKey.generate().exchange(X25519PublicKey.from_public_bytes(public))
    except ValueError:
        raise InvalidInput("seal_key is not a usable X25519 key") from None


def _statement(node: str) -> bytes:
    return f"jobd backup {node}".encode()


def _derive(seed: bytes, purpose: bytes) -> bytes:
    return HKDF(SHA256(), _KEY_BYTES, salt=None, info=b"jobd recovery " + purpose).derive(seed)
