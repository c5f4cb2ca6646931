"""Lines of a file or a pipe as requests that produce records. What has come is sent at once."""

from __future__ import annotations

import json
from base64 import b64encode
from codecs import BOM_UTF8, BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Iterator
from typing import IO, Any, Final

import msgspec

from actors import limits
from actors.core.topic.json_form import NewRecord, record_of
from actors.errors import InvalidInput
from jobd.cli.failure import USAGE, Failure

__all__ = ["requests_of"]

_REQUEST_BYTES: Final = 256 * 1024
_REQUEST_RECORDS: Final = 2_000
_DECODER: Final = msgspec.json.Decoder(NewRecord)


def requests_of(file: IO[bytes], shared: dict[str, Any] | None) -> Iterator[tuple[int, bytes]]:
    """Yield the bodies of requests, each with the number of its records.

    A line is the value of a record with the `shared` fields; without them, a whole record.
    Raises Failure at a line that is none, once all before it were yielded.
    """
    head = None if shared is None else json.dumps(shared).encode()[:-1] + b","
    for lines in _lines(file):
        records: list[bytes] = []
        size_bytes = 0
        for number, line in lines:
            try:
                record = _checked(line) if head is None else head + _value(line) + b"}"
            except (msgspec.DecodeError, UnicodeDecodeError, RecursionError, InvalidInput) as error:
                yield from _body(records)
                remedy = 'With --records a line is like {"key": "a", "data": {"id": 1}}.'
                raise Failure(f"line {number}: {error}", remedy=remedy, exit_code=USAGE) from None
            if len(records) == _REQUEST_RECORDS or size_bytes + len(record) > _REQUEST_BYTES:
                yield from _body(records)
                records, size_bytes = [], 0
            records.append(record)
            size_bytes += len(record)
        yield from _body(records)


def _lines(file: IO[bytes]) -> Iterator[list[tuple[int, bytes]]]:
    """Yield the lines that have come and are not blank, with their numbers and without ends."""
    rest, count, is_over = b"", 0, False
    read = getattr(file, "read1", file.read)
    while not is_over:
        piece = read(_REQUEST_BYTES)
        is_over = not piece
        *lines, rest = (rest + (piece or b"\n")).split(b"\n")
        if lines and not count:
            lines[0] = _without_mark(lines[0])
        numbered = enumerate(lines, count + 1)
        yield [(number, line.removesuffix(b"\r")) for number, line in numbered if line.strip()]
        count += len(lines)
        if len(rest) > limits.BODY_BYTES:
            raise Failure(
                f"line {count + 1} is too long for a record",
                remedy=f"A record has at most {limits.TOPIC_BATCH_BYTES} bytes.",
                exit_code=USAGE,
            )


def _without_mark(first: bytes) -> bytes:
    if first.startswith((BOM_UTF16_LE, BOM_UTF16_BE)):
        remedy = "Convert it: iconv -f UTF-16 -t UTF-8."
        raise Failure("the input is UTF-16, not UTF-8", remedy=remedy, exit_code=USAGE)
    return first.removeprefix(BOM_UTF8)


def _value(line: bytes) -> bytes:
    """Return the field that has these bytes as a value; the node shows JSON among them as data."""
    try:
        return b'"text":' + msgspec.json.encode(line.decode())
    except UnicodeDecodeError:
        return b'"base64":"' + b64encode(line) + b'"'


def _checked(line: bytes) -> bytes:
    record_of(_DECODER.decode(line.decode()), 0)
    return line


def _body(records: list[bytes]) -> Iterator[tuple[int, bytes]]:
    if records:
        yield len(records), b'{"records":[' + b",".join(records) + b"]}"
