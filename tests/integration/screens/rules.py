"""The rules that every screen must follow."""

from __future__ import annotations

import re

from rich.cells import cell_len

# A command, a URL or a path is never broken, so it may overflow a line that it has to itself.
_COPIED = re.compile(r" {0,2}`[^`]+`[.,;]?|  \S*/\S*")
# JSON, a time in the API's form, Python's values, and fields that mean nothing to a user.
_INTERNAL = re.compile(
    r"""[{\[]["']|\d-\d\dT\d\d:|\b(None|True|False)\b|(?i:^(revision|sentence|zone.data)  )"""
)


def rows_of(text: str) -> list[str]:
    """Return the rows of a screen without their colors."""
    return re.sub(r"\x1b\[\d+m", "", text).splitlines()


def check_width(rows: list[str], columns: int) -> None:
    assert rows, "the screen is empty"
    for row in rows:
        assert row.isprintable(), f"a control character in {row!r}"
        assert cell_len(row) <= columns or _COPIED.fullmatch(row), f"too wide: {row}"


def check_screen(rows: list[str], columns: int) -> None:
    check_width(rows, columns)
    for row in rows:
        assert not _INTERNAL.search(row), f"an internal value in {row}"
