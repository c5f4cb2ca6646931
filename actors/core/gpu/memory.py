"""Attribute a GPU's used memory to attempts and to other programs.

Rules:
- A process's memory belongs to the attempt whose mark it carries. Without a mark, it is foreign.
- An attempt may use its grant. Any excess counts as taken, never as foreign. For an attempt that
  requested no GPU, all its use is excess.
- After an attempt ends, memory that remains in use counts as unreturned, up to the amount that the
  attempt had used.
- Under WSL and in a container, a node can't see processes. Attempts then count as using exactly
  their grants; the rest is foreign. Unreturned memory becomes foreign after `_UNSEEN_MS`. A grant
  can hide other programs, so the memory that they used before it never counts as unreturned.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from actors.core.gpu.measurement import Process, Reading

_NOISE_BYTES: Final = 64 << 20  # a driver's own needs vary that much
_UNSEEN_MS: Final = 30_000


class Shares(NamedTuple):
    """The memory of a card that isn't granted, and yet in use; `programs` are the foreign ones."""

    foreign_bytes: int
    unreturned_bytes: int
    over_bytes: int
    programs: tuple[Process, ...]


class MemoryUse:
    """Follows one card from reading to reading."""

    def __init__(self) -> None:
        self._used: dict[int, int] = {}  # mark of an attempt → its bytes, at the reading before
        self._nobodys = 0  # bytes that no process was shown to use, likewise
        self._idle = 0  # the foreign part of those, when no attempt last held the card
        self._ended: set[int] = set()  # marks of attempts that have used it
        self._owed = 0  # bytes that ended attempts may not have returned
        self._owed_above = 0  # what was nobody's before they ended
        self._owed_ms = 0

    def read(self, reading: Reading, granted: Mapping[int, int], now_ms: int) -> Shares:
        """Split the memory in use. `granted` has the bytes of each attempt that runs, by mark."""
        processes = reading.processes or ()
        used = dict(granted) if reading.processes is None else dict.fromkeys(granted, 0)
        foreign, left_bytes = [], 0
        self._ended |= self._used.keys() - granted.keys()
        self._ended &= {process.mark for process in processes} | self._used.keys()
        for process in processes:
            if process.mark in granted:
                used[process.mark] += process.memory_bytes
            elif process.mark in self._ended:
                left_bytes += process.memory_bytes
            else:
                foreign.append(process)
        foreign_bytes = sum([process.memory_bytes for process in foreign])
        known = sum(used.values()) + left_bytes + foreign_bytes
        nobodys = max(0, reading.used_bytes - known)
        unreturned = self._unreturned(granted, nobodys, now_ms, reading.processes is None)
        if not unreturned and not left_bytes:
            self._owed = 0
        self._used, self._nobodys = used, nobodys
        if not any(granted.values()):
            self._idle = nobodys - unreturned
        return Shares(
            foreign_bytes + nobodys - unreturned,
            unreturned + left_bytes,
            sum([max(0, used[mark] - granted[mark]) for mark in granted]),
            tuple(foreign),
        )

    def _unreturned(
        self, granted: Mapping[int, int], nobodys: int, now_ms: int, is_unseen: bool
    ) -> int:
        """Return what of the bytes that are nobody's attempts have left behind."""
        if gone := sum([used for mark, used in self._used.items() if mark not in granted]):
            if not self._owed:
                self._owed_above = max(self._nobodys, self._idle if is_unseen else 0)
            self._owed += gone
            self._owed_ms = now_ms
        if is_unseen and now_ms - self._owed_ms >= _UNSEEN_MS:
            return 0
        found = min(self._owed, nobodys - self._owed_above)
        return found if found >= _NOISE_BYTES else 0
