"""The redactor against a search of the whole stream, wherever its pieces are cut."""

from __future__ import annotations

import base64
import json
import shlex
import urllib.parse

import pytest
from hypothesis import example
from hypothesis import strategies as st

from actors.core.security.redact import COLOURED_WINDOW, MASK, PART, SHORTEST, WINDOW, Redactor
from actors.core.security.secret_forms import forms_of, masked
from actors.core.text.terminal import without_escapes
from tests.support.properties import given

# Few letters, so that patterns overlap, nest, repeat and are begun in vain.
_PATTERNS = st.lists(st.text("ab\n", min_size=1, max_size=12).map(str.encode), max_size=5)
_PIECES = st.lists(st.text("ab\nc", max_size=30).map(str.encode), max_size=12)
_SECRETS = st.text(st.characters(codec="utf-8"), min_size=6, max_size=200).filter(
    lambda text: len(text.strip().encode()) >= SHORTEST and not {"*", "\0"} & set(text)
)


def brute_force(patterns: list[bytes], stream: bytes) -> bytes:
    """Mask every byte of every occurrence, one by one; a run of masked ones is one MASK."""
    masked = [False] * len(stream)
    for pattern in patterns:
        if len(pattern) < SHORTEST:
            continue
        for start in range(len(stream)):
            if stream.startswith(pattern, start):
                masked[start : start + len(pattern)] = [True] * len(pattern)
    out = bytearray()
    for i, hidden in enumerate(masked):
        if not hidden:
            out.append(stream[i])
        elif i == 0 or not masked[i - 1]:
            out += MASK
    return bytes(out)


@pytest.mark.slow
@given(_PATTERNS, _PIECES)
@example([b"abab", b"ababab"], [b"abab"])  # ends with a secret that a longer one begins with
def test_the_pieces_say_what_a_search_of_the_whole_says(
    patterns: list[bytes], pieces: list[bytes]
) -> None:
    redactor = Redactor(patterns)
    out = b"".join([redactor.feed(piece) for piece in pieces]) + redactor.close()
    assert out == brute_force(patterns, b"".join(pieces))


@pytest.mark.slow
@given(_PATTERNS, _PIECES)
def test_no_more_is_held_back_than_a_pattern_begins_with(
    patterns: list[bytes], pieces: list[bytes]
) -> None:
    redactor = Redactor(patterns)
    told = 0
    stream = b""
    for piece in pieces:
        stream += piece
        told += len(redactor.feed(piece))
        begun = [
            size
            for pattern in patterns
            if len(pattern) >= SHORTEST
            for size in range(1, len(pattern))
            if stream.endswith(pattern[:size])
        ]
        settled = stream[: len(stream) - max(begun, default=0)]
        assert told >= len(brute_force(patterns, stream)) - len(stream) + len(settled) - len(MASK)
        assert redactor.has_held <= bool(begun)


@pytest.mark.slow
@given(st.integers(SHORTEST, 200), st.lists(st.integers(1, 40), min_size=1), st.data())
def test_what_a_flush_showed_is_all_that_is_ever_seen(
    size: int, cuts: list[int], data: st.DataObject
) -> None:
    secret = bytes(range(48, 48 + min(size, 70))) + bytes(
        data.draw(st.integers(128, 255)) for _ in range(size - 70)
    )
    stream = b"<<" + secret + b">>"
    pieces: list[bytes] = []
    while stream:
        cut = cuts[len(pieces) % len(cuts)]
        pieces.append(stream[:cut])
        stream = stream[cut:]
    redactor = Redactor([secret])
    out = b"".join([redactor.feed(piece) + redactor.flush() for piece in pieces])
    out += redactor.close()
    seen = out.removeprefix(b"<<").removesuffix(b">>")
    assert seen.endswith(MASK)
    assert len(seen.removesuffix(MASK)) < SHORTEST


