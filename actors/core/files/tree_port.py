"""The port of a node's trees, which are its unpacked datasets."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from pathlib import Path
from typing import NamedTuple, Protocol

from actors.core.files.listing import FileEntry, Read
from actors.core.files.work_port import Check


class Tree(NamedTuple):
    """A tree, and the attempts that were given it. The `unchecked` ones may have changed it."""

    size_bytes: int
    used_ms: int
    attempts: set[str]
    unchecked: set[str]


class TreeStore(Protocol):
    """Trees by the digests of their sets. Methods block, and raise JobdError."""

    def path(self, digest: str) -> Path:
        """Return the folder with a dataset's files."""

    def digests(self) -> list[str]:
        """Return the digests of all trees, including broken ones."""

    def find(self, digest: str) -> Tree | None:
        """Return a tree, or None if it is missing or evidently changed."""

    def build(self, digest: str, entries: Sequence[FileEntry], read: Read, check: Check) -> None:
        """Unpack a dataset that has no tree."""

    def is_intact(self, digest: str, check: Check) -> bool:
        """Return whether no entry of a tree has changed. This reads no file."""

    def enter(self, digest: str, attempt: str, may_write: bool) -> None:
        """Note durably that an attempt uses a tree."""

    def clear(self, digest: str, attempts: Collection[str]) -> None:
        """Note that these unchecked attempts have left a tree intact."""

    def forget(self, digest: str, attempts: Collection[str]) -> None:
        """Delete the notes of attempts that have been cleared."""

    def delete(self, digest: str, check: Check) -> None:
        """Delete a tree, if it exists."""

    def delete_leftovers(self, check: Check) -> None:
        """Delete the trees whose building or deletion was interrupted."""

    def link(self, digest: str, top: Path, target: str) -> None:
        """Put a link to a tree into a working directory."""

    def copy(self, entries: Sequence[FileEntry], read: Read, top: Path, target: str) -> None:
        """Put a private copy of a dataset into a working directory."""
