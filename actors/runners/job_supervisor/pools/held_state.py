"""The holder's copy of the saved state of an attempt in a pool.

It lives in the job's ordinary folders, so the rest of the node treats it as any other checkpoint.
The attempt's other files have a second copy. That is in the spool, like the folder of a command.

Invariants
1. A folder is replaced in one step, and only by a copy that is complete and synced.
2. Nothing is written outside the new copy, whatever the archive says.
3. No file of a folder is changed in place, because other jobs may share it (`linked_files.py`).

The holder keeps the copies until the job has succeeded. A fan-out, or a resumable job with its own
`cwd`, has only its last copy, and only its log names a problem with copying.
"""

from __future__ import annotations

import asyncio
import ctypes
import json
import os
import posixpath
import tarfile
import tempfile
from collections.abc import Iterable
from contextlib import AbstractContextManager, suppress
from fractions import Fraction
from pathlib import Path
from typing import BinaryIO, Final

import msgspec

from actors.backends.disks.disk import (
    bytes_until_low,
    check_not_low,
    check_room,
    link_or_copy,
    sync_path,
)
from actors.backends.disks.syncfs import sync_file_system
from actors.backends.job_folders.linked_files import keep_links
from actors.backends.reports.copy_report import delete_report, write_report
from actors.backends.spool.spool import left_directory
from actors.core.files.container_files import FROM_CONTAINER
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.settling import Cut, Stamps, folders_of
from actors.core.files.work_port import LEFT_FOLDER
from actors.core.python.variables import ARGUMENT_FILES
from actors.core.supervisor.launch import InPool, Launch
from actors.folders.removing import remove_tree
from actors.folders.state_archive import CHECKPOINT, CUT, WORK, StateFile, list_state, local_target
from actors.folders.tar_reader import TarReader
from actors.runners.job_supervisor.incoming import RoomCheck, incoming
from actors.runners.job_supervisor.pools.copying import CopyError
from actors.runners.job_supervisor.pools.port import HAS_LAST_STATE, Handover

_DRAFT: Final = ".from-pool."
_CUT_BYTES: Final = 128 * 1024 * 1024
_AT_FDCWD: Final = -100
_RENAME_EXCHANGE: Final = 2


def _left_out(launch: Launch) -> list[str]:
    """Return the paths in the archive that every attempt gets anew."""
    pool = launch.pool or InPool()
    targets = (*pool.secret_paths, *(each.folder for each in pool.datasets), ARGUMENT_FILES)
    inside = (each.removeprefix(f"/{CONTAINER_WORK}/") for each in targets)
    return [posixpath.normpath(posixpath.join(WORK, each)) for each in inside]


def room_for_other_files(directory: str) -> int:
    """Return how large a copy may be. It briefly takes twice its size."""
    with suppress(OSError):
        return bytes_until_low(Path(directory)) // 2
    return 0


def hand_over_folder(directory: str, launch: Launch) -> str:
    """Return where an ended attempt has its other files, unless they join its job's folder."""
    if Path(directory, LEFT_FOLDER).exists():
        return str(Path(directory, LEFT_FOLDER))
    if not launch.folder:
        return left_directory(directory)
    if (from_container := Path(directory, WORK, FROM_CONTAINER)).exists():
        with suppress(OSError):
            _exchange(from_container, Path(launch.folder, FROM_CONTAINER))
    return ""


