"""Where the output that an engine keeps meets what the spool has."""

from __future__ import annotations

import pytest

from actors.runners.job_supervisor.containers.docker.kept_output import Reader


def new(spooled: bytes, kept: list[bytes]) -> bytes | None:
    """Return what is new of the kept pieces, None if their place can't be found."""
    reader = Reader()
    reader.spooled(spooled)
    reader.end_of_spool()
    pieces = [(f"{second:09}", data) for second, data in enumerate(kept, 1)]
    for piece in pieces:
        reader.place(*piece)
    if reader.is_lost():
        return None
    reader.begin()
    return b"".join([reader.new(*piece) for piece in pieces])


@pytest.mark.parametrize(
    ("spooled", "kept", "expected"),
    [
        (b"", [b"a\n", b"b\n"], b"a\nb\n"),
        (b"a\nb\n", [b"a\n", b"b\n"], b""),
        (b"a\nb\n", [b"a\n", b"b\n", b"b\n"], b"b\n"),
        (b"x\nx\n", [b"x\n"] * 5, b"x\nx\nx\n"),  # lines that look alike are counted
        (b"a\nname? ", [b"a\n", b"name? joe\n"], b"joe\n"),  # a line that was shown in part
        (b"a\nb\nlost\n", [b"a\n", b"b\n", b"c\n"], b"c\n"),  # the engine was killed
        (b"\xff\xe2\x82\n", ["\ufffd\ufffd\ufffd\n".encode(), b"b\n"], b"b\n"),
        (b"a\nb\n", [b"y\n", b"z\n"], None),  # it has dropped what the spool has
    ],
)
def test_only_what_the_spool_lacks_is_new(
    spooled: bytes, kept: list[bytes], expected: bytes | None
) -> None:
    assert new(spooled, kept) == expected


def test_a_long_log_is_counted_and_only_its_end_compared() -> None:
    lines = [b"%d %s\n" % (i, b"x" * 1000) for i in range(4000)]
    assert new(b"".join(lines[:3500]), lines) == b"".join(lines[3500:])
    assert new(b"".join(lines[:3500]), lines[2000:]) is None


def test_reading_goes_on_within_a_line_that_came_in_pieces() -> None:
    reader = Reader()
    assert reader.new("01", b"a" * 9) == b"a" * 9
    assert reader.begin() == "01"
    assert [reader.new("01", data) for data in (b"a" * 9, b"b\n")] == [b"", b"b\n"]
