"""Find out what the terminal can show: its width, colors and Unicode."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from typing import Final

from jobd.cli.base.shown import marked, one_line

_USUAL_WIDTH: Final = 80
_ASCII: Final = str.maketrans("✓✗●○◔■▷·—│─━├┤┼╰╯└×", "+x*o?#>.-|-=++++++x") | {ord("…"): "..."}


def is_screen(form: str = "table") -> bool:
    """Return whether stdout gets a screen, instead of the stable layout that programs read."""
    return form == "table" and sys.stdout.isatty()


def screen_width(*, err: bool = False) -> int:
    """Return the number of columns of the terminal on stdout, or with `err` on stderr."""
    chosen = os.environ.get("COLUMNS", "")
    if chosen.isdecimal() and int(chosen) > 0:
        return int(chosen)
    stream = sys.stderr if err else sys.stdout
    with suppress(OSError):
        return os.get_terminal_size(stream.fileno()).columns or _USUAL_WIDTH
    return _USUAL_WIDTH


def coloured(text: str, colour: str | None, *, err: bool = False) -> str:
    """Return text for stdout, or with `err` for stderr, in a color or style of `shown.marked`.

    NO_COLOR turns colors off (https://no-color.org), and CLICOLOR_FORCE turns them on for a pipe.
    """
    if not text or colour is None or os.environ.get("NO_COLOR"):
        return text
    if os.environ.get("CLICOLOR_FORCE", "0") != "0":
        return marked(text, colour)
    stream = sys.stderr if err else sys.stdout
    if not stream.isatty() or os.environ.get("TERM") == "dumb":
        return text
    return marked(text, colour)


def has_unicode() -> bool:
    """Return whether the terminal can show symbols such as ✓."""
    # Python writes UTF-8 even in the C locale, so the encoding alone doesn't tell.
    locale = os.environ.get("LC_ALL") or os.environ.get("LANG")
    if locale in ("C", "POSIX") or os.environ.get("TERM") in ("dumb", "linux"):
        return False
    return sys.stdout.encoding.lower().startswith("utf")


def legible(text: str) -> str:
    """Return text on one line, with its control codes escaped and symbols that the terminal has."""
    text = one_line(text)
    if text.isascii() or has_unicode():
        return text
    return text.translate(_ASCII)