class HeldState:
    """`folders` are its places on this disk, by their names in the archive."""

    def __init__(self, handover: Handover, *, is_other: bool = False) -> None:
        launch = handover.launch
        places = {CHECKPOINT: launch.checkpoint, WORK: launch.folder}
        if is_other:
            places = {WORK: f"{handover.directory}/{WORK}"}
        self.folders = {name: Path(place) for name, place in places.items() if place}
        self.left_out = [] if is_other else _left_out(launch)
        pool = launch.pool or InPool()
        self.is_elsewhere = pool.is_adopted and pool.continues
        self._key = handover.key
        self._is_other = is_other
        self._check_room = check_not_low if is_other else check_room
        self._is_from_pod = launch.container is not None  # even for a command or a Python job
        is_container = self._is_from_pod and not (launch.argv or launch.python)
        self._keeps_links = is_container or is_other
        self._archive = Path(handover.directory, "other.tar" if is_other else "state.tar")

    def files(self) -> list[StateFile]:
        """List the state with which the attempt starts. It blocks, and raises OSError."""
        if self.is_elsewhere:
            raise OSError("its checkpoint is on the node that held the pool before")
        return list_state(self.folders, self.left_out.__contains__)

    def receiving(self) -> AbstractContextManager[BinaryIO]:
        """Open the file for an archive from the pool."""
        return incoming(self._archive, keeps_reserve=True, check=self._check_room)

    def report(self, problem: str, busy: str = "") -> None:
        """Tell the node why there is no new regular copy, or with "" that one has arrived."""
        if CHECKPOINT in self.folders:
            write_report(self.folders[CHECKPOINT], self._key, problem, busy)

    async def replace(self, *, is_last: bool) -> None:
        """Replace the folders with the received archive, unless cancelled. Raises CopyError."""
        first = next(iter(self.folders.values()))
        prefix = f"{_DRAFT}{first.name}."
        try:
            draft, busy = await asyncio.to_thread(self._unpack, first.parent, prefix)
            if not self._is_other:
                delete_report(self.folders[CHECKPOINT])
            for name, folder in self.folders.items():
                _exchange(draft / name, folder)
                sync_path(folder.parent)
            if is_last and not self._is_other:
                self._archive.with_name(HAS_LAST_STATE).touch()
            else:
                self.report("", busy)
        except (tarfile.TarError, OverflowError, ValueError, msgspec.ValidationError) as error:
            raise CopyError(f"the copy is damaged: {error}") from None
        except OSError as error:
            raise CopyError(error.strerror) from None
        finally:
            self._archive.unlink(missing_ok=True)
            await asyncio.to_thread(_remove, list(first.parent.glob(f"{prefix}*")))

    def _unpack(self, beside: Path, prefix: str) -> tuple[Path, str]:
        """Return the new copy, and the names of its busy files."""
        beside.mkdir(parents=True, exist_ok=True)
        draft = Path(tempfile.mkdtemp(prefix=prefix, dir=beside))
        made: dict[str, tarfile.TarInfo | None] = dict.fromkeys(self.folders)  # its directories
        for name in made:
            (draft / name).mkdir(0o700)
        skipped = tuple(f"{each}/" for each in (self.left_out if WORK in made else [WORK]))
        cut, written = Cut({}), {}
        with self._archive.open("rb") as file:
            for member in (archive := TarReader(file)):
                name = member.name = member.name.removeprefix("./").rstrip("/")
                if name == CUT:  # only `json` reads names that aren't UTF-8
                    cut = msgspec.convert(json.loads(archive.read(_CUT_BYTES)), Cut)
                    continue
                if f"{name}/".startswith(skipped) or (name in made and member.isdir()):
                    continue
                if self._is_other and name.startswith(f"{WORK}/"):  # only files are sent
                    _add_folders(name, draft, made)
                paths = [name]
                if member.islnk():
                    member.linkname = member.linkname.removeprefix("./")
                    paths.append(member.linkname)
                if any(posixpath.dirname(path) not in made for path in paths):
                    raise tarfile.ReadError(f"{name!r} is outside the job's folders")
                if member.issym() and not self._keeps_links:
                    member.linkname = local_target(member.linkname, self.folders)
                if member.isdir():
                    (draft / name).mkdir()
                    made[name] = member
                elif _write(archive, member, draft, self._check_room):
                    self._stamp(member, draft)
                    written[name] = member
        for name, size_bytes in cut.lengths:
            if (log := written.get(name)) and log.isreg() and size_bytes < log.size:
                os.truncate(draft / name, size_bytes)
                self._stamp(log, draft)
        if WORK in made:
            inside = (e.removeprefix(f"{WORK}/") for e in written if e.startswith(f"{WORK}/"))
            keep_links(self.folders[WORK].parent, draft / WORK, inside)
        if cut.taken or cut.held:
            self._add_earlier(cut, draft, made)
        for folder in filter(None, made.values()):
            self._stamp(folder, draft)
        sync_file_system(draft)
        return draft, cut.busy

    def _add_earlier(self, cut: Cut, draft: Path, made: dict[str, tarfile.TarInfo | None]) -> None:
        """Complete a draft with the files that it keeps of the present copy."""
        earlier = {e.member.name: e for e in list_state(self.folders, self.left_out.__contains__)}
        if lacking := cut.taken.keys() - _unchanged(earlier.values(), cut.taken).keys():
            raise tarfile.ReadError(f"{min(lacking)!r} is missing from the copy before it")
        kept = cut.kept([e for e in earlier if not earlier[e].member.isdir()]).union(cut.taken)
        for name in sorted(folders_of(kept) - made.keys()):
            (draft / name).unlink(missing_ok=True)  # it may be a link that leads outside
            (draft / name).mkdir()
            made[name] = earlier[name].member
        for name in kept - made.keys():
            (draft / name).unlink(missing_ok=True)
            link_or_copy(earlier[name].source, draft / name)
        for name in sorted(cut.emptied(kept) & made.keys(), reverse=True):
            with suppress(OSError):  # it has a file from the archive
                (draft / name).rmdir()
                del made[name]

    def unchanged(self, stamps: Stamps) -> Stamps:
        """Return those of these files that the holder has. It blocks, and raises OSError."""
        return _unchanged(list_state(self.folders, self.left_out.__contains__), stamps)

    def _stamp(self, member: tarfile.TarInfo, draft: Path) -> None:
        """Set a time and a mode. An archive rounds times, but a sent file must still look sent."""
        top, _, inner = member.name.partition("/")
        time_ns, mode = round(Fraction(member.mtime) * 10**9), member.mode
        with suppress(OSError):
            old = (self.folders[top] / inner).lstat()
            if member.mtime in (old.st_mtime, int(old.st_mtime)):
                time_ns = old.st_mtime_ns
            if self._is_from_pod:
                mode = old.st_mode if mode == open_to_all(old.st_mode) else mode
        os.utime(draft / member.name, ns=(time_ns, time_ns), follow_symlinks=False)
        if not member.issym():
            (draft / member.name).chmod(mode & 0o777 | (0o700 if member.isdir() else 0o400))


