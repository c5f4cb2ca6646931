"""Print notes about a spec's files, or hold them until `apply` knows that the spec has changed."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from jobd.cli.base.output import note

_HELD: Final[ContextVar[list[str] | None]] = ContextVar("held_notes", default=None)


def note_files(*lines: str) -> None:
    """Print or hold a note. Warnings don't belong here, because they matter every time."""
    held = _HELD.get()
    if held is None:
        note(*lines)
    else:
        held.extend(lines)


@contextmanager
def holding_file_notes() -> Iterator[list[str]]:
    """Collect the lines of the notes instead of printing them."""
    held: list[str] = []
    token = _HELD.set(held)
    try:
        yield held
    finally:
        _HELD.reset(token)
