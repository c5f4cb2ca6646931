"""The spool: the files that a job supervisor keeps for each attempt.

    <data>/spool/
        .journal.<n>              the held attempts and their results (journal.py)
        .workers/<id>/files/      the working directory of a reused worker
        <job>.<task>.<n>/
            <first seq>.chunk     log records (actors/core/supervisor/log_record.py)
            input.json            the input, if there is one
            output                the file that $JOBD_OUTPUT names
            script                a script with a `#!` line, which the job itself writes
            work/                 the job's working directory, unless it asked for another

A forgotten attempt's directory is kept in `.spare/` and reused, which is cheaper than a new one.
All seats (`endpoint.py`) share the spool, and an attempt belongs to the seat whose journal has it.

The job supervisor of the first release has no journal. Its directories have two more files: `exit`,
and `intent`, whose JSON lines record who registered the attempt and which process it became.

When the disk is full, new attempts are rejected, and exit records wait in memory.
"""

from __future__ import annotations

import os
import re
import stat
import time
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Final

import msgspec

from actors.backends.spool.endpoint import used_seats
from actors.backends.spool.journal import (
    Entry,
    Journal,
    Spawned,
    find_entry,
    write_whole,
)
from actors.core.supervisor.log_record import Torn, decode_record, line_count
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import InvalidInput
from actors.model.notice import Notice

__all__ = [
    "CHUNK_SUFFIX",
    "PASSABLE",
    "Entry",
    "Spawned",
    "Spool",
    "attempt_of",
    "chunk_name",
    "chunks_behind",
    "chunks_of",
    "directory_name",
    "left_directory",
    "logged_seq",
    "read_exit",
    "seat_of",
    "write_whole",
]

CHUNK_SUFFIX: Final = ".chunk"
_KEY: Final = re.compile(r"attempt/[A-Za-z0-9_-]{1,64}/[0-9]{1,6}/[0-9]{1,9}")
PASSABLE: Final = 0o711  # where a job of another user must pass to what is its own
WORKERS: Final = ".workers"
_TRASH: Final = ".trash"
_SPARE: Final = ".spare"
_SPARES: Final = 64  # directories kept for use again
_FILES: Final = 100  # in a directory; more are removed by a process of their own


@lru_cache(maxsize=256)  # each frame of an attempt asks
def directory_name(attempt: str) -> str:
    """Return the name of an attempt's directory. Raises InvalidInput if that is not its key."""
    if not _KEY.fullmatch(attempt):
        raise InvalidInput(f"{attempt[:100]!r} is not a valid attempt key")
    return attempt.removeprefix("attempt/").replace("/", ".")


def attempt_of(name: str) -> str | None:
    """Return the attempt key that a directory is named after, None for another directory."""
    key = "attempt/" + name.replace(".", "/")
    return key if _KEY.fullmatch(key) else None


def chunk_name(first_seq: int) -> str:
    """Return the name of the chunk that begins with this sequence number."""
    return f"{first_seq:012d}{CHUNK_SUFFIX}"


def chunks_of(directory: Path) -> list[tuple[int, Path]]:
    """Return (first seq, path) of a directory's chunks, in order; none when it is gone."""
    return [(first, directory / name) for first, name in _chunk_names(directory)]


def chunks_behind(directory: Path, seq: int) -> Iterator[Path]:
    """Return a directory's chunks that reach beyond a sequence number, in order."""
    chunks = _chunk_names(directory)
    begun = sum(first <= seq for first, _ in chunks)
    return (directory / name for _, name in chunks[max(0, begun - 1) :])  # a page needs only a few


def _chunk_names(directory: Path) -> list[tuple[int, str]]:
    try:
        names = os.listdir(directory)  # noqa: PTH208 - hot path
    except FileNotFoundError:
        return []
    return sorted(
        (int(first), name)
        for name in names
        if name.endswith(CHUNK_SUFFIX) and (first := name.removesuffix(CHUNK_SUFFIX)).isdecimal()
    )


def logged_seq(directory: Path) -> int:
    """Return the sequence number behind the last sound record of a directory's chunks."""
    chunks = chunks_of(directory)
    if not chunks:
        return 0
    seq, path = chunks[-1]
    data, offset = path.read_bytes(), 0
    while True:
        try:
            record, offset = decode_record(data, offset)
        except Torn:
            return seq
        seq = record.seq + line_count(record.data)


