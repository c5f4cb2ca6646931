"""The JSON form of records: nothing is lost in it, and what is read can be produced again."""

from __future__ import annotations

import json
from typing import Any

import msgspec
import pytest
from hypothesis import strategies as st

from actors import limits
from actors.core.topic.batch import Record
from actors.core.topic.json_form import (
    CAUSE_HEADER,
    NewRecord,
    cause_header,
    cause_of,
    record_of,
    view_of,
)
from actors.errors import InvalidInput
from actors.model.cause import Cause
from tests.support.properties import given

TOO_DEEP = b"[" * (limits.OUTPUT_DEPTH + 1) + b"]" * (limits.OUTPUT_DEPTH + 1)


def shown(record: Record) -> dict[str, Any]:
    (line,) = msgspec.json.encode(view_of(2, record)).splitlines()
    return dict(json.loads(line))


def produced(text: bytes) -> Record:
    return record_of(msgspec.json.decode(text, type=NewRecord), 99)


@pytest.mark.parametrize(
    ("value", "field"),
    [
        (b'{"orderId": 7}', {"data": {"orderId": 7}}),
        (b'{\r\n  "a": "b\\n"\n}\n', {"data": {"a": "b\n"}}),
        (b"null", {"data": None}),
        (b"hello\nworld", {"text": "hello\nworld"}),
        (b"", {"text": ""}),
        (b"\xef\xbb\xbf{}", {"text": "\ufeff{}"}),
        (TOO_DEEP, {"text": TOO_DEEP.decode()}),
        (b'"\xff"', {"base64": "Iv8i"}),
        (None, {"tombstone": True}),
    ],
    ids=lambda each: str(each)[:20],
)
def test_a_value_is_in_exactly_one_field(value: bytes | None, field: dict[str, Any]) -> None:
    place: dict[str, Any] = {
        "partition": 2,
        "offset": 7,
        "timestamp": 5,
        "key": None,
        "headers": {},
    }
    assert shown(Record(7, 5, None, value)) == place | field


def test_binary_keys_and_repeated_headers_come_through() -> None:
    found = shown(Record(0, 0, b"\xff", b"1", (("a", b"x"), ("b", None), ("a", b"\xff"))))
    assert found["key"] == {"base64": "/w=="}
    assert found["headers"] == {"a": ["x", {"base64": "/w=="}], "b": None}


BYTES = st.none() | st.binary(max_size=8) | st.text(max_size=8).map(str.encode)


@pytest.mark.slow
@given(BYTES, BYTES, st.lists(st.tuples(st.sampled_from("abc"), BYTES), max_size=4))
def test_what_is_read_can_be_produced_again(
    key: bytes | None, value: bytes | None, headers: list[tuple[str, bytes | None]]
) -> None:
    record = Record(0, 5, key, value, tuple(sorted(headers, key=lambda header: header[0])))
    again = produced(msgspec.json.encode(view_of(0, record)))
    if "data" in shown(record):  # but for white space
        assert shown(again) == shown(record)
    else:
        assert again == record


@pytest.mark.parametrize("text", [b"{}", b'{"data": 1, "text": "1"}', b'{"tombstone": false}'])
def test_a_record_needs_exactly_one_value(text: bytes) -> None:
    with pytest.raises(InvalidInput, match="exactly one of"):
        produced(text)


def test_a_cause_is_read_back_but_never_taken_from_outside() -> None:
    cause = Cause("job", "j1", 3, ("trigger/a",))
    record = Record(0, 5, None, b"1", (("a", b"b"), cause_header(cause)))
    assert cause_of(record) == cause
    assert produced(msgspec.json.encode(view_of(0, record))).headers == (("a", b"b"),)
    assert cause_of(Record(0, 5, None, b"1", ((CAUSE_HEADER, b"{"),))) is None
