"""Parse the headers, body and query of an authenticated webhook for the job, run or event.

Rules of this file:
- The payload is bounded in size, and omits headers and parameters that carry credentials.
- A body is parsed in the format that it really has, whatever content type the sender declares.
"""

from __future__ import annotations

import re
import zlib
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import parse_qsl

import msgspec

from actors import limits
from actors.core.text.decoding import decoded
from actors.core.text.written_numbers import decode_written, plain, written_text
from actors.core.webhook.sender import FORM
from actors.errors import InvalidInput, TooLarge

# Of headers that prove something. An event's key (Bitbucket) and a request's are not credentials.
_PROVES: Final = re.compile(
    r"signature|authori[sz]ation|cookie|token|secret|passw|credential|bearer|jwt|session|hmac"
    r"|(?<!event-)(?<!idempotency-)key|(^|-)(auth|pass|pwd)(-|$)"
)
# Of the way that a request took, not of what it says.
_OF_TRANSPORT: Final = re.compile(
    r"accept(-.*)?|cache-control|connection|content-(length|encoding)|expect|host|keep-alive|pragma"
    r"|te|trailer|transfer-encoding|upgrade(-.*)?|via"
)
_FIELDS: Final = 1_000
_QUICK_BYTES: Final = 32 * 1024
_COMPRESSED: Final = ("gzip", "x-gzip", "deflate")
_EITHER_HEADER: Final = 32 + zlib.MAX_WBITS  # gzip's or zlib's
# Python has further codecs, such as `punycode`, which a sender must not choose.
_CHARSETS: Final = ("iso-8859-1", "latin-1", "latin1", "utf-16", "windows-1252")

_BOUNDARY: Final = re.compile(r'boundary="?([!#-:<-~]{1,70})', re.IGNORECASE)
_FIELD: Final = re.compile(rb'[; ]name="([^"\r\n]*)"', re.IGNORECASE)
_FILE: Final = re.compile(rb"[; ]filename\*?=", re.IGNORECASE)
_NONE: Final = object()

Given = dict[str, str | list[str]]


class Payload(NamedTuple):
    """What a request says: the headers that are given on, in lower case, its body and its query."""

    headers: dict[str, str]
    body: Any
    query: Given = {}
    body_text: str = ""  # its JSON, if it has a number such as 1.10, whose text `body` has lost

    def as_data(self) -> dict[str, Any]:
        """Return it as one value, for filters and inputs."""
        told = {"headers": self.headers, "body": self.body}
        return told | ({"query": self.query} if self.query else {})


def payload_of(
    headers: Mapping[str, str], body: bytes, query: Iterable[tuple[str, str]] = ()
) -> Payload:
    """Read a request that is proven. Raises InvalidInput, TooLarge."""
    named = {name.lower(): value for name, value in headers.items()}
    type_ = named.get("content-type", "").partition(";")[0].strip().lower()
    body, whole_type = _inflated(named, body), named.get("content-type", "")
    asked = _grouped((name, value) for name, value in query if not _PROVES.search(name.lower()))
    boundary = _BOUNDARY.search(whole_type) if type_ == "multipart/form-data" else None
    if boundary is not None:
        written = _form(_parts(body, boundary[1]))
    else:
        written = _read(type_, _text_of(body, whole_type))
    return Payload(_given(named), plain(written), asked, written_text(written))


def is_quick(headers: Mapping[str, str], body: bytes) -> bool:
    """Return whether `payload_of` is sure to take only milliseconds for a request."""
    return len(body) <= _QUICK_BYTES and "content-encoding" not in map(str.lower, headers)


def _grouped(pairs: Iterable[tuple[str, str]]) -> Given:
    """Return fields by name; one that comes several times is a list."""
    found: dict[str, list[str]] = {}
    for name, value in pairs:
        found.setdefault(name, []).append(value)
    return {name: values[0] if len(values) == 1 else values for name, values in found.items()}


