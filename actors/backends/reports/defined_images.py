"""The file in which a node lists the images of all definitions for its job supervisor.

That supervisor can't read the store, and removes old images even while its node is down.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from actors.system.replace_file import replace_file


class DefinedImages:
    """The list beside the directory `images`. Its methods block, and may raise OSError."""

    def __init__(self, images: Path) -> None:
        self._file = images.with_name("defined-images")

    def write(self, names: Iterable[str]) -> None:
        """Replace the list."""
        self._file.parent.mkdir(mode=0o700, exist_ok=True)
        replace_file(self._file, "\n".join(sorted(names)).encode(), sync=True)

    def read(self) -> list[str] | None:
        """Return the images' names, or None if the node hasn't listed them yet."""
        try:
            return self._file.read_text().splitlines()
        except FileNotFoundError:
            return None
