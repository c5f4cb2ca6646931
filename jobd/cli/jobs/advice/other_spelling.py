"""Explain a missing path that macOS or Windows would have found under another spelling."""

from __future__ import annotations

import os
import unicodedata
from contextlib import suppress
from pathlib import Path, PurePosixPath

from jobd.cli.specs.unsent_files import missed_words


def other_spelling(start: Path, log: str) -> str:
    """Return the cause and the remedy if a log misses such a path below `start`, or else ""."""
    for missed in map(PurePosixPath, dict.fromkeys(missed_words(log))):
        is_path = len(missed.parts) > 1 or missed.suffix  # unlike the `File` of "File not found"
        if not is_path or (own := _spelling_in(start, missed)) in (None, missed):
            continue
        if _composed(str(own)) == _composed(str(missed)):
            return (
                f"The name of {missed} has another Unicode form on this machine, and Linux tells "
                "those apart. Rename the path, and type its accents anew."
            )
        return (
            f"{missed} is spelled {own} on this machine, and Linux tells upper from lower case. "
            "Use that spelling in your code."
        )
    return ""


def _spelling_in(start: Path, path: PurePosixPath) -> PurePosixPath | None:
    """Return a path as its folders list it, or None if it doesn't exist in any spelling."""
    own = PurePosixPath()
    for part in path.parts:
        names: list[str] = []
        with suppress(OSError):
            names = os.listdir(start / own)  # noqa: PTH208 - only the names are needed
        alike = [name for name in names if _composed(name).lower() == _composed(part).lower()]
        if not alike:
            return None
        own /= part if part in alike else alike[0]
    return own


def _composed(name: str) -> str:
    return unicodedata.normalize("NFC", name)
