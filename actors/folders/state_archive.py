"""Write a job's saved state as a tar archive that keeps times, modes and links.

The archive has the folder `checkpoint`, and `work` if the job is resumable. It carries the state
between the holder of a pool and a worker, so this module needs only the standard library.
Absolute links into these folders have the paths that a container sees, such as `/jobd/work/model`.
An archive with the member `CUT` has only the changes to the receiver's copy.
"""

from __future__ import annotations

import json
import os
import stat
import tarfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

CHECKPOINT: Final = "checkpoint"
WORK: Final = "work"
CUT: Final = "cut.json"
_LINKED_TOP: Final = "/jobd/"
_PIECE_BYTES: Final = 256 * 1024
_TYPES: Final = {
    stat.S_IFREG: tarfile.REGTYPE,
    stat.S_IFDIR: tarfile.DIRTYPE,
    stat.S_IFLNK: tarfile.SYMTYPE,
}


class StateFile(NamedTuple):
    """A member of the archive, and its place on this disk."""

    member: tarfile.TarInfo
    source: Path

    @property
    def header(self) -> bytes:
        """The bytes before its data."""
        return self.member.tobuf(tarfile.PAX_FORMAT, "utf-8")

    @property
    def archived_bytes(self) -> int:
        """Its size in the archive."""
        return len(self.header) + self.member.size + -self.member.size % tarfile.BLOCKSIZE


def path_inside(target: str, folders: Mapping[str, Path]) -> str:
    """Return where a link leads, starting with the name of one of these folders, or ""."""
    for name, top in folders.items():
        for prefix in map(str, (top, top.resolve())):
            if f"{target}/".startswith(f"{prefix}/"):
                return name + target.removeprefix(prefix)
    return ""


def local_target(target: str, folders: Mapping[str, Path]) -> str:
    """Return the target of an archive's link, for a job that sees these folders directly."""
    name, slash, rest = target.removeprefix(_LINKED_TOP).partition("/")
    is_inside = target.startswith(_LINKED_TOP) and name in folders
    return f"{folders[name]}{slash}{rest}" if is_inside else target


def list_state(folders: Mapping[str, Path], skips: Callable[[str], bool]) -> list[StateFile]:
    """List folders under their names in the archive, each before its contents. Raises OSError."""
    found, todo = [], list(folders.items())
    while todo:
        name, source = todo.pop()
        with suppress(FileNotFoundError):  # a running job may delete files
            status, member = source.lstat(), tarfile.TarInfo(name)
            if skips(name) or (kind := _TYPES.get(stat.S_IFMT(status.st_mode))) is None:
                continue
            member.type, member.mode, member.mtime = kind, status.st_mode & 0o777, status.st_mtime
            needed = 0o500 if member.isdir() else 0o400
            if member.mode & needed != needed:  # else one file would cost all the others
                source.chmod(member.mode | needed)
            if member.isdir():
                todo += [(f"{name}/{each.name}", each) for each in source.iterdir()]
            elif member.issym():
                target = os.readlink(source)  # noqa: PTH115 - a Path would normalize it
                inside = path_inside(target, folders)
                member.linkname = _LINKED_TOP + inside if inside else target
            else:
                member.size = status.st_size
            found.append(StateFile(member, source))
    return found


def cut_member(cut: Sequence[object]) -> bytes:
    """Return the member `CUT` for a `Cut`, whose `taken` files are those that aren't sent again."""
    data, member = json.dumps(cut, default=sorted).encode(), tarfile.TarInfo(CUT)
    member.size = len(data)
    return member.tobuf() + data + bytes(-len(data) % tarfile.BLOCKSIZE)


def state_pieces(files: Iterable[StateFile]) -> Iterator[bytes]:
    """Yield members with their listed sizes, but not the end of the archive. Raises OSError."""
    for file in files:
        yield file.header
        if left := file.member.size:
            with file.source.open("rb") as source:
                while left:
                    if not (piece := source.read(min(left, _PIECE_BYTES))):
                        raise OSError(f"{file.member.name} has shrunk while it was copied")
                    left -= len(piece)
                    yield piece
        if padding := -file.member.size % tarfile.BLOCKSIZE:
            yield bytes(padding)
