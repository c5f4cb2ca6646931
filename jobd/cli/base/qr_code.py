"""Draw a QR code with the characters of a terminal."""

from __future__ import annotations

from itertools import zip_longest
from typing import Final

import click
import segno

# Each character shows two modules, one above the other. The glyph covers the light ones.
_GLYPHS: Final = {(0, 0): "█", (0, 1): "▀", (1, 0): "▄", (1, 1): " "}
_WHITE, _BLACK = 231, 16  # unlike the first 16 colors, these don't depend on the theme


def qr_code(text: str) -> str:
    """Return the lines of a QR code. Without their colors, they need a dark background."""
    rows = list(segno.make_qr(text).matrix_iter())
    pairs = zip_longest(rows[::2], rows[1::2], fillvalue=(0,) * len(rows))
    lines = ("".join(_GLYPHS[each] for each in zip(*pair, strict=True)) for pair in pairs)
    return "\n".join(click.style(line, fg=_WHITE, bg=_BLACK) for line in lines)
