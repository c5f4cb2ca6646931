"""Decide how many items of a `map` go into one job, from how the earlier jobs went.

A job should run long enough to make its start-up cheap, and briefly enough to keep all slots busy
and results flowing. A wrong guess is harmless: a job that takes too long returns what it has, and
the rest is sent again (`actors/core/python/groups.py`).
"""

from __future__ import annotations

import math
from typing import Final

from actors.core.python.groups import RESULT_BYTES
from actors.limits import MAP_GROUP_ITEMS

_USUAL_S: Final = 1.0
_LONGEST_S: Final = 60.0
_START_UPS: Final = 5  # a job works at least this many times as long as it takes to start
_LAST_START_UPS: Final = 3  # the same, for the last jobs
_MOST_OUTSIDE_S: Final = 120.0
_GROWTH: Final = 32


class GroupSize:
    """The size for the next group. The first jobs get one item each."""

    def __init__(self) -> None:
        self.is_probing = False  # the next groups only serve to tell the start-up from an item
        self._size = 1
        self._worthwhile = 1  # the fewest items that justify another start
        self._most_remaining = 0
        self._longest_s = _LONGEST_S
        self._target_s = _USUAL_S
        self._outside_s = _MOST_OUTSIDE_S

    @property
    def seconds(self) -> float:
        """After this time, a job starts no further item."""
        return min(2 * self._target_s, self._longest_s)

    def next(self, remaining: int | None, slots: int) -> int:
        """Return a size that leaves work for every slot, if the remaining items can be counted.

        Groups shrink toward the end, so that the slots finish together, but only while a group's
        work outweighs its start.
        """
        if remaining is None:
            return self._size
        self._most_remaining = max(self._most_remaining, remaining)
        least = min(self._worthwhile, self._most_remaining / slots)
        return max(1, min(self._size, math.ceil(max(least, remaining / slots))))

    def learn(
        self,
        items: int,
        first_s: float,
        rest_s: float,
        result_bytes: int,
        timeout_ms: int,
        load_s: float = 0.0,
        outside_s: float = 0.0,
    ) -> None:
        """Take note of a job, which needed `first_s` to load its module and do its first item.

        `load_s` is the part of that time that is known to be loading. `outside_s` is the further
        time that a pool has needed for the job, such as the start of a Pod and its installation.
        """
        self._outside_s = min(self._outside_s, outside_s)  # some jobs wait for a machine too
        self._longest_s = max(_LONGEST_S, 2 * _START_UPS * self._outside_s)
        if timeout_ms:
            self._longest_s = min(self._longest_s, timeout_ms / 10_000)
        is_too_long = first_s >= self._longest_s
        first_s, load_s = first_s + self._outside_s, load_s + self._outside_s
        is_unclear = items == 1 and load_s < first_s / 2  # the item may have included more start-up
        if is_unclear:
            self._target_s = max(self._target_s, first_s)  # enough to start a second item
            fitting = max(2.0, min(_USUAL_S, self._longest_s) / max(first_s, 1e-9))
        else:
            item_s = max(rest_s / (items - 1) if items > 1 else first_s - load_s, 1e-9)
            self._worthwhile = int(_LAST_START_UPS * (first_s - item_s) / item_s)
            self._target_s = max(_USUAL_S, _START_UPS * (first_s - item_s))
            fitting = min(self._target_s, self._longest_s / 2) / item_s
        if is_too_long:
            fitting = 1
        most = min(max(self._size, _GROWTH * items), RESULT_BYTES * items / 2 / result_bytes)
        self._size = max(1, int(min(fitting, most, MAP_GROUP_ITEMS)))
        self.is_probing = is_unclear and self._size > 1
