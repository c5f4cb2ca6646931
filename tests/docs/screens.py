"""Run a page's commands in a terminal, and compare what stays on the screen with the page."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

import click

from jobd.cli.base.status_line import ERASE
from tests.integration.screens.pseudo_terminal import pseudo_terminal

COLUMNS = 80
_LETTER = "[0-9a-hjkmnp-tv-z]"
_SPAN = r"\d[\d.]*[smhd](?: \d+[smh])?"
# Where a page has a text of one of these kinds, the screen may have any other text of that kind.
_VARYING = (
    rf"{_LETTER}{{26}}",
    rf"(?:just now|{_SPAN} ago)",
    _SPAN,
    r"[A-Z][a-z]{2} \d+, (?:\d{4}, )?\d\d:\d\d",
    r"127\.0\.0\.1:\d+",
)
_SHORT_ID = rf"{_LETTER}{{6}}"
_PATTERNS = {
    rf"\b(?=[a-z]*\d){_SHORT_ID}\b": _SHORT_ID,  # on a page it has a digit, unlike a word
    **{rf"\b{kind}(?!\w)": kind for kind in _VARYING},
    r"\s*…\s*": r"(?s:.*)",
    r" *\n": r" *\n",
    r"  +": " +",  # the widths of columns follow their values
}
_PART = re.compile("|".join(f"({part})" for part in (*_PATTERNS, ".")))
_ERASED = (
    r"\x1b\[\?1049h(?s:.*?)\x1b\[\?1049l",  # the alternate screen of a live table
    rf"[^\x00-\x1a\x1c-\x1f]*{re.escape(ERASE)}",
)


def on_screen(
    command: Sequence[str], directory: Path, variables: Mapping[str, str], columns: int = COLUMNS
) -> tuple[int, str]:
    """Return a command's exit status and its text, without colors and erased lines of progress."""
    written = bytearray()
    with pseudo_terminal(written, columns, "utf-8") as terminal:
        done = subprocess.run(
            command,
            cwd=directory,
            env={**variables, "TERM": "xterm"},
            stdin=terminal,
            stdout=terminal,
            stderr=terminal,
            check=False,
            timeout=240,
        )
    return done.returncode, click.unstyle(re.sub("|".join(_ERASED), "", written.decode()))


def shows(said: str, screen: str) -> bool:
    """Return whether a screen has the lines of a page, but for ids, times and ports."""
    patterns = list(_PATTERNS.values())

    def pattern_of(part: re.Match[str]) -> str:
        index = (part.lastindex or 0) - 1
        return patterns[index] if index < len(patterns) else re.escape(part[0])

    wanted = _PART.sub(pattern_of, said.rstrip())
    return re.fullmatch(wanted, screen.rstrip()) is not None
