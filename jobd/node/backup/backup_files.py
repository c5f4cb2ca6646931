"""The on-disk format of a backup: a directory of files, and a manifest that lists them.

    manifest.json    the backup's origin, and the path, size and SHA-256 of every other file
    state.sqlite     the on-disk state (or state.rocksdb/)
    events/ joblogs/ artifacts/ files/ history/ keys/ topics/    as in a data directory

Rules:
1. A backup is called `<name>.part` until it is complete and durable.
2. A file that doesn't match the manifest is named, and other files are ignored. The checksums only
   detect accidents: anyone who can write to the backup can also rewrite its manifest.
3. Only regular files are copied. Links are not followed, and no path may leave the directory.
4. A restore needs the state and the keys. It skips a damaged log, and other damage on request. The
   files of the events, the history, the audit trail or the topics can only be skipped together.
"""

from __future__ import annotations

import hashlib
import itertools
import os
import shutil
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path, PurePath, PurePosixPath
from typing import BinaryIO, Final, NamedTuple

import msgspec

from actors.errors import Corrupt, DataDirectory, ReadOnly
from actors.folders.windows_drive import real_free_bytes

FORMAT: Final = 1
MANIFEST: Final = "manifest.json"
ORIGIN: Final = "origin.json"
TOPICS: Final = "topics"
_SEPARATE: Final = ("artifacts", "files", "joblogs")
_CONNECTED: Final = ("audit", "events", "history", TOPICS)
_CHUNK: Final = 1 << 20
_SPARE_BYTES: Final = 64 << 20  # left free on the disk that is copied to
_REMEDY: Final = "this backup can't be used: use another one"

Progress = Callable[[int], None]  # bytes done since the last call


class Origin(msgspec.Struct, frozen=True, kw_only=True):
    """What a backup is of: which cluster and node, at which revision and time."""

    format: int = FORMAT
    version: str  # of JobD
    cluster: str
    node: str
    engine: str  # of the state image
    applied_index: int
    revision: int
    digest: str  # of the state image
    made_ms: int


class BackupFile(msgspec.Struct, frozen=True):
    """One file of a backup."""

    path: str  # relative, with slashes
    bytes: int
    sha256: str


class Manifest(msgspec.Struct, frozen=True):
    """All of a backup but the manifest; `sha256` is of the rest of the manifest."""

    origin: Origin
    files: tuple[BackupFile, ...]
    sha256: str = ""

    @property
    def bytes(self) -> int:
        """The size of all files."""
        return sum(file.bytes for file in self.files)


class _Identity(msgspec.Struct):
    id: str


def staging(data: Path) -> Path:
    """Return the directory in which backups of a data directory are staged."""
    return data / "backups"


def is_staged(path: Path) -> bool:
    """Return whether a resolved path is that of a backup which the node of its directory staged."""
    data = path.parent.parent
    try:
        origin = msgspec.json.decode((path / ORIGIN).read_bytes(), type=Origin)
        identity = msgspec.json.decode((data / "node.json").read_bytes(), type=_Identity)
    except (OSError, msgspec.MsgspecError):
        return False
    return path == staging(data) / str(origin.revision) and origin.node == identity.id


def remove_staged(data: Path) -> bool:
    """Remove what earlier backups left in a data directory; False when one is being copied."""
    left = list(staging(data).iterdir()) if staging(data).exists() else []
    held = []
    for path in left:
        try:
            with locked_directory(path, is_shared=False):
                shutil.rmtree(path, ignore_errors=True)
        except BlockingIOError:
            held.append(path)
    return not held


@contextmanager
def holding(staged: Path) -> Iterator[None]:
    """Protect a staged backup while it is copied, even if the node restarts."""
    with locked_directory(staged, is_shared=True):
        yield


@contextmanager
def locked_directory(path: Path, *, is_shared: bool) -> Iterator[None]:
    """Hold a lock on a directory, which ends with this process. Raises BlockingIOError."""
    if sys.platform == "win32":  # it can't lock a directory, and only downloads backups
        yield
        return
    import fcntl

    how = fcntl.LOCK_SH if is_shared else fcntl.LOCK_EX
    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        fcntl.flock(fd, how | fcntl.LOCK_NB)
        yield
    finally:
        os.close(fd)


def take_origin(staged: Path) -> Origin:
    """Read and delete a staged backup's note of origin, which leaves only the backup's files."""
    file = staged / ORIGIN
    origin = msgspec.json.decode(file.read_bytes(), type=Origin)
    file.unlink()
    return origin


