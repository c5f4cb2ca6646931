"""Measure, shorten and wrap text with Rich, without breaking anything that a reader will paste.

Rich's console is slow to import, so only a text that needs wrapping loads it.
No text reaches Rich's markup parser.
"""

from __future__ import annotations

import re
import sys
from itertools import islice
from typing import Final

from actors.model.ids import ID_RE
from jobd.cli.base.drawing.display import legible
from jobd.cli.base.shown import beginning, unmarked

_PASTED: Final = re.compile(rf"`[^`]+`|\b\w+://\S+|{ID_RE.pattern}")
_PATH: Final = r"(?<![\w.~@+-])[\w.~@+-]*/[\w.~@+:=/-]+"
# The units between which a long word may break: text to paste with its punctuation, or a character.
_UNIT: Final = re.compile(rf"[('\"]?(?:{_PASTED.pattern}|{_PATH}|sha256:\w+)[)'\".,;:]*|.")
_WORD: Final = re.compile(r"(?:`[^`]+`|\S)+")  # a command in backticks counts as one word


def width_of(text: str) -> int:
    """Return the number of columns that a legible text takes."""
    from rich.cells import cell_len

    encoding = sys.stdout.encoding
    return cell_len(unmarked(text).encode(encoding, "backslashreplace").decode(encoding))


def flowing(text: str) -> str:
    """Return prose with spaces in place of its line breaks."""
    return re.sub(r"\n\s*", " ", text).rstrip(" ")


def padded(text: str, width: int) -> str:
    """Return a legible text, filled with spaces up to a width."""
    return text + " " * (width - width_of(text))


def shortened(text: str, width: int) -> str:
    """Return text that fits a width. A command, URL or id is either whole or left out."""
    from rich.cells import set_cell_size

    text = legible(text)
    if width_of(text) <= width:
        return text
    plain, ellipsis = unmarked(text), legible("…")
    room = max(0, width - len(ellipsis))
    kept = set_cell_size(plain, room).rstrip()
    while width_of(kept) > room:  # a character that the encoding lacks becomes a long escape
        kept = kept[:-1]
    for pasted in _PASTED.finditer(plain):
        if pasted.start() < len(kept) < pasted.end():
            kept = kept[: pasted.start()]
    return beginning(text, len(kept)) + ellipsis


def wrapped(text: str, width: int) -> list[str]:
    """Break text between words. Only text that the reader will paste can exceed the width."""
    text = legible(flowing(text))
    if width_of(text) <= width:
        return [text]
    from rich.console import Console
    from rich.text import Text

    # Rich would split a long command and count our color marks, so it lays out placeholders.
    width = max(width, 1)
    words = [piece for word in _WORD.findall(text) for piece in _folded(word, width)]
    placeholders = " ".join("x".ljust(min(width_of(word), width), "x") for word in words)
    lines = Text(placeholders).wrap(Console(), width)
    remaining = iter(words)
    return [" ".join(islice(remaining, len(line.plain.split()))) for line in lines]


def _folded(word: str, width: int) -> list[str]:
    """Split a word that is wider than a line, such as JSON or a Chinese sentence."""
    if width_of(word) <= width:
        return [word]
    pieces, used = [""], 0
    for unit in _UNIT.findall(word):
        needed = width_of(unit)
        if used and needed and used + needed > width:
            pieces.append("")
            used = 0
        pieces[-1] += unit
        used += needed
    return pieces
