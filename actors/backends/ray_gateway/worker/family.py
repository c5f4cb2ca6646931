"""Find and signal the processes of a keeper's session, and everything that descends from them."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path


def signal_family(session: int, number: int, spared: Collection[int] = ()) -> bool:
    """Signal a session's processes and their descendants. Return whether there were any.

    Parents come first, or a shell could outlive its child and go on to its next command.
    """
    children: dict[int, list[int]] = defaultdict(list)
    parents: dict[int, int] = {}  # of the session's processes
    for path in Path("/proc").iterdir():
        with suppress(OSError, ValueError):  # it is no process, or has just ended
            pid = int(path.name)
            state, parent, _, its_session = (
                (path / "stat").read_bytes().rsplit(b")")[-1].split()[:4]
            )
            if state != b"Z":
                children[int(parent)].append(pid)
                if int(its_session) == session:
                    parents[pid] = int(parent)
    found = [pid for pid, parent in parents.items() if parent not in parents]
    for pid in found:  # the list grows meanwhile
        found += children[pid]
    is_any = False
    for pid in dict.fromkeys(pid for pid in found if pid not in spared):
        with suppress(OSError):
            os.kill(pid, number)
            is_any = True
    return is_any
