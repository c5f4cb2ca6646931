"""The bytes on the wire: a change here is a change of protocol; fields are only ever added."""

from __future__ import annotations

import os

import pytest

from actors.errors import ActorUnavailable
from actors.runtime.codec import header as headers
from actors.runtime.codec.envelope import BadFrame, Kind, decode_error, decode_frame
from actors.runtime.codec.header import Header, decode_header, encode_header
from actors.runtime.codec.hello import decode_hello
from actors.runtime.codec.vocabulary import Vocabulary
from tests.unit.wire.frames import BLOB, CALL, GOLDEN, HELLO, LARGE, PASSED, SOURCE, frames, golden


def test_what_is_sent_is_what_was_always_sent() -> None:
    if os.environ.get("JOBD_GOLDEN") == "rewrite":
        lines = (f"{name} {data.hex()}\n" for name, data in frames().items())
        GOLDEN.write_text("".join(lines))
    assert frames() == golden()


def test_what_was_sent_is_understood() -> None:
    found = golden()
    words = Vocabulary([])
    assert decode_header(found["header.relayed"]) == SOURCE
    assert decode_header(found["header.to"]).to == "client-b"
    assert decode_header(found["header.passed"]) == PASSED
    (hello,) = decode_frame(found["hello"])
    assert decode_hello(hello.body) == HELLO
    (ask,) = decode_frame(found["ask"])
    assert words.decode(ask.type, ask.body) == CALL
    assert (ask.kind, ask.corr, ask.deadline_ms, ask.incarnation) == (Kind.ASK, 7, 30_000, 3)
    (large,) = decode_frame(found["ask.blob"])
    assert len(found["ask.blob"]) < 200
    assert words.decode(large.type, large.body, (BLOB, BLOB)) == LARGE
    (error,) = decode_frame(found["error"])
    told = decode_error(error.body)
    assert isinstance(told, ActorUnavailable) and told.maybe_executed


def test_a_hello_without_a_proof_is_understood() -> None:
    """Version 0.1.0 sends ten fields."""
    frame = bytes.fromhex(
        "dd000000019d01080000a0a000c0a09aa8636c69656e742d61030101a6636c69656e74a26331ae6a6f62645f"
        "69645f73656372657493a5626c6f6273a572656c6179a773747265616d73c410000000000000000000000000"
        "00000000a0030000"
    )
    (hello,) = decode_frame(frame)
    assert decode_hello(hello.body) == HELLO


@pytest.mark.parametrize("name", ["hello", "ask", "item"])
def test_a_later_version_s_fields_are_left_alone(name: str) -> None:
    frame = golden()[name]
    assert frame[5] == 0x9D  # an envelope of 13 fields; the next version's has one more
    (now,), (later,) = decode_frame(frame), decode_frame(frame[:5] + b"\x9e" + frame[6:] + b"\x01")
    assert now == later


def test_a_message_is_read_from_the_version_on_that_it_names(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The next version reads what this one sends, whatever both could speak."""
    monkeypatch.setattr(headers, "VERSION", 2)
    for version in (1, 2):
        assert decode_header(encode_header(Header(version, "n2"))).to == "n2"
    for version in (0, 3):
        with pytest.raises(BadFrame, match=f"version {version}"):
            decode_header(encode_header(Header(version, "n2")))
