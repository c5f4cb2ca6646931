"""Read the information about a process that /proc shows to every user."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from typing import Final

from actors.core.supervisor.attempt_mark import LEAST_MARK

PACKAGE_FOLDERS: Final = ("/site-packages/", "/dist-packages/")
_LIMIT_LINE: Final = b"Max realtime timeout"
_FIRST_NAMESPACE: Final = 0xEFFFFFFC  # PROC_PID_INIT_INO, in every kernel
_EXITING: Final = 0x4  # PF_EXITING: it has begun to end, and closed some of its files

# By controller, which is empty for cgroup v2: the limit, the usage, and the lines of file caches.
_MEMORY_FILES: Final = {
    "": ("memory.max", "memory.current", rb"(?m)^(?:in)?active_file (\d+)"),
    "memory": ("memory.limit_in_bytes", "memory.usage_in_bytes", rb"total_\w*active_file (\d+)"),
}


def read_proc(path: str) -> bytes:
    """Read a small file of /proc; empty when the process is gone or not ours to look at."""
    try:
        fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    except OSError:
        return b""
    try:
        parts = []
        while part := os.read(fd, 65536):
            parts.append(part)
        return b"".join(parts)
    except OSError:
        return b""
    finally:
        os.close(fd)


def machine_memory() -> tuple[int, int]:
    """Return the machine's total and available memory in bytes."""
    lines = [line.split() for line in read_proc("/proc/meminfo").splitlines()]
    sizes = {name: int(size) << 10 for name, size, *_ in lines}
    return sizes.get(b"MemTotal:", 0), sizes.get(b"MemAvailable:", 0)


def group_memory(root: str, controller: str, path: str = "") -> Iterator[tuple[int, int]]:
    """Yield the same two sizes for a control group, if it has a limit. Caches are available."""
    (limit, usage, caches), group = _MEMORY_FILES[controller], f"{root}/{controller}/{path}"
    if (most := read_proc(f"{group}/{limit}").strip()).isdigit():
        cached = sum(map(int, re.findall(caches, read_proc(f"{group}/memory.stat"))))
        yield int(most), int(most) - int(read_proc(f"{group}/{usage}") or 0) + cached


def sees_all_processes() -> bool:
    """Return whether /proc has the processes of the whole machine, not those of a container."""
    return os.stat("/proc/self/ns/pid").st_ino == _FIRST_NAMESPACE  # noqa: PTH116 - as all here


def name_of(pid: int) -> str:
    """Return the name of a process's program; empty when it is gone or about to be."""
    name, _, rest = read_proc(f"/proc/{pid}/stat").rpartition(b")")
    fields = rest.split()
    if not fields or int(fields[6]) & _EXITING:
        return ""
    return name.partition(b"(")[2].decode(errors="replace")


def is_library_helper(command: bytes) -> bool:
    """Return whether a process with this command line serves Python or one of its libraries."""
    if b".resource_tracker import main" in command:
        return True  # multiprocessing starts it for the first lock, as in tqdm
    program_and_script = os.fsdecode(b" ".join(command.split(b"\0")[:2]))
    return any(folder in program_and_script for folder in PACKAGE_FOLDERS)


def parent_of(pid: int) -> int:
    """Return the id of a process's parent; 0 when it is gone or has none."""
    fields = read_proc(f"/proc/{pid}/stat").rpartition(b")")[2].split()
    return int(fields[1]) if fields else 0


def lineage(pid: int) -> list[int]:
    """Return a process and its ancestors."""
    found = [pid]
    while pid := parent_of(pid):
        found.append(pid)
    return found


def mark_of_process(pid: int) -> int | None:
    """Return the mark that a process carries."""
    line = read_proc(f"/proc/{pid}/limits").partition(_LIMIT_LINE)[2].partition(b"\n")[0]
    soft = line.split()[:1]
    if not soft or not soft[0].isdigit() or int(soft[0]) < LEAST_MARK:
        return None
    return int(soft[0])


def nearest_mark(pid: int) -> int | None:
    """Return the mark of a process, or of an ancestor if `sudo` or `su` has removed its own."""
    while pid > 1:
        if (mark := mark_of_process(pid)) is not None:
            return mark
        pid = parent_of(pid)
    return None
