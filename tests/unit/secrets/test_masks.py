"""The edges of masking: the shortest secrets, held bytes, cut texts and each written form."""

import pytest

from actors.core.security.redact import PART, WINDOW, Redactor
from actors.core.security.secret_forms import masked
from tests.unit.tables import cases

LONG = bytes(range(48, 48 + WINDOW))
FLUSH = None
MANY = [b"%04d" % number for number in range(900)]


@cases(
    {
        "four bytes are a secret": ([b"abcd"], [b"<abcd>"], [b"<***>", b""]),
        "three are too few": ([b"abc"], [b"<abc>"], [b"<abc>", b""]),
        "a secret in pieces": ([b"wxyz", b"abcdefg"], [b"<abcde", b"fg>"], [b"<", b"***>", b""]),
        "a beginning that leads nowhere": ([b"abcd"], [b"ab", b"x"], [b"", b"abx", b""]),
        "a beginning at the end of the stream": ([b"abcd"], [b"abc"], [b"", b"abc"]),
        "a short secret begins a longer one": ([b"abcd", b"abcdef"], [b"abcd"], [b"", b"***"]),
        "overlapping repeats are one mask": ([b"abab"], [b"<abababab>"], [b"<***>", b""]),
        "neighbours in two pieces are one mask": (
            [b"abcd"],
            [b"abcd", b"abcd."],
            [b"***", b".", b""],
        ),
        "a prompt is flushed": ([b"abcdef"], [b"abc", FLUSH, b"def"], [b"", b"abc", b"***", b""]),
        "four bytes are not flushed": ([b"abcdef"], [b"abcd", FLUSH], [b"", b"", b"abcd"]),
        "nor are four in colours": (
            [b"abcdef"],
            [b"ab\x1b[1mcd", FLUSH],
            [b"", b"", b"ab\x1b[1mcd"],
        ),
        "nothing is flushed behind a mask": ([b"abcd"], [b"abcdab", FLUSH], [b"***", b"", b"ab"]),
        "a runtime has cut a secret": ([LONG], [LONG[:PART] + b"'"], [b"***'", b""]),
        "a shorter part may be ordinary text": (
            [LONG],
            [LONG[: PART - 1] + b"'"],
            [LONG[: PART - 1] + b"'", b""],
        ),
        "among many patterns": (MANY, [b"<0899>"], [b"<***>", b""]),
    }
)
def test_what_a_stream_shows_after_each_piece_and_at_its_end(patterns, pieces, shown):
    redactor = Redactor(patterns)
    out = [redactor.flush() if piece is FLUSH else redactor.feed(piece) for piece in pieces]
    assert [*out, redactor.close()] == shown


def test_held_bytes_are_flushed_once():
    redactor = Redactor([b"abcd"])
    redactor.feed(b"ab")
    assert redactor.has_held
    redactor.flush()
    assert not redactor.has_held and redactor.is_searching


@pytest.mark.parametrize("data", [b"<abcd>", b"ab\x1b[1mcd", b"\x1b]8;;abcd\x07link"])
def test_one_of_several_secrets_is_found_with_or_without_escape_sequences(data):
    assert Redactor([b"abcd", b"wxyz"]).finds(data)


@cases(
    {
        "in a shell's quotes": ("it's-secret", "'it'\\''s-secret'", "'***'"),
        "in percent encoding": ("50% of/it", "q=50%25%20of%2Fit", "q=***"),
        "a line of eight bytes": ("12345678\nrest", "<12345678>", "<***>"),
        "a shorter line is common text": ("1234567\nrest", "<1234567>", "<1234567>"),
        "four bytes before an ellipsis": ("hunter2-x", "x" * 90 + " hunt...", "x" * 90 + " ***..."),
        "four bytes after an ellipsis": ("hunter2-x", "...r2-x!", "...***!"),
        "three bytes before an ellipsis": ("hunter2-x", "hun...", "hun..."),
        "the end of a text that Python may have cut": (
            "hunter2-x",
            "-" * 196 + "hunt",
            "-" * 196 + "***",
        ),
        "the end of a shorter text": ("hunter2-x", "-" * 195 + "hunt", "-" * 195 + "hunt"),
    }
)
def test_a_form_of_a_secret_in_a_text(secret, text, expected):
    assert masked(text, [secret]) == expected