def name_of(
    directory: Path, origin: Origin, *, is_new: bool = False, without_files: bool = False
) -> Path:
    """Return the path for a backup. It already exists if nothing has changed.

    If another node or cluster has a backup of the same revision there, the name gets a number.
    Records of topics change no revision, so a backup that has topics always `is_new`.
    """
    name = f"jobd-{origin.revision}{'-state' if without_files else ''}"
    names = itertools.chain((name,), (f"{name}-{number}" for number in itertools.count(2)))
    paths = (directory / name for name in names)
    return next(
        path for path in paths if not path.exists() or (not is_new and _is_of(path, origin))
    )


def _is_of(backup: Path, origin: Origin) -> bool:
    try:
        found = read_manifest(backup).origin
    except (Corrupt, DataDirectory):
        return False
    return (found.cluster, found.node, found.digest) == (origin.cluster, origin.node, origin.digest)


def save(staged: Path, dest: Path, origin: Origin, progress: Progress) -> Manifest:
    """Copy a staged backup to `dest`, and make the copy durable.

    Raises ReadOnly when there is no room, OSError.
    """
    paths = list(files_below(staged))
    dest.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    need_room(dest.parent, sum((staged / path).stat().st_size for path in paths))
    part = dest.with_name(f"{dest.name}.part")
    if part.exists():
        shutil.rmtree(part)
    part.mkdir(mode=0o700)
    files = tuple(_copy(staged / path, part / path, str(path), progress) for path in paths)
    return complete(part, dest, origin, files)


def complete(part: Path, dest: Path, origin: Origin, files: tuple[BackupFile, ...]) -> Manifest:
    """Add the manifest to a directory of durable files, and rename it to `dest`. Raises OSError."""
    manifest = _signed(Manifest(origin, files))
    (part / MANIFEST).unlink(missing_ok=True)  # of an interrupted try
    text = msgspec.json.format(msgspec.json.encode(manifest))
    with _create(part / MANIFEST) as file:
        file.write(text)
        _sync(file)
    _sync_directories(part)
    part.rename(dest)
    _sync_directory(dest.parent)
    return manifest


def read_manifest(backup: Path) -> Manifest:
    """Return the manifest of a backup. Raises DataDirectory (none, a newer format), Corrupt."""
    file = backup / MANIFEST
    try:
        text = file.read_bytes()
    except OSError as error:
        raise DataDirectory(
            f"{backup} is not a complete backup: {MANIFEST}: {error.strerror}",
            remedy="use the directory that `jobctl backup create` printed",
        ) from None
    try:
        form = msgspec.json.decode(text, type=_Form).origin.format
        if form > FORMAT:
            raise DataDirectory(
                f"{file} has format {form}, this JobD reads format {FORMAT}",
                remedy="restore it with the JobD version that made it, or a newer one",
            )
        manifest = msgspec.json.decode(text, type=Manifest)
    except msgspec.MsgspecError as error:
        raise Corrupt(f"{file} is damaged: {error}", remedy=_REMEDY) from None
    if manifest != _signed(manifest):
        raise Corrupt(f"{file} is damaged: its checksum is wrong", remedy=_REMEDY)
    check_inside(str(file), (entry.path for entry in manifest.files))
    return manifest


def check_inside(source: str, names: Iterable[str]) -> None:
    """Raise Corrupt if one of the paths that `source` lists would leave the backup (rule 3)."""
    for name in names:
        path = PurePath(name)
        if path.anchor or ".." in path.parts or not path.parts:
            raise Corrupt(f"{source} lists {name!r}, which is outside the backup", remedy=_REMEDY)


class _Version(msgspec.Struct):
    format: int


class _Form(msgspec.Struct):
    """As much of a manifest as every format has."""

    origin: _Version


def check_files(backup: Path, manifest: Manifest, progress: Progress) -> None:
    """Compare every file with the manifest. Raises Corrupt, and names the worst damage."""
    read = partial(measure, backup, progress=progress)
    found = [each for entry in manifest.files if (each := _damage(backup, entry, read))]
    if found:
        raise min(found, key=lambda each: (each.is_skippable, each.is_log)).error(backup)


def measure(backup: Path, name: str, progress: Progress = lambda _: None) -> BackupFile:
    """Return the size and checksum of a file. Raises OSError."""
    digest = hashlib.sha256()
    with (backup / name).open("rb") as file:
        while part := file.read(_CHUNK):
            digest.update(part)
            progress(len(part))
        return BackupFile(name, file.tell(), digest.hexdigest())


