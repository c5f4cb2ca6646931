"""The algorithms of `crypto.subtle`. `web/subtle.js` has checked the keys and their usages."""

from __future__ import annotations

from typing import Any, Final

import msgspec
from cryptography.exceptions import InvalidSignature

# The library imports its backend on first use, which is too late inside the sandbox.
from cryptography.hazmat.backends import openssl  # noqa: F401
from cryptography.hazmat.primitives import hashes, hmac, keywrap
from cryptography.hazmat.primitives.asymmetric import ec, padding, utils
from cryptography.hazmat.primitives.ciphers import Cipher, modes
from cryptography.hazmat.primitives.ciphers.algorithms import AES
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.kdf.pbkdf2 import PBKDF2HMAC
from cryptography.hazmat.primitives.padding import PKCS7

from actors.runners.javascript.native.keys import Key, coordinate_bytes, load

_HASHES: Final = {
    "SHA-1": hashes.SHA1(),  # noqa: S303 - the standard has it
    "SHA-256": hashes.SHA256(),
    "SHA-384": hashes.SHA384(),
    "SHA-512": hashes.SHA512(),
}
_BLOCK_BITS: Final = 128
_BLOCK_BYTES: Final = 16
_TAG_BITS: Final = (32, 64, 96, 104, 112, 120, 128)
_ITERATIONS: Final = 2**31 - 1  # OpenSSL takes no more


class Algorithm(msgspec.Struct, frozen=True, rename="camel"):
    """An algorithm and its parameters, under the names that the standard gives to them."""

    name: str
    hash: str = ""
    iv: bytes = b""
    additional_data: bytes = b""
    tag_length: int = 128
    counter: bytes = b""
    length: int = 0
    label: bytes = b""
    salt_length: int = 0
    salt: bytes = b""
    info: bytes = b""
    iterations: int = 0
    public: Key | None = None


def digest(name: str, data: bytes) -> bytes:
    """Return the hash of the data."""
    state = hashes.Hash(_HASHES[name])
    state.update(data)
    return state.finalize()


def sign(algorithm: Algorithm, key: Key, data: bytes) -> bytes:
    """Return a signature. For ECDSA it consists of the numbers r and s, without DER."""
    if algorithm.name == "HMAC":
        return _hmac(algorithm, key, data).finalize()
    signature: bytes = load(key).sign(data, *_scheme(algorithm))
    if algorithm.name != "ECDSA":
        return signature
    numbers = utils.decode_dss_signature(signature)
    return b"".join(number.to_bytes(coordinate_bytes(key)) for number in numbers)


def verify(algorithm: Algorithm, key: Key, data: bytes, signature: bytes) -> bool:
    """Return whether a signature is valid."""
    if algorithm.name == "ECDSA":
        size = coordinate_bytes(key)
        if len(signature) != 2 * size:
            return False
        r, s = int.from_bytes(signature[:size]), int.from_bytes(signature[size:])
        signature = utils.encode_dss_signature(r, s)
    try:
        if algorithm.name == "HMAC":
            _hmac(algorithm, key, data).verify(signature)
        else:
            load(key).verify(signature, data, *_scheme(algorithm))
    except InvalidSignature:
        return False
    return True


def _hmac(algorithm: Algorithm, key: Key, data: bytes) -> hmac.HMAC:
    state = hmac.HMAC(key.data, _HASHES[algorithm.hash])
    state.update(data)
    return state


def encrypt(algorithm: Algorithm, key: Key, data: bytes) -> bytes:
    """Return the ciphertext. For AES-GCM it ends with the authentication tag."""
    match algorithm.name:
        case "RSA-OAEP":
            return bytes(load(key).encrypt(data, _oaep(algorithm)))
        case "AES-KW":
            return keywrap.aes_key_wrap(key.data, data)
        case "AES-CTR":
            return _counter_mode(algorithm, key, data)
        case "AES-CBC":
            padded = _through(PKCS7(_BLOCK_BITS).padder(), data)
            return _through(Cipher(AES(key.data), modes.CBC(algorithm.iv)).encryptor(), padded)
    encryptor = Cipher(AES(key.data), modes.GCM(algorithm.iv)).encryptor()
    encryptor.authenticate_additional_data(algorithm.additional_data)
    return _through(encryptor, data) + encryptor.tag[: _tag_bytes(algorithm)]


