"""The forms in which a secret may appear in text: verbatim, line by line, on one line or encoded.

The encodings are base64 (RFC 4648, both alphabets, at any position in the encoded data), percent
encoding (RFC 3986, also with `+` for a space), JSON, Python's `repr` and the quotes of a shell.
The keys within a JSON key file are masked by themselves too. Only a private key is certain to be
secret, so no other fails a job.
This does not stop a job that wants to leak its secret, which it can always write backwards.

This module imports only the standard library, because Python jobs use it on the workers of a pool.
"""

from __future__ import annotations

import binascii
import json
import re
from collections.abc import Iterable, Iterator
from functools import cached_property
from typing import Final

from actors.core.security.credentials import PRIVATE_KEY, keys_in_json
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
_ELLIPSIS: Final = re.compile(r""" \.\.\. |['"`]?(?:…|\.\.\.)['"`]?""".encode())
_SHORTEST_CUT: Final = 200  # Python's errors cut a value at this length, without an ellipsis
_URL_ALPHABET: Final = bytes.maketrans(b"+/", b"-_")


def forms_of(value: str) -> set[bytes]:
    """Return the texts to mask for a value: its own forms, and those of the keys within it."""
    return _own_forms(value).union(*map(_own_forms, keys_in_json(value.strip())))


def certain_forms_of(value: str) -> set[bytes]:
    """Return the texts that no output may contain: those of a value and of its private keys."""
    private = (key for key in keys_in_json(value.strip()) if PRIVATE_KEY in key)
    return _own_forms(value).union(*map(_own_forms, private))


def _own_forms(value: str) -> set[bytes]:
    """Return the texts that tell a value; blanks and line ends around it don't count."""
    core = value.strip()
    raw = core.encode()
    forms = {raw, b" ".join(raw.split()), *_base64(raw), *_percent(raw), *_json(core)}
    forms.update(form.encode() for form in _quoted(core))
    lines = [line.strip().encode() for line in core.splitlines()]
    if len(lines) > 1:
        forms.update(line for line in lines if len(line) >= _LINE)
    return forms


class Masker:
    """Masks every form of some secrets in whole texts.

    A text may have been shortened before, so part of a secret is masked too if it is next to an
    ellipsis or at the end of a long text.
    """

    def __init__(self, values: Iterable[str]) -> None:
        self._values = values

    @cached_property
    def _redactor(self) -> Redactor:
        return Redactor({form for value in self._values for form in forms_of(value)})

    @cached_property
    def _finder(self) -> Redactor:
        return Redactor({form for value in self._values for form in certain_forms_of(value)})

    def finds(self, data: bytes) -> bool:
        """Return whether some bytes contain a secret."""
        return self._finder.finds(data)

    def masked(self, text: str) -> str:
        """Return a text without the secrets."""
        data = text.encode(errors="replace")
        cuts = [ellipsis.span() for ellipsis in _ELLIPSIS.finditer(data)]
        if len(data) >= _SHORTEST_CUT:
            cuts.append((len(data.rstrip()), len(data)))
        return self._redactor.mask_whole(data, cuts).decode(errors="replace")


def masked(text: str, values: Iterable[str]) -> str:
    """Return a text without these secrets. For several texts, one `Masker` is faster."""
    return Masker(values).masked(text)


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
    present = set(raw) - _UNRESERVED
    for left in _LEFT:
        escaped = present.difference(left)
        for style in (b"%%%02X", b"%%%02x"):
            encoded = raw
            for byte in sorted(escaped, key=lambda byte: byte != ord("%")):  # `%` goes first
                encoded = encoded.replace(bytes([byte]), style % byte)
            yield encoded
            yield encoded.replace(b"%20", b"+")


def _json(core: str) -> Iterator[bytes]:
    """Yield the value within a JSON text: in UTF-8, and in ASCII as Python writes it."""
    text = json.dumps(core, ensure_ascii=False)[1:-1].encode()
    yield text
    yield text.replace(b"/", b"\\/")
    yield json.dumps(core)[1:-1].encode()


def _quoted(core: str) -> Iterator[str]:
    """Yield the value within the quotes of a shell, and within a `repr` of a string or of bytes.

    The text around the value decides whether `repr` escapes single quotes. A `repr` often ends up
    in a second one, or in JSON.
    """
    yield core.replace("'", "'\\''")
    yield core.replace("'", "'\"'\"'")
    text = f'"{core}'  # the double quote makes `repr` choose single quotes
    for escaped in {repr(text)[2:-1], ascii(text)[2:-1], repr(text.encode())[3:-1]}:
        for form in {escaped, escaped.replace("\\'", "'")}:
            doubled = form.replace("\\", "\\\\")
            yield from (form, doubled, doubled.replace("'", "\\'"), json.dumps(form)[1:-1])