def restore_files(
    backup: Path, manifest: Manifest, data: Path, progress: Progress, *, skip_damaged: bool
) -> list[str]:
    """Copy the intact files into a data directory, and return a sentence for each skipped part.

    Raises Corrupt naming the file, ReadOnly when there is no room, OSError.
    """
    need_room(data, manifest.bytes)
    skipped: dict[str, str] = {}
    for entry in manifest.files:
        copy = partial(_copy, backup / entry.path, data / entry.path, progress=progress)
        if damage := _damage(backup, entry, copy):
            if not (damage.is_log or (skip_damaged and damage.is_skippable)):
                raise damage.error(backup)
            skipped.setdefault(damage.part, f"{damage.path} {damage.problem}")
    for part in skipped:
        if (data / part).is_dir():
            shutil.rmtree(data / part)
        else:
            (data / part).unlink(missing_ok=True)
    _sync_directories(data)
    return [f"{part} was skipped, because {cause}" for part, cause in skipped.items()]


class _Damage(NamedTuple):
    """A file of a backup that doesn't match the manifest (rule 4)."""

    path: PurePosixPath
    problem: str

    @property
    def is_log(self) -> bool:
        return self.path.parts[0] == "joblogs"

    @property
    def is_skippable(self) -> bool:
        return self.path.parts[0] in _SEPARATE + _CONNECTED

    @property
    def part(self) -> str:
        """The file or the folder that a restore leaves out."""
        if self.path.parts[0] in _CONNECTED:
            return self.path.parts[0]
        return str(self.path.parent if self.path.is_relative_to("joblogs/large") else self.path)

    def error(self, backup: Path) -> Corrupt:
        remedy = f"use another backup, or restore it without {self.part}: add --skip-damaged"
        if self.is_log:
            remedy = "a restore leaves out the logs in this file, and keeps everything else"
        message = f"{backup / self.path} {self.problem}"
        return Corrupt(message, remedy=remedy if self.is_skippable else _REMEDY)


def _damage(backup: Path, wanted: BackupFile, read: Callable[[str], BackupFile]) -> _Damage | None:
    """Read a file by its name, and return its damage, if any."""
    name, path = PurePosixPath(wanted.path), backup / wanted.path
    if not os.path.lexists(path):
        return _Damage(name, "is missing")
    if not path.is_file() or path.resolve() != backup.resolve() / name:
        return _Damage(name, "is not a plain file")
    if (found := read(wanted.path)) == wanted:
        return None
    what = "size" if found.bytes != wanted.bytes else "sha256"
    return _Damage(name, f"is damaged: its {what} does not match the manifest")


def _signed(manifest: Manifest) -> Manifest:
    body = msgspec.json.encode(msgspec.structs.replace(manifest, sha256=""))
    return msgspec.structs.replace(manifest, sha256=hashlib.sha256(body).hexdigest())


def files_below(root: Path) -> Iterator[PurePosixPath]:
    """Yield the files below a directory, in order. Raises Corrupt for links and special files."""
    for folder, folders, names in os.walk(root):
        folders.sort()
        for name in sorted([*names, *(f for f in folders if Path(folder, f).is_symlink())]):
            path = Path(folder, name)
            if path.is_symlink() or not path.is_file():
                raise Corrupt(f"{path} is not a plain file", remedy=_REMEDY)
            yield PurePosixPath(path.relative_to(root).as_posix())


def _copy(source: Path, dest: Path, name: str, progress: Progress) -> BackupFile:
    dest.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    digest, size = hashlib.sha256(), 0
    with source.open("rb") as original, _create(dest) as copy:
        while part := original.read(_CHUNK):
            digest.update(part)
            copy.write(part)
            size += len(part)
            progress(len(part))
        _sync(copy)
    return BackupFile(name, size, digest.hexdigest())


def _create(path: Path) -> BinaryIO:
    """Create a private file, because a backup contains keys and the output of jobs."""
    return open(path, "xb", opener=partial(os.open, mode=0o600))


def _sync(file: BinaryIO) -> None:
    file.flush()
    os.fsync(file.fileno())


def need_room(directory: Path, needed: int) -> None:
    """Raise ReadOnly unless a directory's disk has room for this many bytes."""
    free = real_free_bytes(directory)
    if free < needed + _SPARE_BYTES:
        raise ReadOnly(
            f"{directory} has {free >> 20} MiB free, {(needed + _SPARE_BYTES) >> 20} are needed",
            remedy="free some space, or choose a directory on another disk",
        )


def _sync_directories(root: Path) -> None:
    for folder, _, _ in os.walk(root):
        _sync_directory(Path(folder))


def _sync_directory(path: Path) -> None:
    if sys.platform == "win32":  # it can't open a directory
        return
    fd = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)
