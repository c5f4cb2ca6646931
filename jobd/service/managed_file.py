"""Files that `jobd install` writes, and that it replaces only as long as nobody has edited them.

The first line of such a file holds a checksum of the rest.
"""

from __future__ import annotations

import hashlib
from pathlib import Path
from typing import Literal, NamedTuple

from jobd.system.atomic_file import write_atomically

Change = Literal["create", "update", "keep", "none"]


class ManagedFile(NamedTuple):
    """A file and the content that this version gives it. `comment` starts a comment line."""

    path: Path
    body: str
    comment: str = "#"

    @property
    def text(self) -> str:
        """The content, with its first line."""
        return f"{self.comment} {_header(self.body)}\n{self.body}"

    @property
    def change(self) -> Change:
        """The effect of `write`. An edited file is kept, and a current file needs no change."""
        if not self.path.exists():
            return "create"
        if is_edited(self.path):
            return "keep"
        return "none" if self.path.read_text("utf-8") == self.text else "update"

    def write(self) -> None:
        """Create or update the file, unless it was edited. Everybody may read it."""
        if self.change in ("create", "update"):
            self.path.parent.mkdir(parents=True, exist_ok=True)
            write_atomically(self.path, self.text.encode(), sync=True)
            self.path.chmod(0o644)


def is_edited(path: Path) -> bool:
    """Return whether somebody else wrote or changed an existing file."""
    first, _, body = path.read_text("utf-8", errors="replace").partition("\n")
    return not first.endswith(_checksum(body))


def remove_file(path: Path, suffix: str = ".saved") -> str:
    """Remove a file, or give it a suffix if it was edited. Return the line for the user."""
    if is_edited(path):
        return f"Moved {path}, which was edited, to {path.replace(f'{path}{suffix}')}."
    path.unlink()
    return f"Removed {path}."


def _header(body: str) -> str:
    return f"Written by `jobd install`, which keeps your edits. {_checksum(body)}"


def _checksum(body: str) -> str:
    return f"Checksum: {hashlib.sha256(body.encode()).hexdigest()[:16]}"