def _inflated(headers: Mapping[str, str], body: bytes) -> bytes:
    if headers.get("content-encoding", "").strip().lower() not in _COMPRESSED:
        return body  # some name a charset here
    inflating = zlib.decompressobj(_EITHER_HEADER)
    try:
        found = inflating.decompress(body, limits.WEBHOOK_BYTES)
    except zlib.error:
        raise InvalidInput("the body is not compressed as its Content-Encoding says") from None
    if inflating.unconsumed_tail:
        raise TooLarge(
            f"the decompressed body is larger than {limits.WEBHOOK_BYTES} bytes (WEBHOOK_BYTES)"
        )
    return found


def _text_of(body: bytes, type_: str) -> str:
    from email.message import Message  # it loads `socket`, which parsing never uses

    message = Message()
    message["content-type"] = type_
    try:
        charset = message.get_content_charset()
    except (TypeError, ValueError):  # from the numbered parameters of RFC 2231
        raise InvalidInput("the header Content-Type is malformed") from None
    try:
        return body.decode(charset) if charset in _CHARSETS else decoded(body)
    except UnicodeDecodeError:
        raise InvalidInput(
            "the body is neither UTF-8 nor in the charset of its Content-Type"
        ) from None


def _given(headers: Mapping[str, str]) -> dict[str, str]:
    given: dict[str, str] = {}
    room = limits.WEBHOOK_HEADER_BYTES
    for low, value in sorted(headers.items()):
        if _OF_TRANSPORT.fullmatch(low) or _PROVES.search(low):
            continue
        size = len(low) + len(value)
        if size <= room:
            room -= size
            given[low] = value
    return given


def _read(type_: str, text: str) -> Any:
    if not text:
        return None
    is_json = type_.endswith(("/json", "+json"))
    if is_json or text.lstrip().startswith(("{", "[")):  # curl calls everything a form
        value = _read_json(text)
        if value is not _NONE:
            return value
        if is_json:
            raise InvalidInput(
                "the body is not JSON, or contains a number beyond 64 bits or an unpaired surrogate"
            )
    if type_ != FORM:
        return text
    try:
        return _form(parse_qsl(text, keep_blank_values=True, max_num_fields=_FIELDS))
    except ValueError:
        raise InvalidInput(f"the form has more than {_FIELDS} fields") from None


def _read_json(text: str) -> Any:
    """Return the value of a text, _NONE for one that is not JSON or can't be stored."""
    try:
        value = msgspec.json.decode(text)
        msgspec.msgpack.encode(value)  # as it will be stored
        if not is_too_deep(value):
            return decode_written(text)
    except (msgspec.DecodeError, OverflowError):
        return _NONE
    except RecursionError:
        pass
    raise InvalidInput(f"the body is nested deeper than {limits.EVENT_DEPTH} (EVENT_DEPTH)")


def _form(fields: Iterable[tuple[str, str]]) -> Any:
    """Return a form; GitHub's and Slack's interactions have JSON in their only field, `payload`."""
    form = _grouped(fields)
    only = form.get("payload") if len(form) == 1 else None
    packed = _read_json(only) if isinstance(only, str) and only.lstrip().startswith("{") else _NONE
    return form if packed is _NONE else packed


def _parts(body: bytes, boundary: str) -> Iterator[tuple[str, str]]:
    """Yield the fields of a form in parts (RFC 7578), without its files."""
    parts = (b"\r\n" + body).split(b"\r\n--" + boundary.encode(), _FIELDS + 1)
    if len(parts) > _FIELDS + 1:
        raise InvalidInput(f"the form has more than {_FIELDS} fields")
    for part in parts[1:]:
        head, _, value = part.partition(b"\r\n\r\n")
        named = _FIELD.search(head)
        if named is not None and not _FILE.search(head):
            yield named[1].decode(errors="replace"), value.decode(errors="replace")


def is_too_deep(value: Any) -> bool:
    """Return whether some reader of an event, such as a recovery, might lack the stack for it."""
    level = [value]
    for _ in range(limits.EVENT_DEPTH):
        level = [
            item
            for each in level
            if isinstance(each, dict | list)
            for item in (each.values() if isinstance(each, dict) else each)
        ]
        if not level:
            return False
    return True
