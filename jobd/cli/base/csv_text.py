"""Rows as CSV: exact for programs, or safe to open in a spreadsheet."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable
from typing import Final

from jobd.cli.base.shown import shown

_BYTE_ORDER_MARK: Final = "\ufeff"  # without it, Excel does not read the file as UTF-8
_NUMBER: Final = re.compile(r"-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?")
_SIGNS: Final = "-+=@\uff0d\uff0b\uff1d\uff20"  # formulas begin with these, also in full width
# Depending on its settings, a spreadsheet splits rows at commas, semicolons or tabs. If it chooses
# another separator than ours, it ignores our quotes, and a cell can begin in the middle of a text.
_FORMULA: Final = re.compile(rf'(?:^|(?<=[;\t\n]))(?=(?:[^\S\t\n]|")*[{_SIGNS}])')


def exact_csv(rows: Iterable[list[str]]) -> str:
    """Return CSV that reads back as the same cells, with a line feed after each row."""
    return _text(rows, "\n")


def spreadsheet_csv(rows: Iterable[list[str]]) -> str:
    """Return CSV with an apostrophe wherever a formula could begin, and no control characters."""
    return _BYTE_ORDER_MARK + _text(([_inert(cell) for cell in row] for row in rows), "\r\n")


def _inert(cell: str) -> str:
    return cell if _NUMBER.fullmatch(cell) else _FORMULA.sub("'", shown(cell))


def _text(rows: Iterable[list[str]], line_end: str) -> str:
    text = io.StringIO()
    csv.writer(text, lineterminator=line_end).writerows(rows)
    return text.getvalue()
