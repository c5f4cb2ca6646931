"""Find the job supervisors and nodes of this machine by the files that they have open."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import read_proc

DELETED: Final = " (deleted)"  # the kernel appends it to the path of an open file


def supervisor_spools() -> dict[int, Path]:
    """Return the current path of each job supervisor's spool, by process id."""
    return {
        int(process.name): path
        for process in Path("/proc").glob("[0-9]*")
        if read_proc(f"{process}/comm").startswith(b"jobd: ")
        for path in _open_files(process).values()
        if path.name.removesuffix(DELETED) == "spool"
    }


def has_live_node(spool: Path) -> bool:
    """Return whether a process has the lock of a spool's data directory open."""
    name = f"lock{DELETED}" if spool.name.endswith(DELETED) else "lock"
    locks = {directory / name for directory in spool.parents[:3]}
    return any(
        locks.intersection(_open_files(each).values()) for each in Path("/proc").glob("[0-9]*")
    )


def directory_inode(pid: int) -> int | None:
    """Return the inode of the directory that a job supervisor serves, even if it was removed."""
    for descriptor, path in _open_files(Path(f"/proc/{pid}")).items():
        if path.name.removesuffix(DELETED) == "spool":
            with suppress(FileNotFoundError):
                return (descriptor / "..").stat().st_ino
    return None


def _open_files(process: Path) -> dict[Path, Path]:
    files = {}
    with suppress(OSError):  # it has ended, or belongs to another user
        for descriptor in (process / "fd").iterdir():
            with suppress(FileNotFoundError):
                files[descriptor] = descriptor.readlink()
    return files
