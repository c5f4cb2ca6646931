"""Standard streams for jobctl and jobd that handle a full disk, a closed pipe or a lost terminal.

All commands write through these streams, so none has to handle write errors. The first failed write
ends the command with a one-line cause. A command that must return a job's exit code calls
`outlive_output`, and then reports the failure and continues. Failed writes to stderr are ignored.
"""

from __future__ import annotations

import errno
import io
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final, TextIO

from jobd.cli.base.failure import OUTPUT_LOST
from jobd.cli.base.shown import Text
from jobd.cli.base.status_line import making_way
from jobd.system.platforms import enable_escape_sequences

_UNREAD: Final = (errno.EPIPE, errno.EINVAL) if sys.platform == "win32" else (errno.EPIPE,)


class OutputLost(Exception):
    """A command's output goes nowhere; no OSError, which click takes for an end of its own."""

    def __init__(self, error: OSError) -> None:
        super().__init__(f"the output can't be written: {error.strerror}")
        self.is_unread = error.errno in _UNREAD  # the reader, such as `head`, has closed it


class _Outlet(io.BufferedWriter):
    """Writes to a descriptor until that fails, then to nothing: so nothing is left for the exit.

    What is written stays with the buffer below: an interrupt in here repeats no byte.
    """

    def __init__(self, descriptor: int, *, ends: bool) -> None:
        # Unlike `io.FileIO`, this also writes to a Windows console, which takes no plain bytes.
        super().__init__(open(descriptor, "wb", buffering=0, closefd=False))  # noqa: SIM115
        self.ends = ends  # whether the command is over with its output
        self.is_lost = False

    def write(self, data: Any) -> int:
        """Write bytes. Raises OutputLost, once."""
        try:
            return super().write(data)
        except OSError as e:
            self._lose(e)
            return memoryview(data).nbytes

    def flush(self) -> None:
        """Pass on what was written. Raises OutputLost, once."""
        try:
            super().flush()
        except OSError as e:
            self._lose(e)

    def _lose(self, error: OSError) -> None:
        self.is_lost = True
        os.dup2(os.open(os.devnull, os.O_WRONLY), self.fileno())
        if self.ends:
            raise OutputLost(error) from None
        if self is sys.stdout.buffer:
            print(f"jobctl: {OutputLost(error)}; continuing without it", file=sys.stderr)


class _TerminalOutlet(_Outlet):
    """An outlet that shares its screen with the status line."""

    def write(self, data: Any) -> int:
        """Write bytes in the place of the status line. Raises OutputLost, once."""
        with making_way():
            size = super().write(data)
            self.flush()
        return size


@contextmanager
def streams(*, stderr: bool = True) -> Iterator[None]:
    """Have stdout and stderr be such streams; one that the caller has closed takes all."""
    before = sys.stdin, sys.stdout, sys.stderr
    enable_escape_sequences()
    sys.stdin = sys.stdin or open(os.devnull)  # noqa: PTH123, SIM115
    sys.stdout = _guarded(sys.stdout, ends=True)
    if stderr:
        sys.stderr = _guarded(sys.stderr, ends=False)
    try:
        yield
    finally:
        sys.stdin, sys.stdout, sys.stderr = before


def exit_code_of(program: str, call: Callable[[], int | None]) -> int | str | None:
    """Return what a call exits with, once all of its output is written or given up."""
    code: int | str | None
    try:
        try:
            code = call()
        except SystemExit as e:
            code = e.code
        sys.stdout.flush()
    except OutputLost as e:
        if e.is_unread:
            return 0
        print(f"{program}: {e}", file=sys.stderr)
        return OUTPUT_LOST
    return code


def outlive_output() -> None:
    """Continue when the output is lost, for the exit code that the command promises."""
    if isinstance(sys.stdout.buffer, _Outlet):
        sys.stdout.buffer.ends = False


def output_is_lost() -> bool:
    """Return whether what is written to stdout goes to nobody."""
    return isinstance(sys.stdout.buffer, _Outlet) and sys.stdout.buffer.is_lost


def _guarded(stream: TextIO | None, *, ends: bool) -> TextIO:
    if stream is None:
        descriptor = os.open(os.devnull, os.O_WRONLY)
    else:
        try:
            descriptor = stream.fileno()
        except io.UnsupportedOperation:  # it is in memory, and never fails
            return stream
    if sys.platform == "win32":
        descriptor = os.dup(descriptor)  # click writes past a stream that is console 1 or 2
    outlet = _TerminalOutlet if os.isatty(descriptor) else _Outlet
    return Text(
        outlet(descriptor, ends=ends),
        # Windows would encode for a file or pipe in a legacy code page, unlike the logs in between.
        encoding="utf-8" if stream is None or sys.platform == "win32" else stream.encoding,
        newline="\n",
        errors="backslashreplace",
        line_buffering=not ends or os.isatty(descriptor),
    )
