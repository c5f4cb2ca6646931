"""The terminal at jobctl's standard input, which a shell in a job takes over."""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final

_USUAL_SIZE: Final = (24, 80)

if sys.platform == "win32":
    import ctypes
    import msvcrt
    from ctypes import wintypes

    _VIRTUAL_TERMINAL_INPUT: Final = 0x0200  # without the flags for echo, lines and Ctrl-C
    _DEADLY: Final = (signal.SIGTERM,)

    def _console_mode() -> int | None:
        mode, console = wintypes.DWORD(), wintypes.HANDLE(msvcrt.get_osfhandle(0))
        is_console = ctypes.WinDLL("kernel32").GetConsoleMode(console, ctypes.byref(mode))
        return mode.value if is_console else None

    def has_terminal() -> bool:
        """Return whether standard input is a console. `isatty` is also true for NUL."""
        return os.isatty(0) and _console_mode() is not None

    def _make_raw() -> Callable[[], object]:
        set_mode, before = ctypes.WinDLL("kernel32").SetConsoleMode, _console_mode()
        console = wintypes.HANDLE(msvcrt.get_osfhandle(0))
        set_mode(console, _VIRTUAL_TERMINAL_INPUT)
        return lambda: set_mode(console, before)

else:
    import termios
    import tty

    _DEADLY: Final = (signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT)

    def has_terminal() -> bool:
        """Return whether standard input is a terminal."""
        return os.isatty(0)

    def _make_raw() -> Callable[[], object]:
        before = termios.tcgetattr(0)
        tty.setraw(0, termios.TCSANOW)  # this keeps the keys that you have typed ahead

        def restore() -> None:
            with suppress(termios.error):  # the terminal has been closed
                termios.tcsetattr(0, termios.TCSANOW, before)

        return restore


def terminal_size() -> tuple[int, int]:
    """Return the terminal's rows and columns. Windows knows them only for an output."""
    for descriptor in (0, 1, 2):
        with suppress(OSError):
            columns, rows = os.get_terminal_size(descriptor)
            if rows and columns:
                return rows, columns
    return _USUAL_SIZE


@contextmanager
def raw_terminal() -> Iterator[None]:
    """During a block, read every key as it is typed, including Ctrl-C, and echo none.

    The terminal is also restored if a signal ends jobctl.
    """
    restore = _make_raw()

    def killed(number: int, _: object) -> None:
        restore()
        signal.signal(number, handlers[signal.Signals(number)])
        signal.raise_signal(number)

    caught = [each for each in _DEADLY if signal.getsignal(each) != signal.SIG_IGN]
    handlers = {each: signal.signal(each, killed) for each in caught}
    try:
        yield
    finally:
        restore()
        for each, handler in handlers.items():
            signal.signal(each, handler)
