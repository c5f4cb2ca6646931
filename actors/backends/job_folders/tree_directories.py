"""The unpacked datasets of a node, which all of its attempts share.

    <data>/trees/
        <digest>/                        read-only too, because `data/..` leads a job here
            files/                       the dataset, without write permission
            seal                         its size and its fingerprint
            users/<attempt>              the attempt was given this very copy
            users/<attempt>.unchecked    the attempt may have changed it since the last check
        .<random>/                       a tree that is being built or deleted

A tree is synced before it gets its name.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import msgspec

from actors.backends.disks.disk import check_room, refusing, sync_path
from actors.backends.disks.syncfs import sync_file_system
from actors.backends.spool.spool import PASSABLE, attempt_of, directory_name
from actors.core.files.listing import FileEntry, Read, is_digest
from actors.core.files.tree_port import Tree
from actors.core.files.work_port import FILES, Check
from actors.folders.dataset_writing import write_dataset
from actors.folders.removing import remove_tree
from actors.folders.sealing import fingerprint, set_modes

_WHAT: Final = "the unpacked dataset"
_UNCHECKED: Final = ".unchecked"


class _Seal(msgspec.Struct, frozen=True):
    size_bytes: int
    fingerprint: str
    top_changed_ns: int  # differs at once if the data directory was copied, or got a new owner


class TreeDirectories:
    """Implements `TreeStore`."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._temporary: set[Path] = set()

    def path(self, digest: str) -> Path:
        """Return the folder with a dataset's files."""
        return self._root / digest / FILES

    @refusing(_WHAT)
    def digests(self) -> list[str]:
        """Return the digests of all trees, including broken ones."""
        return [each.name for each in self._root.glob("*") if is_digest(each.name)]

    @refusing(_WHAT)
    def find(self, digest: str) -> Tree | None:
        """Return a tree, or None if it is missing or evidently changed."""
        users = self._root / digest / "users"
        try:
            seal, names = self._seal(digest), [each.name for each in users.iterdir()]
            if seal.top_changed_ns != self.path(digest).lstat().st_ctime_ns:
                return None
            used_ms = users.stat().st_mtime_ns // 1_000_000
        except (FileNotFoundError, msgspec.DecodeError):
            return None
        found = {attempt_of(n.removesuffix(_UNCHECKED)): n.endswith(_UNCHECKED) for n in names}
        attempts = set(filter(None, found))
        return Tree(seal.size_bytes, used_ms, attempts, set(filter(found.get, attempts)))

    def _seal(self, digest: str) -> _Seal:
        return msgspec.json.decode((self._root / digest / "seal").read_bytes(), type=_Seal)

    @refusing(_WHAT)
    def build(self, digest: str, entries: Sequence[FileEntry], read: Read, check: Check) -> None:
        """Unpack a dataset that has no tree."""
        self._root.mkdir(exist_ok=True)
        self._root.chmod(PASSABLE)
        with self._aside(check) as new:
            (new / "users").mkdir(0o700, parents=True)
            _write(entries, new / FILES, read)
            set_modes(new / FILES, 0o555, check)
            (new / "seal").write_bytes(msgspec.json.encode(_seal_of(new / FILES, check)))
            new.chmod(PASSABLE & ~stat.S_IWUSR)
            sync_file_system(new)
            new.rename(self._root / digest)
            sync_path(self._root)

    @refusing(_WHAT)
    def is_intact(self, digest: str, check: Check) -> bool:
        """Return whether no entry of a tree has changed. This reads no file."""
        try:
            if {each.name for each in (self._root / digest).iterdir()} != {FILES, "seal", "users"}:
                return False
            found = _seal_of(self.path(digest), check)
            return found.fingerprint == self._seal(digest).fingerprint
        except (FileNotFoundError, NotADirectoryError, PermissionError, msgspec.DecodeError):
            return False

    @refusing(_WHAT)
    def enter(self, digest: str, attempt: str, may_write: bool) -> None:
        """Note durably that an attempt uses a tree."""
        note = self._note(digest, attempt, _UNCHECKED if may_write else "")
        note.touch()
        sync_path(note.parent)

    @refusing(_WHAT)
    def clear(self, digest: str, attempts: Collection[str]) -> None:
        """Note that these unchecked attempts have left a tree intact."""
        for attempt in attempts:
            self._note(digest, attempt, _UNCHECKED).rename(self._note(digest, attempt))

    @refusing(_WHAT)
    def forget(self, digest: str, attempts: Collection[str]) -> None:
        """Delete the notes of attempts that have been cleared."""
        for attempt in attempts:
            self._note(digest, attempt).unlink(missing_ok=True)

    def _note(self, digest: str, attempt: str, suffix: str = "") -> Path:
        return self._root / digest / "users" / (directory_name(attempt) + suffix)

    @refusing(_WHAT)
    def delete(self, digest: str, check: Check) -> None:
        """Delete a tree, if it exists."""
        if (self._root / digest).exists():
            with self._aside(check) as old:
                (self._root / digest).rename(old)

    @refusing(_WHAT)
    def delete_leftovers(self, check: Check) -> None:
        """Delete the trees whose building or deletion was interrupted."""
        for left in self._root.glob(".*"):
            if left not in self._temporary:
                remove_tree(left, check)

    @contextmanager
    def _aside(self, check: Check) -> Iterator[Path]:
        """Yield a temporary path, and then delete everything at it."""
        self._temporary.add(path := self._root / f".{os.urandom(8).hex()}")
        try:
            yield path
        finally:
            self._temporary.remove(path)
            remove_tree(path, check)

    @refusing(_WHAT)
    def link(self, digest: str, top: Path, target: str) -> None:
        """Put a link to a tree into a working directory."""
        _place(top, target).symlink_to(self.path(digest))

    @refusing(_WHAT)
    def copy(self, entries: Sequence[FileEntry], read: Read, top: Path, target: str) -> None:
        """Put a private copy of a dataset into a working directory."""
        _write(entries, _place(top, target), read)


def _place(top: Path, target: str) -> Path:
    """Return the path of a target, and create the folders above it."""
    (top / target).parent.mkdir(parents=True, exist_ok=True)
    return top / target


def _write(entries: Sequence[FileEntry], top: Path, read: Read) -> None:
    def read_with_room(chunk: str) -> bytes:
        data = read(chunk)
        check_room(top, len(data))  # others use the disk meanwhile
        return data

    top.mkdir()
    check_room(top, sum(entry.size_bytes for entry in entries))
    write_dataset(entries, top, read_with_room)


def _seal_of(top: Path, check: Check) -> _Seal:
    return _Seal(*fingerprint(top, check), top.lstat().st_ctime_ns)