def _unchanged(files: Iterable[StateFile], stamps: Stamps) -> Stamps:
    """Return the stamps that regular files have. Some archives round times down to seconds."""
    found = ((e.member, stamps.get(e.member.name)) for e in files if e.member.isreg())
    return {
        member.name: stamp
        for member, stamp in found
        if stamp and (member.size, int(member.mtime)) == (stamp[0], int(stamp[1]))
    }


def open_to_all(mode: int) -> int:
    """Return a mode that gives everyone the owner's permissions."""
    return (mode >> 6 & 0o7) * 0o111


def _add_folders(name: str, draft: Path, made: dict[str, tarfile.TarInfo | None]) -> None:
    """Create the folders above a file. That fails if a link or `..` is among them."""
    for folder in sorted(folders_of([name]) - made.keys()):
        (draft / folder).mkdir()
        made[folder] = None


def _write(archive: TarReader, member: tarfile.TarInfo, draft: Path, check: RoomCheck) -> bool:
    """Create a file or a link, and return whether it needs a time of its own."""
    place = draft / member.name
    if member.isreg():
        check(draft, member.size)
        with place.open("xb") as file:
            file.writelines(iter(archive.read, b""))
    elif member.issym():
        place.symlink_to(member.linkname)
    elif member.islnk():
        os.link(draft / member.linkname, place, follow_symlinks=False)
    return member.isreg() or member.issym()


def _exchange(new: Path, old: Path) -> None:
    """Put a folder in the place of another. A few file systems need two steps for that."""
    swap = getattr(ctypes.CDLL(None), "renameat2", None)
    if swap is None or swap(_AT_FDCWD, bytes(new), _AT_FDCWD, bytes(old), _RENAME_EXCHANGE):
        with suppress(FileNotFoundError):
            old.rename(new.with_suffix(".old"))
        new.rename(old)


def _remove(drafts: list[Path]) -> None:
    for draft in drafts:
        with suppress(OSError):  # the next copy tries again
            remove_tree(draft)
