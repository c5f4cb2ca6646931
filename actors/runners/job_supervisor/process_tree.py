"""Find a process's descendants, and the attempt that a process belongs to, in /proc.

(pid, start ticks, boot id) identifies a process permanently. Every job carries its attempt's mark
in two places, so that even a daemon that left its session is recognized. `JOBD_ATTEMPT_KEY` holds
the key, and the soft `RLIMIT_RTTIME` holds a number derived from the key. That limit is inherited
whatever a daemon does to its environment, session and files. It has no effect, because it applies
only to real-time processes and is at least 73,000 years.
"""

from __future__ import annotations

import contextlib
import os
import resource
import signal
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple, TypeVar

from actors.backends.machine.proc import read_proc
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.stop_plan import ProcessRow

ATTEMPT_VARIABLE: Final = "JOBD_ATTEMPT_KEY"
SPOOL_VARIABLE: Final = "JOBD_SPOOL"  # /proc shows only its server's variables for a forked job
SHELLS: Final = ("sh", "ash", "dash", "bash", "zsh")
_FORKED: Final = 0x40  # PF_FORKNOEXEC


class ProcessStat(NamedTuple):
    """The fields of /proc/<pid>/stat that are needed here."""

    pid: int
    state: str
    parent: int
    session: int
    start_ticks: int


_Process = TypeVar("_Process", ProcessRow, ProcessStat)


def read_stat(pid: int) -> ProcessStat | None:
    """Return a process's state, parent, session and start; None when it is gone."""
    data = read_proc(f"/proc/{pid}/stat")
    if not data:
        return None
    fields = data.rpartition(b")")[2].split(maxsplit=20)  # the name may hold spaces and parentheses
    return ProcessStat(pid, fields[0].decode(), int(fields[1]), int(fields[3]), int(fields[19]))


def start_ticks_of(pid: int) -> int:
    """Return when a process has started, or 0 if it is gone."""
    status = read_stat(pid)
    return status.start_ticks if status is not None else 0


def row_of(stat: bytes) -> ProcessRow | None:
    """Parse the text of /proc/<pid>/stat. Return None unless it describes a living process."""
    head, _, rest = stat.decode(errors="replace").rpartition(")")
    pid, _, name = head.partition(" (")
    fields = rest.split()
    with contextlib.suppress(ValueError, IndexError):
        parent, group, session, flags, caught = (int(fields[index]) for index in (1, 2, 3, 6, 31))
        if fields[0] not in "ZX":
            is_fork, is_shell = bool(flags & _FORKED), name in SHELLS
            return ProcessRow(
                int(pid), parent, name, caught, group, is_fork, is_shell, session=session
            )
    return None


def _all_pids() -> Iterator[int]:
    return map(int, filter(str.isdecimal, os.listdir("/proc")))  # noqa: PTH208


def living() -> list[ProcessRow]:
    """Return all processes. Unlike `children_of`, this finds the children of every thread."""
    return [row for pid in _all_pids() if (row := row_of(read_proc(f"/proc/{pid}/stat")))]


def family_of(rows: Sequence[_Process], belongs: Callable[[_Process], bool]) -> list[_Process]:
    """Return the processes that belong, and all their descendants, each after its parent."""
    members = {row.pid: row for row in rows if belongs(row)}
    if not members:
        return []
    children: dict[int, list[_Process]] = defaultdict(list)
    for row in rows:
        children[row.parent].append(row)
    found = [row for row in members.values() if row.parent not in members]
    for row in found:  # the list grows meanwhile
        found += children.pop(row.pid, ())
    return list(dict.fromkeys(found))


def group_of(pid: int) -> int:
    """Return a process's group; 0 when it is gone."""
    try:
        return os.getpgid(pid)
    except ProcessLookupError:
        return 0


def children_of(pid: int) -> list[int]:
    """Return the children of a process's main thread, zombies included.

    The kernel may leave some out when a sibling ends meanwhile: callers look again.
    """
    return [int(child) for child in read_proc(f"/proc/{pid}/task/{pid}/children").split()]


def descendants_of(pid: int) -> list[int]:
    """Return everything below a process."""
    found: list[int] = []
    todo = [pid]
    while todo:
        children = children_of(todo.pop())
        found += children
        todo += children
    return found


def attempt_of_process(pid: int) -> str | None:
    """Return the attempt key in a process's environment."""
    return variable_of_process(pid, ATTEMPT_VARIABLE)


def variable_of_process(pid: int, name: str) -> str | None:
    """Return a variable of the environment with which a process's program started."""
    prefix = f"{name}=".encode()
    for variable in read_proc(f"/proc/{pid}/environ").split(b"\0"):
        if variable.startswith(prefix):
            return os.fsdecode(variable.removeprefix(prefix))
    return None


@contextlib.contextmanager
def marking(attempt: str) -> Iterator[None]:
    """Give an attempt's mark to the processes that this one spawns within the block.

    This process must not keep it: if it runs in a job itself, it carries that job's mark. It has no
    effect under a finite hard limit, as marks are above any.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_RTTIME)
    if hard != resource.RLIM_INFINITY:
        yield
        return
    resource.setrlimit(resource.RLIMIT_RTTIME, (mark_of(attempt), hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_RTTIME, (soft, hard))


def kill_all(pids: Iterable[int]) -> None:
    """SIGKILL each; one that is gone is fine."""
    for pid in pids:
        try:
            os.kill(pid, signal.SIGKILL)
        except (ProcessLookupError, PermissionError):
            continue


def survivors(belongs: Callable[[int, ProcessStat], bool]) -> list[int]:
    """Return the living processes of the machine that belong, with all their descendants.

    Those may be zombies, because a process whose main thread has ended looks like one.
    """
    own = os.getpid()

    def is_member(status: ProcessStat) -> bool:
        return status.pid != own and status.state not in "ZX" and belongs(status.pid, status)

    everyone = [status for pid in _all_pids() if (status := read_stat(pid))]
    return sorted(status.pid for status in family_of(everyone, is_member))
