"""Write a file that is copied out of a container or a pool, so that it is complete or absent."""

from __future__ import annotations

import io
import tarfile
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path
from typing import Any, BinaryIO, Final

from actors.backends.disks.disk import check_room
from actors.core.files.patterns import Patterns, names_of
from actors.core.files.work_port import ARCHIVE, PARTIAL
from actors.core.supervisor.launch import Work

RoomCheck = Callable[[Path, int], None]  # raises OSError if a folder can't take some bytes
_SCRATCH: Final = "scratch"


class CannotStoreError(OSError):
    """The failure is that of this node's disk, and not of the connection that brings the data."""


@contextmanager
def _on_this_disk() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise CannotStoreError(error.errno, error.strerror) from None


class _File(io.FileIO):
    def __init__(self, path: Path, check: RoomCheck | None) -> None:
        super().__init__(path, "w+")
        self._directory = path.parent
        self._check = check

    def write(self, data: Any, /) -> int:
        with _on_this_disk():
            if self._check is not None:
                self._check(self._directory, len(data))
            return super().write(data)


@contextmanager
def incoming(
    path: Path, *, keeps_reserve: bool = False, check: RoomCheck = check_room
) -> Iterator[BinaryIO]:
    """Yield a file that gets its name if the block succeeds. Raises CannotStoreError."""
    partial = path.with_name(path.name + PARTIAL)
    with _on_this_disk():
        file = io.BufferedRandom(_File(partial, check if keeps_reserve else None))
    try:
        yield file
        with _on_this_disk():
            file.close()
            partial.replace(path)
    finally:
        with suppress(OSError):
            file.raw.close()  # without another try at writing the buffer
            partial.unlink()


def incoming_artifacts(work: Work) -> AbstractContextManager[BinaryIO]:
    """Return `incoming` for an attempt's archive, which must leave the disk's reserve alone."""
    return incoming(Path(work.directory, ARCHIVE), keeps_reserve=True)


def scratch_file(work: Work) -> BinaryIO:
    """Return a file without a name, which leaves the disk's reserve alone too."""
    path = Path(work.directory, _SCRATCH)
    with _on_this_disk():
        file = io.BufferedRandom(_File(path, check_room))
        path.unlink()
    return file


def members_from(archive: BinaryIO, offset: int) -> Iterator[tarfile.TarInfo]:
    """Yield the members from an offset on, and then seek to the end of the last one."""
    if archive.seek(0, io.SEEK_END) == offset:
        return
    archive.seek(end := offset)
    with tarfile.open(fileobj=archive, mode="r:") as tar:
        while (member := tar.next()) is not None:
            tar.members.clear()  # type: ignore[attr-defined]
            end = tar.offset
            yield member
    archive.seek(end)


def unmatched_in(archive: BinaryIO, patterns: tuple[str, ...]) -> tuple[str, ...]:
    """Return the patterns that match no file in the artifacts that have come in.

    A folder doesn't count, because the job may have been sent an empty one for its artifacts.
    """
    members = members_from(archive, 0)
    while patterns and (member := next(members, None)) is not None:
        if not member.isdir():
            patterns = Patterns(patterns).unmatched(["/".join(names_of(member.name))])
    return patterns
