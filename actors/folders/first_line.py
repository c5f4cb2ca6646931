"""Read the `#!` line of a script."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Final

_FIRST_LINE_BYTES: Final = 256  # the kernel reads no more
SHELL_SUFFIXES: Final = (".sh", ".bash")


def _first_line(script: Path) -> bytes:
    with suppress(OSError):
        if script.is_file():  # opening a pipe would block
            with script.open("rb") as file:
                return file.readline(_FIRST_LINE_BYTES)
    return b""


def interpreter_line(script: Path) -> bytes:
    """Return the rest of the line after `#!`, or nothing if the file is no readable script."""
    return line[2:] if (line := _first_line(script)).startswith(b"#!") else b""


def has_windows_line_ending(script: Path) -> bool:
    """Return whether Linux or a shell would take a CR for part of a word."""
    read = _first_line if script.suffix in SHELL_SUFFIXES else interpreter_line
    return read(script).endswith(b"\r\n")