def left_directory(directory: str, module: str = "") -> str:
    """Return the temporary working directory in an attempt's directory, or "" if it is empty.

    The path of a `module` that the runner writes there doesn't count, and neither does bytecode.
    """
    work = f"{directory}/work"
    try:
        return work if _has_files(work, module) else ""
    except OSError:
        return ""


def _has_files(folder: str, module: str) -> bool:
    names = set(os.listdir(folder))  # noqa: PTH208 - hot path
    top, _, inner = module.partition("/")
    if names.difference((top, "__pycache__") if module else ()):
        return True
    return bool(inner) and top in names and _has_files(f"{folder}/{top}", inner)


def read_exit(spool: Path, attempt: str) -> ExitRecord | None:
    """Return an attempt's exit record, None while there is none that can be read."""
    _, entry = find_entry(spool, attempt) or (0, _entry_in(spool, attempt))
    return entry.exit


def seat_of(spool: Path, attempt: str) -> int | None:
    """Return the seat of the supervisor that has registered an attempt, if any has."""
    if found := find_entry(spool, attempt):
        return found[0]
    return 0 if (spool / directory_name(attempt)).is_dir() else None


class _Intent(msgspec.Struct):
    """The first line of an `intent`."""

    fence: int
    boot_id: str


def _entry_in(spool: Path, attempt: str) -> Entry:
    """Return what a job supervisor without a journal wrote down of an attempt."""
    directory, entry = spool / directory_name(attempt), Entry(attempt)
    with suppress(OSError, IndexError, msgspec.DecodeError):  # it died while it wrote
        lines = (directory / "intent").read_bytes().splitlines()
        intent = msgspec.json.decode(lines[0], type=_Intent)
        entry.fence, entry.boot_id = intent.fence, intent.boot_id
        entry.spawned = msgspec.json.decode(lines[1], type=Spawned)
    with suppress(OSError, msgspec.DecodeError):
        data = (directory / "exit").read_bytes()
        _, entry.exit = msgspec.json.decode(data, type=tuple[int, ExitRecord])
    return entry


def _clear(directory: str) -> bool:
    """Make an attempt's directory as new; False if the job left or changed more than its files.

    A job of another user had access to the directory, and owned `work`: that is undone, too.
    """
    mode = os.lstat(directory).st_mode
    if mode == stat.S_IFDIR | PASSABLE:
        os.chmod(directory, 0o700)  # noqa: PTH101 - hot path
    elif mode != stat.S_IFDIR | 0o700:
        return False
    try:
        names = os.listdir(directory)  # noqa: PTH208 - hot path
        if len(names) > _FILES:
            return False
        for name in names:
            if name != "work":
                os.unlink(f"{directory}/{name}")  # noqa: PTH108 - hot path
        if "work" not in names:
            return True
        work = f"{directory}/work"
        if os.listdir(work):  # noqa: PTH208 - hot path
            return False
        status = os.lstat(work)
        if status.st_uid != os.geteuid():
            os.rmdir(work)  # noqa: PTH106
            return True
    except OSError:
        return False
    return status.st_mode == stat.S_IFDIR | 0o700


def _unique() -> str:
    return f"{os.getpid()}.{time.monotonic_ns()}"