def decrypt(algorithm: Algorithm, key: Key, data: bytes) -> bytes:
    """Return the plaintext."""
    match algorithm.name:
        case "RSA-OAEP":
            return bytes(load(key).decrypt(data, _oaep(algorithm)))
        case "AES-KW":
            return keywrap.aes_key_unwrap(key.data, data)
        case "AES-CBC":
            padded = _through(Cipher(AES(key.data), modes.CBC(algorithm.iv)).decryptor(), data)
            return _through(PKCS7(_BLOCK_BITS).unpadder(), padded)
        case "AES-GCM":
            size = _tag_bytes(algorithm)
            mode = modes.GCM(algorithm.iv, data[-size:], size)
            decryptor = Cipher(AES(key.data), mode).decryptor()
            decryptor.authenticate_additional_data(algorithm.additional_data)
            return _through(decryptor, data[:-size])
    return encrypt(algorithm, key, data)  # AES-CTR is its own inverse


def derive(algorithm: Algorithm, key: Key, bits: int | None) -> bytes:
    """Return so many derived bits. A key agreement returns all of its bits for None."""
    if algorithm.public is not None:
        scheme = [ec.ECDH()] if algorithm.name == "ECDH" else []
        secret: bytes = load(key).exchange(*scheme, load(algorithm.public))
        if bits is None:
            return secret
        if bits > 8 * len(secret):
            raise ValueError(f"this key agreement yields only {8 * len(secret)} bits")
        first = int.from_bytes(secret) >> (8 * len(secret) - bits)
        return (first << (-bits % 8)).to_bytes((bits + 7) // 8)
    if bits is None or bits % 8 or bits >= 2**31:
        raise ValueError("the length must be a multiple of 8 that is below 2^31")
    if algorithm.name == "PBKDF2" and not 0 < algorithm.iterations <= _ITERATIONS:
        raise ValueError(f"iterations must be between 1 and {_ITERATIONS}")
    if bits == 0:
        return b""
    given = _HASHES[algorithm.hash], bits // 8, algorithm.salt
    if algorithm.name == "HKDF":
        return HKDF(*given, algorithm.info).derive(key.data)
    return PBKDF2HMAC(*given, algorithm.iterations).derive(key.data)


def _scheme(algorithm: Algorithm) -> tuple[object, ...]:
    """Return the arguments that the library takes after the data to sign."""
    if algorithm.name == "Ed25519":
        return ()
    hashing = _HASHES[algorithm.hash]
    if algorithm.name == "ECDSA":
        return (ec.ECDSA(hashing),)
    if algorithm.name == "RSA-PSS":
        return padding.PSS(padding.MGF1(hashing), algorithm.salt_length), hashing
    return padding.PKCS1v15(), hashing


def _oaep(algorithm: Algorithm) -> padding.OAEP:
    hashing = _HASHES[algorithm.hash]
    return padding.OAEP(padding.MGF1(hashing), hashing, algorithm.label or None)


def _tag_bytes(algorithm: Algorithm) -> int:
    if algorithm.tag_length not in _TAG_BITS:
        raise ValueError(f"tagLength must be one of {_TAG_BITS}")
    return algorithm.tag_length // 8


def _counter_mode(algorithm: Algorithm, key: Key, data: bytes) -> bytes:
    """Apply AES-CTR. Only the last `length` bits count up, and they wrap around to zero."""
    if len(algorithm.counter) != _BLOCK_BYTES or not 0 < algorithm.length <= _BLOCK_BITS:
        raise ValueError("counter must have 16 bytes, and length must be between 1 and 128")
    start, period = int.from_bytes(algorithm.counter), 1 << algorithm.length
    if len(data) > period * _BLOCK_BYTES:
        raise ValueError("the data is so long that the counter would repeat")
    wrap = (period - start % period) * _BLOCK_BYTES
    return b"".join(
        _through(Cipher(AES(key.data), modes.CTR(first.to_bytes(_BLOCK_BYTES))).encryptor(), part)
        for first, part in ((start, data[:wrap]), (start - start % period, data[wrap:]))
    )


def _through(context: Any, data: bytes) -> bytes:
    return bytes(context.update(data) + context.finalize())
