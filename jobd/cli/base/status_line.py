"""A temporary line of progress on a terminal, which makes way for all other output."""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from jobd.cli.base.shown import draw

ERASE: Final = "\r\x1b[K"
# A process has one terminal, so all status lines share its last row.
_terminal: Final = threading.RLock()
_is_drawn: Final = threading.Event()


def can_redraw() -> bool:
    """Return whether stderr is a terminal that can overwrite a line."""
    return sys.stderr.isatty() and os.environ.get("TERM") != "dumb"


def is_drawn() -> bool:
    """Return whether the terminal shows a status line."""
    return _is_drawn.is_set()


@contextmanager
def making_way() -> Iterator[None]:
    """Erase the status line, and keep other threads from drawing it during the block."""
    with _terminal:
        _erase()
        yield


def _erase() -> None:
    with _terminal:
        if _is_drawn.is_set():
            _is_drawn.clear()
            draw(sys.stderr, ERASE)


class StatusLine:
    """One line that is written over itself; nothing where stderr is not a terminal."""

    def __init__(self) -> None:
        self.on = can_redraw()
        self.closed = threading.Event()

    def show(self, text: str) -> None:
        """Write the line again, cut to the terminal's width; once it is closed, nothing."""
        if not self.on:
            return
        from jobd.cli.base.drawing.display import screen_width
        from jobd.cli.base.drawing.fitting import shortened

        fitted = shortened(text, screen_width(err=True) - 1)
        with _terminal:
            if not self.closed.is_set():
                _is_drawn.clear()  # one write replaces the old text, so nothing flickers
                draw(sys.stderr, ERASE + fitted)
                _is_drawn.set()

    def clear(self) -> None:
        """Take the line away until it is shown again."""
        _erase()

    def close(self) -> None:
        """Erase the status line, and stop drawing it."""
        if not self.closed.is_set():
            self.closed.set()
            _erase()
