"""The asymmetric keys of `crypto.subtle`. A script holds each key as DER: PKCS #8 or SPKI."""

from __future__ import annotations

from base64 import b64decode, urlsafe_b64encode
from functools import lru_cache
from typing import Any, Final

import msgspec
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa, x25519
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, PublicFormat

_CURVES: Final = {"P-256": ec.SECP256R1(), "P-384": ec.SECP384R1(), "P-521": ec.SECP521R1()}
_OCTET_KEYS: Final[dict[str, tuple[Any, Any]]] = {
    "Ed25519": (ed25519.Ed25519PublicKey, ed25519.Ed25519PrivateKey),
    "X25519": (x25519.X25519PublicKey, x25519.X25519PrivateKey),
}
_RSA_PRIVATE: Final = {"p": "p", "q": "q", "d": "d", "dp": "dmp1", "dq": "dmq1", "qi": "iqmp"}
_LOADED_KEYS: Final = 16


class Key(msgspec.Struct, frozen=True, rename="camel", omit_defaults=True):
    """A key. `family` is `RSA` or the name of a curve, and empty for a secret key."""

    data: bytes
    family: str = ""
    is_private: bool = False
    modulus_length: int = 0
    public_exponent: bytes = b""


@lru_cache(_LOADED_KEYS)
def load(key: Key) -> Any:
    """Return the library's object for a key. It is cached because checking an RSA key is slow."""
    if key.is_private:
        return serialization.load_der_private_key(key.data, None)
    return serialization.load_der_public_key(key.data)


def generate(family: str, bits: int, exponent: bytes) -> tuple[Key, Key]:
    """Return a new public key and its private key. Only RSA uses `bits` and `exponent`."""
    private: Any
    if family == "RSA":
        private = rsa.generate_private_key(int.from_bytes(exponent), bits)
    elif family in _CURVES:
        private = ec.generate_private_key(_CURVES[family])
    else:
        private = _OCTET_KEYS[family][1].generate()
    return _stored(private.public_key()), _stored(private)


def import_key(family: str, form: str, data: bytes, jwk: dict[str, str]) -> Key:
    """Read a key from `jwk`, or from `data` for the other formats. Raises ValueError."""
    if form == "jwk":
        try:
            loaded = _from_jwk(family, {name: _from_base64url(text) for name, text in jwk.items()})
        except KeyError as error:
            raise ValueError(f"the JWK has no member {error}") from None
    elif form != "raw":
        loaded = load(Key(data, is_private=form == "pkcs8"))
    elif family in _CURVES:
        loaded = ec.EllipticCurvePublicKey.from_encoded_point(_CURVES[family], data)
    else:
        loaded = _OCTET_KEYS[family][0].from_public_bytes(data)
    key = _stored(loaded)
    if key.family != family:
        raise ValueError(f"this is a key for {key.family}, not for {family}")
    return key


def export_key(key: Key, form: str) -> bytes | dict[str, str]:
    """Return a key in the format `raw`, or the numbers of its JWK."""
    if form == "jwk":
        members = _to_jwk(key).items()
        return {name: urlsafe_b64encode(value).decode().rstrip("=") for name, value in members}
    if key.family in _CURVES:
        return bytes(load(key).public_bytes(Encoding.X962, PublicFormat.UncompressedPoint))
    return bytes(load(key).public_bytes_raw())


def coordinate_bytes(key: Key) -> int:
    """Return the size of a number on a key's elliptic curve."""
    return (_CURVES[key.family].key_size + 7) // 8


def _stored(loaded: Any) -> Key:
    is_private = hasattr(loaded, "private_bytes")
    if is_private:
        public = loaded.public_key()
        data = loaded.private_bytes(Encoding.DER, PrivateFormat.PKCS8, serialization.NoEncryption())
    else:
        public = loaded
        data = loaded.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    if isinstance(public, rsa.RSAPublicKey):
        return Key(data, "RSA", is_private, public.key_size, _bytes(public.public_numbers().e))
    if isinstance(public, ec.EllipticCurvePublicKey):
        families = [name for name, curve in _CURVES.items() if curve.name == public.curve.name]
    else:
        families = [name for name, (kind, _) in _OCTET_KEYS.items() if isinstance(public, kind)]
    return Key(data, families[0] if families else "another algorithm", is_private)


def _from_jwk(family: str, members: dict[str, bytes]) -> Any:
    numbers = {name: int.from_bytes(value) for name, value in members.items()}
    is_private = "d" in members
    if family == "RSA":
        modulus = rsa.RSAPublicNumbers(numbers["e"], numbers["n"])
        if not is_private:
            return modulus.public_key()
        factors = {ours: numbers[name] for name, ours in _RSA_PRIVATE.items()}
        return rsa.RSAPrivateNumbers(**factors, public_numbers=modulus).private_key()
    if family in _CURVES:
        point = ec.EllipticCurvePublicNumbers(numbers["x"], numbers["y"], _CURVES[family])
        if not is_private:
            return point.public_key()
        return ec.EllipticCurvePrivateNumbers(numbers["d"], point).private_key()
    public_kind, private_kind = _OCTET_KEYS[family]
    if not is_private:
        return public_kind.from_public_bytes(members["x"])
    private = private_kind.from_private_bytes(members["d"])
    if private.public_key().public_bytes_raw() != members["x"]:
        raise ValueError("the JWK's members x and d belong to different keys")
    return private


def _to_jwk(key: Key) -> dict[str, bytes]:
    loaded = load(key)
    public = loaded.public_key() if key.is_private else loaded
    if key.family in _OCTET_KEYS:
        secret = {"d": loaded.private_bytes_raw()} if key.is_private else {}
        return {"x": public.public_bytes_raw(), **secret}
    is_rsa = key.family == "RSA"
    numbers = {name: getattr(public.public_numbers(), name) for name in ("ne" if is_rsa else "xy")}
    if key.is_private:
        names = _RSA_PRIVATE if is_rsa else {"d": "private_value"}
        numbers |= {name: getattr(loaded.private_numbers(), ours) for name, ours in names.items()}
    size = 0 if is_rsa else coordinate_bytes(key)
    return {name: _bytes(number, size) for name, number in numbers.items()}


def _bytes(number: int, size: int = 0) -> bytes:
    return number.to_bytes(size or (number.bit_length() + 7) // 8)


def _from_base64url(text: str) -> bytes:
    return b64decode(text + "=" * (-len(text) % 4), b"-_", validate=True)
