"""Track the orphaned processes that the job supervisor inherits as their subreaper.

The attempt's mark (`process_tree.py`) identifies an orphan, even a daemon that has cleared its
environment and left its session. An orphan that removed its mark may belong to any attempt that was
running when it was first seen, so it is killed when the last of those attempts has finished.

Invariants
1. If an attempt has finished or must be killed, its orphans are killed with all their descendants.
2. An attempt isn't done while an orphan is known to belong to it.
"""

from __future__ import annotations

import os
from collections.abc import Container, Iterable, Mapping

from actors.backends.machine.proc import mark_of_process
from actors.runners.job_supervisor.process_tree import (
    children_of,
    descendants_of,
    kill_all,
)


class Orphans:
    """The adopted processes and the attempts that they may belong to."""

    def __init__(self) -> None:
        self._owners: dict[int, frozenset[str]] = {}

    def __len__(self) -> int:
        return len(self._owners)

    def add(self, pid: int, attempt: str) -> None:
        """Treat a child that was spawned into an attempt like one of its orphans."""
        self._owners[pid] = frozenset((attempt,))

    def reaped(self, pid: int) -> None:
        """Forget a process that was waited for."""
        self._owners.pop(pid, None)

    def sweep(
        self, known: Container[int], attempts: Mapping[int, str], living: Iterable[str]
    ) -> None:
        """Find new orphans, and kill those that can't belong to a running attempt.

        `known` are children that were spawned; `attempts` maps marks to attempts; `living` are the
        attempts whose processes may run.
        """
        alive = frozenset(living)
        seen = [pid for pid in children_of(os.getpid()) if pid not in known or pid in self._owners]
        for pid in seen:
            if pid not in self._owners:
                self._owners[pid] = self._owners_of(pid, attempts)
        for gone in self._owners.keys() - set(seen):
            del self._owners[gone]
        doomed = [pid for pid, owners in self._owners.items() if not owners & alive]
        for pid in doomed:
            kill_all(descendants_of(pid))
        kill_all(doomed)

    def of(self, attempt: str) -> list[int]:
        """Return the orphans that are surely this attempt's, with everything below them."""
        found = [pid for pid, owners in self._owners.items() if owners == {attempt}]
        return found + [below for pid in found for below in descendants_of(pid)]

    @staticmethod
    def _owners_of(pid: int, attempts: Mapping[int, str]) -> frozenset[str]:
        mark = mark_of_process(pid)
        if mark is None:
            return frozenset(attempts.values())
        attempt = attempts.get(mark)
        return frozenset() if attempt is None else frozenset((attempt,))  # none: of one long over
