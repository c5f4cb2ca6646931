"""Give the builds of a project the same folder, so that the engine fetches only their changes.

BuildKit keeps a copy of each folder, and skips a file whose size and time match that copy. A
project's ledger therefore has the contents of every file that was ever offered under the folder's
name, by path, size and time. If a file contradicts the ledger, the folder gets a new name.

The files exist only during a build. A project's concurrent builds take different lanes.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import secrets
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Final

import msgspec

from actors import limits
from actors.core.files.listing import FileEntry
from actors.folders.removing import remove_tree

_LEDGER: Final = "ledger"
_FILES: Final = "files"


def _new_name() -> str:
    return secrets.token_hex(16)


class _Ledger(msgspec.Struct, frozen=True):
    name: str = msgspec.field(default_factory=_new_name)
    contents: dict[bytes, bytes] = {}  # digests, by the digest of a path, a size and a time

    def admits(self, offered: dict[bytes, bytes]) -> bool:
        """Return whether the engine can tell these files from all that it was offered before."""
        if len(self.contents | offered) > limits.BUILD_CONTEXT_VERSIONS:
            return False
        return all(self.contents.get(stamp, digest) == digest for stamp, digest in offered.items())


class Contexts:
    """The lanes in a directory, which all job supervisors of a node share."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    @contextmanager
    def written(
        self, project: str, entries: Sequence[FileEntry], write: Callable[[Path], None]
    ) -> Iterator[Path]:
        """Provide the folder into which `write` has put these entries. Raises OSError."""
        with self._free_lane(project) as lane:
            try:
                remove_tree(lane / _FILES)  # an earlier job supervisor may have died
                (lane / _FILES).mkdir()
                ledger = _read(lane)
                write(folder := lane / _FILES / ledger.name)
                offered = _contents(folder, entries)
                if not ledger.admits(offered):
                    ledger = _Ledger()
                    folder = folder.rename(folder.with_name(ledger.name))
                _write(lane, _Ledger(ledger.name, ledger.contents | offered))
                yield folder
            finally:
                with suppress(OSError):  # `tidy` tries again
                    remove_tree(lane / _FILES)

    @contextmanager
    def _free_lane(self, project: str) -> Iterator[Path]:
        for number in count():
            lane = self._directory / f"{_digest(project).hex()}-{number}"
            with ExitStack() as stack:
                lane.mkdir(0o700, parents=True, exist_ok=True)
                if _try_lock(lane, stack):
                    yield lane
                    return

    def tidy(self) -> None:
        """Delete the files that a crash has left, and the lanes that no build has used for long."""
        for lane in list(self._directory.glob("*")):
            with ExitStack() as stack:
                if _try_lock(lane, stack):
                    is_old = time.time() - lane.stat().st_mtime >= limits.IMAGE_KEEP_S
                    remove_tree(lane if is_old else lane / _FILES)


def _try_lock(lane: Path, stack: ExitStack) -> bool:
    try:
        descriptor = os.open(lane, os.O_RDONLY)
        stack.callback(os.close, descriptor)
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return os.path.samestat(os.fstat(descriptor), lane.stat())
    except (BlockingIOError, FileNotFoundError):  # it is in use, or `tidy` has just deleted it
        return False


def _contents(folder: Path, entries: Sequence[FileEntry]) -> dict[bytes, bytes]:
    """The times come from the disk, which may have rounded them."""
    contents = {}
    for entry in entries:
        if entry.kind == "file":
            modified_ns = (folder / entry.path).stat().st_mtime_ns
            contents[_digest((entry.path, entry.size_bytes, modified_ns))] = _digest(entry.chunks)
    return contents


def _digest(value: object) -> bytes:
    return hashlib.blake2b(msgspec.json.encode(value), digest_size=16).digest()


def _read(lane: Path) -> _Ledger:
    try:
        return msgspec.msgpack.decode((lane / _LEDGER).read_bytes(), type=_Ledger)
    except (FileNotFoundError, msgspec.DecodeError):
        return _Ledger()


def _write(lane: Path, ledger: _Ledger) -> None:
    """After a power cut, the ledger must not be older than the engine's copy."""
    with (lane / _LEDGER).open("wb") as file:
        file.write(msgspec.msgpack.encode(ledger))
        file.flush()
        os.fsync(file.fileno())
