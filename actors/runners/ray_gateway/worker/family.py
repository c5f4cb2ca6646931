"""Find and signal the processes of a keeper's session, and everything that descends from them."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from actors.runners.job_supervisor.process_tree import read_stat


class Processes:
    """The processes that run at this moment. `sessions` has the parent of each of their members."""

    def __init__(self) -> None:
        self.sessions: dict[int, dict[int, int]] = defaultdict(dict)
        self._children: dict[int, list[int]] = defaultdict(list)
        for pid in (int(path.name) for path in Path("/proc").iterdir() if path.name.isdecimal()):
            if (stat := read_stat(pid)) is not None and stat.state != "Z":
                self._children[stat.parent].append(pid)
                self.sessions[stat.session][pid] = stat.parent

    def family(self, session: int) -> list[int]:
        """Return a session's processes and their descendants, each after its parent."""
        parents = self.sessions.get(session, {})
        found = [pid for pid, parent in parents.items() if parent not in parents]
        for pid in found:  # the list grows meanwhile
            found += self._children[pid]
        return list(dict.fromkeys(found))


def signal_family(session: int, number: int, spared: Collection[int] = ()) -> bool:
    """Signal a session's processes and their descendants. Return whether there were any.

    Parents come first, or a shell could outlive its child and go on to its next command.
    """
    is_any = False
    for pid in (pid for pid in Processes().family(session) if pid not in spared):
        with suppress(OSError):
            os.kill(pid, number)
            is_any = True
    return is_any
