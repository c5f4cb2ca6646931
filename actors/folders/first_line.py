"""Read the `#!` line of a script."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Final

_FIRST_LINE_BYTES: Final = 256  # the kernel reads no more


def interpreter_line(script: Path) -> bytes:
    """Return the rest of the line after `#!`, or nothing if the file is no readable script."""
    with suppress(OSError):
        if script.is_file():  # opening a pipe would block
            with script.open("rb") as file:
                if (line := file.readline(_FIRST_LINE_BYTES)).startswith(b"#!"):
                    return line[2:]
    return b""


def has_windows_line_ending(script: Path) -> bool:
    """Return whether Linux would take a CR for part of the interpreter's name or argument."""
    return interpreter_line(script).endswith(b"\r\n")
