"""Rows as CSV: for programs or for spreadsheets. In neither can a text call a function."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable
from typing import Final

from actors.core.text.amounts import count
from jobd.cli.base.output import note, write_bytes
from jobd.cli.base.shown import shown

_BYTE_ORDER_MARK: Final = "\ufeff"  # without it, Excel does not read the file as UTF-8
_NUMBER: Final = re.compile(r"-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?")
_SIGNS: Final = "-+=@\uff0d\uff0b\uff1d\uff20"  # formulas begin with these, also in full width
# Depending on its settings, a spreadsheet splits rows at commas, semicolons or tabs. If it chooses
# another separator than ours, it ignores our quotes, and a cell can begin in the middle of a text.
_FORMULA: Final = re.compile(rf'(?:^|(?<=[;\t\n]))(?=(?:[^\S\t\n]|")*[{_SIGNS}])')
# A function's name ends before its bracket, and a program's name before `|`.
_CALL: Final = re.compile(r"\w\s*+[(\uff08]|\|")


def print_csv(rows: Iterable[list[str]], *, exact_form: str) -> None:
    """Print CSV for programs. Only a text that could call a function or a program changes."""
    pairs = [[(cell, _without_calls(cell)) for cell in row] for row in rows]
    write_bytes(_text(([new for _, new in row] for row in pairs), "\n").encode())
    if changed := sum(old != new for row in pairs for old, new in row):
        note(
            f"jobctl: {count(changed, 'cell')} got an apostrophe, so that no spreadsheet runs the "
            f"text; -o {exact_form} has the exact values"
        )


def spreadsheet_csv(rows: Iterable[list[str]]) -> str:
    """Return CSV with an apostrophe wherever a formula could begin, and no control characters."""
    return _BYTE_ORDER_MARK + _text(([_inert(cell) for cell in row] for row in rows), "\r\n")


def _without_calls(cell: str) -> str:
    last_call = max((found.start() for found in _CALL.finditer(cell)), default=0)
    return _FORMULA.sub("'", cell[:last_call]) + cell[last_call:]


def _inert(cell: str) -> str:
    return cell if _NUMBER.fullmatch(cell) else _FORMULA.sub("'", shown(cell))


def _text(rows: Iterable[list[str]], line_end: str) -> str:
    text = io.StringIO()
    csv.writer(text, lineterminator=line_end).writerows(rows)
    return text.getvalue()