@pytest.mark.slow
@given(_SECRETS, st.binary(max_size=5), st.binary(max_size=5))
def test_every_encoding_of_a_secret_is_masked(secret: str, before: bytes, after: bytes) -> None:
    core = secret.strip()
    for text in (
        core.encode(),
        urllib.parse.quote(core).encode(),
        urllib.parse.quote_plus(core).encode(),
        urllib.parse.quote(core, safe="").lower().encode() if core.islower() else core.encode(),
        json.dumps(core)[1:-1].encode(),
        json.dumps(core, ensure_ascii=False)[1:-1].encode(),
    ):
        redactor = Redactor(forms_of(secret))
        assert redactor.feed(b"\0" + text + b"\0") + redactor.close() == b"\0***\0"
    for encode in (base64.b64encode, base64.urlsafe_b64encode):
        plain, hidden = encode(before + core.encode() + after), Redactor(forms_of(secret))
        out = hidden.feed(plain) + hidden.close()
        assert MASK in out
        # What is left tells of the neighbours, and at most of four bits of the value's own end.
        front, back = out.split(MASK)[0], out.split(MASK)[-1]
        assert len(front) <= -(-len(before) * 8 // 6)
        assert len(back) <= -(-len(after) * 8 // 6) + 3


@pytest.mark.slow
@given(st.binary(min_size=WINDOW + 1, max_size=700))
def test_a_long_secret_is_masked_in_the_lines_that_base64_writes(raw: bytes) -> None:
    secret = raw.hex()
    wrapped = base64.encodebytes(secret.encode())
    redactor = Redactor(forms_of(secret))
    out = redactor.feed(wrapped) + redactor.close()
    assert set(out.split()[:-1]) == {MASK}


@pytest.mark.slow
@given(st.text("\\'\"\n\t $aä€\x7f\u200b", max_size=8), st.sampled_from(["", "'", '"', "'\""]))
def test_a_quoted_secret_is_masked(middle: str, neighbour: str) -> None:
    secret = f"AAAA{middle}ZZZZ"
    text = neighbour + secret
    for quoted in (
        repr(text),
        ascii(text),
        repr(text.encode()),
        repr(repr(text)),
        json.dumps(repr(text)),
        shlex.quote(text),
        text.replace("'", "'\\''"),  # as `set -x` shows it
    ):
        assert not {"A", "Z"} & set(masked(quoted, [secret]))


LONG = "".join(f"{i:02X}" for i in range(100))


def shows_little(text: str) -> bool:
    return len([char for char in masked(text, [LONG]) if char in LONG]) < SHORTEST


@pytest.mark.slow
@given(st.integers(SHORTEST, len(LONG)), st.sampled_from(["…", "'…", "...", " ... "]))
def test_a_secret_is_masked_in_a_text_that_was_cut(kept: int, ellipsis: str) -> None:
    assert shows_little(f"in {LONG[:kept]}{ellipsis}and")
    assert shows_little(f"in{ellipsis}{LONG[-kept:]} and")
    assert shows_little("x" * 200 + LONG[:kept])


def test_a_secret_is_masked_in_an_error_that_python_has_cut() -> None:
    with pytest.raises(ValueError) as raised:
        int(LONG)
    assert masked(f"{raised.value}\n", [LONG]).endswith(": '***\n")


@pytest.mark.parametrize(
    "text", ['role "postgres" does not exist...', "no artifact matches dumps/postgres"]
)
def test_the_beginning_of_a_secret_is_ordinary_text_where_nothing_was_cut(text: str) -> None:
    assert masked(text, ["postgres://app:hunter2@db"]) == text


def test_the_beginning_of_a_secret_is_masked_only_next_to_the_cut() -> None:
    assert masked("https or https...", ["https://example.org/hunter2"]) == "https or ***..."


@pytest.mark.slow
@given(st.integers(PART, len(LONG)), st.integers(1, 300))
def test_a_log_shows_little_of_a_secret_that_an_error_has_cut(kept: int, piece: int) -> None:
    line = f"cannot read property '{LONG[:kept]}' of undefined".encode()
    redactor = Redactor(forms_of(LONG))
    pieces = (line[at : at + piece] for at in range(0, len(line), piece))
    out = b"".join(map(redactor.feed, pieces)) + redactor.close()
    assert out.decode() == masked(line.decode(), [LONG])
    shown = out.split(b"'")[1]
    assert shown.startswith(MASK)
    assert len(shown.removeprefix(MASK)) < (PART if kept > WINDOW else 1)


def test_an_output_may_contain_the_beginning_of_a_secret() -> None:
    assert not Redactor(forms_of(LONG)).finds(LONG[: WINDOW - 1].encode())


@pytest.mark.parametrize("end", ["\n", "\r\n", "\f", "\x85", "\u2028"])
def test_each_line_of_a_secret_is_masked_whatever_ends_it(end: str) -> None:
    assert masked("Error: AAAA-AAAA at run", [f"AAAA-AAAA{end}ZZZZ"]) == "Error: *** at run"


@pytest.mark.slow
@given(_PATTERNS, _PIECES)
def test_many_patterns_are_found_like_a_few(patterns: list[bytes], pieces: list[bytes]) -> None:
    redactor = Redactor([*patterns, *(b"%04d" % number for number in range(900))])
    out = b"".join([redactor.feed(piece) for piece in pieces]) + redactor.close()
    assert out == brute_force(patterns, b"".join(pieces))


_CODES = [b"\x1b[01;31m\x1b[K", b"\x1b[m", b"\x1b(B", b"\x1b]8;;http://x\x1b\\", b"\x1b]8;;\x07"]


def in_pieces(secret: bytes, stream: bytes, size: int) -> bytes:
    redactor = Redactor([secret])
    pieces = (stream[at : at + size] for at in range(0, len(stream), size))
    return b"".join(map(redactor.feed, pieces)) + redactor.close()


@pytest.mark.slow
@given(
    st.sampled_from([b"m0m[31m", b"http://me:hunter2@db", LONG.encode()]),
    st.dictionaries(st.integers(0, 80), st.sampled_from(_CODES)),
    st.integers(1, 40),
)
def test_a_secret_that_colours_split_is_masked(
    secret: bytes, codes: dict[int, bytes], size: int
) -> None:
    line = b"".join(codes.get(i, b"") + bytes([byte]) for i, byte in enumerate(b"<%s>" % secret))
    out = in_pieces(secret, line, size)
    assert without_escapes(out).replace(MASK, b"") == b"<>"
    assert out.decode() == masked(line.decode(), [secret.decode()])
    assert Redactor([secret]).finds(line)
    assert in_pieces(secret[:5] + b"other", line, size) == line


@pytest.mark.parametrize(
    ("line", "shown"),
    [
        (b"\x1b[31mhun\x1b[0mter2 ok", b"\x1b[31m***\x1b[0m ok"),
        (b"\x1b]8;;x://hunter2\x07link", b"\x1b]8;;x://***\x07link"),
        (b"\x1b]0;title\nhun\x1b[mter2", b"\x1b]0;title\n***\x1b[m"),
        (b"\x1bhunter2", b"\x1b***"),
    ],
)
def test_a_mask_keeps_the_escape_sequences_around_it(line: bytes, shown: bytes) -> None:
    assert {in_pieces(b"hunter2", line, size) for size in (1, 5, 99)} == {shown}


def test_colours_hold_back_neither_a_prompt_nor_endless_output() -> None:
    redactor, prompt = Redactor([b"hunter2"]), b"\x1b[1mPath\x1b[0m"
    assert redactor.feed(prompt) + redactor.flush() == prompt
    endless = b" hunt" + b"\x1b[m" * COLOURED_WINDOW
    assert redactor.feed(endless) == endless
