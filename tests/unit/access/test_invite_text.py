"""An invite survives editors and mail programs, or is rejected. It is never misread."""

from __future__ import annotations

import base64
import codecs
import io
import quopri
import random
import textwrap
import zlib

import msgspec
import pytest

from actors.core.security.invite_text import (
    PREFIX,
    NodeInvite,
    PersonInvite,
    parse_node_invite,
    parse_person_invite,
)
from actors.errors import InvalidInput
from jobd.discovery.invite_source import read_invite
from tests.unit.tables import Fails, cases, outcome

ID = "01m857mdmpap91ggh103j61zv8"
PERSON = PersonInvite(ID, b"s" * 32, 1_800_000_000_000, b"f" * 32, ("jobs.example.org:8443",))
NODE = NodeInvite(ID, b"s" * 32, 1_800_000_000_000, (("[2001:db8::1]:7800", b"k" * 32),))
TEXT = PERSON.text()
LINES = textwrap.wrap(TEXT, 72)


def framed(value: bytes) -> str:
    whole = len(value).to_bytes(2) + value + zlib.crc32(value).to_bytes(4)
    return PREFIX + base64.b32encode(whole).decode().rstrip("=").lower()


def test_an_invite_is_one_word_and_names_its_kind():
    assert TEXT.replace("_", "").isalnum()
    assert parse_person_invite(TEXT) == PERSON
    assert parse_node_invite(NODE.text()) == NODE
    with pytest.raises(InvalidInput, match="is for a node"):
        parse_person_invite(NODE.text())
    with pytest.raises(InvalidInput, match="is for a person"):
        parse_node_invite(TEXT)


@pytest.mark.parametrize(
    "content",
    [
        f"{TEXT}\r\n".encode(),
        f"{TEXT}\n".encode("utf-8-sig"),
        f"{TEXT}\r\n".encode("utf-16"),
        codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be"),
        TEXT.encode("utf-16-le"),
        TEXT.upper().encode(),
        "\r\n".join(LINES).encode(),
        "".join(f"> > {line}\n" for line in LINES).encode(),
        quopri.encodestring(TEXT.encode()),
        "\N{ZERO WIDTH SPACE}".join(LINES).encode(),
        f"Here it is: \N{LEFT DOUBLE QUOTATION MARK}{TEXT}\N{RIGHT DOUBLE QUOTATION MARK}".encode(),
        f"Grüße!\njobctl login {TEXT}.\n-- \nSent from my phone".encode("cp1252"),
    ],
    ids=range(12),
)
def test_a_whole_invite_is_read_however_it_was_saved(content, tmp_path, monkeypatch):
    (tmp_path / "invite").write_bytes(content)
    assert parse_person_invite(read_invite(str(tmp_path / "invite"))) == PERSON
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(content)))
    assert parse_person_invite(read_invite("-")) == PERSON


def test_every_beginning_of_an_invite_is_called_cut_short():
    for length in range(len(PREFIX), len(TEXT)):
        with pytest.raises(InvalidInput, match=r"cut short.*mail program") as raised:
            parse_person_invite(TEXT[:length])
        assert "Copy the whole invite" in raised.value.remedy


def test_the_end_of_an_invite_is_not_repeated_in_the_error():
    with pytest.raises(InvalidInput, match="nor a readable file") as raised:
        read_invite(LINES[1])
    assert LINES[1] not in raised.value.message


def changed_at(place: int, letter: str) -> str:
    at = len(PREFIX) + place
    assert TEXT[at] != letter
    return TEXT[:at] + letter + TEXT[at + 1 :]


@cases(
    {
        "no invite": ("hello", "not an invite"),
        "two invites": (f"{TEXT}\n{NODE.text()}", "contains 2 invites"),
        "a foreign character in its length": (changed_at(1, "1"), "damaged"),
        "a foreign character in its value": (changed_at(20, "1"), "damaged"),
        "a changed letter": (changed_at(20, "7"), "damaged"),
        "from a later version": (framed(b"\x91\x09"), "can't read the invite"),
    }
)
def test_why_a_text_is_rejected(text, words):
    assert outcome(parse_person_invite, text) == Fails(InvalidInput, words)


@pytest.mark.slow
def test_a_damaged_text_gives_the_same_invite_or_an_error_with_a_remedy():
    rng, rejected = random.Random(1), 0
    for _ in range(3_000):
        letters = list(TEXT)
        for _ in range(rng.randint(1, 3)):
            at = rng.randrange(len(letters))
            letters[at : at + rng.choice((0, 1, 1, 9))] = rng.choice(["", *"a7z01_=\n\0éßİ\ud800"])
        try:
            assert parse_person_invite("".join(letters)) == PERSON
        except InvalidInput as error:
            rejected += bool(error.remedy)
    assert rejected > 2_000


@pytest.mark.slow
def test_any_value_with_a_right_checksum_is_parsed_or_rejected():
    rng, rejected = random.Random(2), 0
    for _ in range(3_000):
        value = bytearray(msgspec.msgpack.encode(rng.choice((PERSON, NODE))))
        for _ in range(rng.randint(1, 4)):
            at = rng.randrange(len(value))
            value[at : at + rng.randint(0, 2)] = rng.randbytes(rng.randint(0, 2))
        for parse in (parse_person_invite, parse_node_invite):
            try:
                invite = parse(framed(bytes(value)))
            except InvalidInput:
                rejected += 1
            else:
                assert parse(invite.text()) == invite
    assert 3_000 < rejected < 6_000
    with pytest.raises(InvalidInput, match="can't read the invite"):
        parse_person_invite(framed(b"\x91" * 60_000))
