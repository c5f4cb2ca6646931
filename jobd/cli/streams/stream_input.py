"""Batch the lines of a file or pipe into produce requests, without waiting for more input."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Iterator
from typing import IO, Any, Final

import msgspec

from actors.core.topic.json_form import NewRecord, record_of
from actors.errors import InvalidInput
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.streams.stream_lines import Line, json_error, lines_of

_REQUEST_BYTES: Final = 256 * 1024
_REQUEST_RECORDS: Final = 2_000
_LIKE_AN_OBJECT: Final = re.compile(rb"""\s*\{\s*["']""")
_DECODER: Final = msgspec.json.Decoder(NewRecord)


def requests_of(
    file: IO[bytes], shared: dict[str, Any] | None
) -> Iterator[tuple[list[int], bytes]]:
    """Yield the bodies of requests, each with the line numbers of its records.

    A line is the value of a record with the `shared` fields; without them, a whole record.
    Raises Failure at a line that is none, once all before it were yielded.
    """
    head = None if shared is None else json.dumps(shared).encode()[:-1] + b","
    for lines in lines_of(file):
        records: list[Line] = []
        size_bytes = 0
        for number, line in lines:
            try:
                record = _checked(line) if head is None else head + _value(line) + b"}"
            except (msgspec.DecodeError, UnicodeDecodeError, RecursionError, InvalidInput) as error:
                yield from _body(records)
                remedy = 'With --records, each line must look like {"key": "a", "data": {"id": 1}}.'
                raise Failure(f"line {number}: {error}", remedy=remedy, exit_code=USAGE) from None
            if head is not None and _LIKE_AN_OBJECT.match(line) and (cause := json_error(line)):
                yield from _body(records)
                raise Failure(
                    f"line {number} looks like a JSON object, but isn't valid: {cause}",
                    remedy="Correct the line; JSON has no NaN. To store it as text, use --records "
                    'and a line such as {"text": "…"}.',
                    exit_code=USAGE,
                )
            if len(records) == _REQUEST_RECORDS or size_bytes + len(record) > _REQUEST_BYTES:
                yield from _body(records)
                records, size_bytes = [], 0
            records.append((number, record))
            size_bytes += len(record)
        yield from _body(records)


def _value(line: bytes) -> bytes:
    """Return the field that has these bytes as a value; the node shows JSON among them as data."""
    try:
        return b'"text":' + msgspec.json.encode(line.decode())
    except UnicodeDecodeError:
        return b'"base64":"' + b64encode(line) + b'"'


def _checked(line: bytes) -> bytes:
    record_of(_DECODER.decode(line.decode()), 0)
    return line


def _body(records: list[Line]) -> Iterator[tuple[list[int], bytes]]:
    if records:
        numbers, texts = zip(*records, strict=True)
        yield list(numbers), b'{"records":[' + b",".join(texts) + b"]}"