class Spool:
    """The spool of one data directory, as its job supervisor uses it."""

    def __init__(self, data: Path, seat: int = 0) -> None:
        self.root = data / "spool"
        self.root.mkdir(parents=True, exist_ok=True)
        self.root.chmod(PASSABLE)
        spare = self.root / _SPARE
        if set(used_seats(data)) <= {seat}:  # or another supervisor may still use them
            for left in (*self.root.glob(".trash.*"), spare, self.root / WORKERS):
                if left.exists():  # of an earlier instance
                    self._discard(str(left))
        spare.mkdir(mode=0o700, exist_ok=True)
        self._spares: list[str] = []  # names
        self._directory = os.open(self.root, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        self._journal = Journal(self.root, seat)
        for directory in sorted(self.root.iterdir()):
            attempt = attempt_of(directory.name)
            if attempt is None or attempt in self._journal.held:
                continue
            if seat_of(self.root, attempt) == seat:
                self._journal.change(_entry_in(self.root, attempt))

    @property
    def is_removed(self) -> bool:
        """Whether somebody removed it; one that was moved is still there."""
        return os.fstat(self._directory).st_nlink == 0

    def follow(self) -> bool:
        """Use the spool where it is now; return whether somebody has moved it."""
        here = os.fstat(self._directory)
        with suppress(OSError):
            if os.path.samestat(here, self.root.stat()):
                return False
        try:
            root = Path(f"/proc/self/fd/{self._directory}").readlink()
            if not os.path.samestat(here, root.stat()):
                return False
        except OSError:  # removed
            return False
        self.root = self._journal.directory = root
        return True

    def path(self, attempt: str) -> str:
        """Return an attempt's directory, as a string: paths are made on the hot path."""
        return f"{self.root}/{directory_name(attempt)}"

    def found(self) -> list[Entry]:
        """Return the attempts that are held: at first, those that an earlier instance left."""
        return list(self._journal.held.values())

    def register(self, attempt: str, fence: int, boot_id: str) -> None:
        """Make the attempt known on disk. Raises OSError, after which it must not be spawned."""
        self._journal.change(Entry(attempt, fence, boot_id))
        self._journal.write()
        directory = self.path(attempt)
        if self._spares:
            spare = f"{self.root}/{_SPARE}/{self._spares.pop()}"
            with suppress(FileNotFoundError):  # somebody removed it
                os.rename(spare, directory)  # noqa: PTH104 - hot path
                return
        os.mkdir(directory, 0o700)  # noqa: PTH102 - hot path

    def spawned(self, attempt: str, spawned: Spawned) -> None:
        """Keep what it became, from the next `write` on."""
        entry = self._journal.held[attempt]
        entry.spawned = spawned
        self._journal.change(entry)

    def keep_notices(self, attempt: str, notices: tuple[Notice, ...]) -> None:
        """Keep its notices so far, from the next `write` on."""
        entry = self._journal.held[attempt]
        entry.notices = notices
        self._journal.change(entry)

    def notices_of(self, attempt: str) -> tuple[Notice, ...]:
        """Return the notices that were kept for it."""
        return self._journal.held[attempt].notices

    def record(self, attempt: str, exit_record: ExitRecord) -> None:
        """Keep its exit record, from the next `write` on."""
        entry = self._journal.held[attempt]
        entry.exit = exit_record
        self._journal.change(entry)

    def write(self) -> None:
        """Write what is kept since the last time. Raises OSError; then the next call does it."""
        self._journal.write()

    def forget(self, attempt: str) -> bool:
        """Forget an attempt and remove its directory; True when something went to the trash.

        A working directory may hold a million files, so one that was changed is moved as a whole.
        """
        self._journal.forget(attempt)
        directory = self.path(attempt)
        try:
            is_clear = _clear(directory)
        except FileNotFoundError:
            return False
        if not is_clear:
            self._discard(directory)
            return True
        if len(self._spares) >= _SPARES:
            with suppress(FileNotFoundError):
                os.rmdir(f"{directory}/work")  # noqa: PTH106
            os.rmdir(directory)  # noqa: PTH106
            return False
        name = directory_name(attempt)
        spare = f"{self.root}/{_SPARE}/{name}"
        try:
            os.rename(directory, spare)  # noqa: PTH104 - hot path
        except FileNotFoundError:  # somebody removed `.spare`
            (self.root / _SPARE).mkdir(mode=0o700)
            os.rename(directory, spare)  # noqa: PTH104
        self._spares.append(name)
        return False

    def _discard(self, directory: str) -> None:
        trash = self.root / _TRASH
        trash.mkdir(mode=0o700, exist_ok=True)
        os.rename(directory, trash / _unique())  # noqa: PTH104

    def take_trash(self) -> Path | None:
        """Return a directory to remove with all below it; nothing is added to it any more."""
        taken = self.root / f".trash.{_unique()}"
        try:
            (self.root / _TRASH).rename(taken)
        except FileNotFoundError:
            return None
        return taken
