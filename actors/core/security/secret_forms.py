"""The forms in which a secret may appear in text: verbatim, line by line, on one line or encoded.

The encodings are base64 (RFC 4648, both alphabets, at any position in the encoded data), percent
encoding (RFC 3986, also with `+` for a space) and JSON. This does not stop a job that wants to leak
its secret, which it can always write backwards.

This module imports only the standard library, because Python jobs use it on the workers of a pool.
"""

from __future__ import annotations

import binascii
import json
from collections.abc import Iterable, Iterator
from typing import Final

from actors.core.security.redact import Redactor

_LINE: Final = 8  # a shorter line of a longer value is too common a text
_UNRESERVED: Final = frozenset(
    b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~"
)
# What encoders leave as it is beside the unreserved.
_LEFT: Final[tuple[bytes, ...]] = (
    b"",
    b"/",  # Python's quote
    b"!'()*",  # encodeURIComponent
    b"!#$&'()*+,/:;=?@",  # encodeURI
    b"!$%&()*+,/:;=?@[\\]^`{|}",  # the query of a URL, by the WHATWG URL Standard
)
_URL_ALPHABET: Final = bytes.maketrans(b"+/", b"-_")


def forms_of(value: str) -> set[bytes]:
    """Return the texts that tell a value; blanks and line ends around it don't count."""
    core = value.strip()
    raw = core.encode()
    forms = {raw, b" ".join(raw.split()), *_base64(raw), *_percent(raw), *_json(core)}
    lines = [line.strip() for line in raw.splitlines()]
    if len(lines) > 1:
        forms.update(line for line in lines if len(line) >= _LINE)
    return forms


def masked(text: str, values: Iterable[str]) -> str:
    """Return a whole text with every form of these secrets masked."""
    redactor = Redactor({form for value in values for form in forms_of(value)})
    shown = redactor.feed(text.encode(errors="replace")) + redactor.close()
    return shown.decode(errors="replace")


def _base64(raw: bytes) -> Iterator[bytes]:
    """Yield what base64 makes of the value behind 0, 1 or 2 bytes of a group of three.

    The characters that also tell of a neighbour are left out in front; at the end there are two
    forms: without the last of them where something follows, with it and its padding where not.
    """
    for before in range(3):
        encoded = binascii.b2a_base64(bytes(before) + raw, newline=False)
        first = -(-before * 8 // 6)
        whole = (before + len(raw)) * 8 // 6
        for form in (encoded[first:whole], encoded[first:]):
            yield form
            yield form.translate(_URL_ALPHABET)


def _percent(raw: bytes) -> Iterator[bytes]:
    for left in _LEFT:
        kept = _UNRESERVED.union(left)
        for style in ("%%%02X", "%%%02x"):
            encoded = "".join([chr(byte) if byte in kept else style % byte for byte in raw])
            yield encoded.encode()
            yield encoded.replace("%20", "+").encode()


def _json(core: str) -> Iterator[bytes]:
    """Yield the value within a JSON text: in UTF-8, and in ASCII as Python writes it."""
    text = json.dumps(core, ensure_ascii=False)[1:-1].encode()
    yield text
    yield text.replace(b"/", b"\\/")
    yield json.dumps(core)[1:-1].encode()
