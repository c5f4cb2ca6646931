"""Tell the unfinished work of a job whose first process has exited from daemons and helpers.

A daemon such as `ssh-agent` starts a session of its own, and lets go of the job's output.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable
from contextlib import suppress
from typing import Final

from actors.backends.machine.proc import is_library_helper, lineage, name_of, read_proc
from actors.core.text.amounts import first_few

_NAMED: Final = 5  # processes in a sentence


def holds_output(pid: int, pipes: Iterable[int]) -> bool:
    """Return whether a process writes to one of the pipes that these descriptors read."""
    for stream in (1, 2):
        with suppress(OSError):
            held = os.stat(f"/proc/{pid}/fd/{stream}")  # noqa: PTH116
            if any(os.path.samestat(held, os.fstat(pipe)) for pipe in pipes):
                return True
    return False


def is_at_work(pid: int, session: int, pipes: Collection[int]) -> bool:
    """Return whether a process is in the job's session, or holds its output."""
    with suppress(OSError):
        if os.getsid(pid) == session:
            return True
    return holds_output(pid, pipes)


def without_helpers(pids: Collection[int]) -> list[int]:
    """Leave out the helpers of Python and of its libraries, and whatever they have started."""
    helpers = {pid for pid in pids if is_library_helper(read_proc(f"/proc/{pid}/cmdline"))}
    return [pid for pid in pids if helpers.isdisjoint(lineage(pid))]


def names_of(pids: Iterable[int]) -> str:
    """Name the first few processes that aren't just exiting. A name may hold any character."""
    names = [name for pid in pids if (name := name_of(pid))]
    shown = [name if name.isprintable() else ascii(name) for name in names[:_NAMED]]
    return first_few(shown, _NAMED, len(names))
