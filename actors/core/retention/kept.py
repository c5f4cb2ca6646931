"""The units that are kept beyond their first hour, and the order in which they make room.

The index keeps the order of `actors/core/worth.py` up to date, since it changes with each job.

Rules:
K1  Of cheap work, successes go before failures, unless these use over three quarters of the budget.
K2  Among those, the name that uses the most bytes loses its oldest unit. So a schedule that fails
    every minute displaces neither the failures nor the successes of a nightly pipeline.
K3  A unit that alone exceeds the failures' part of the budget isn't kept, and displaces nothing.
K4  A run counts as at least 1/`KEPT_RUNS` of the budget, which bounds the number of runs.
K5  A blob or a definition counts once for each name that uses it.
K6  A unit with a costly result has the worth of costly work. It is measured again each day once it
    is overdue, and leaves when the result has gone. At most `OVERDUE_RECORDS` units are overdue.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from typing import Final

import msgspec
from sortedcontainers import SortedList

from actors import limits
from actors.core.records.retention_policy import default_policy
from actors.core.retention.unit import Unit
from actors.core.worth import Result, Worth, worth_of

_FAILURES_PERCENT: Final = 75
_MEASURE_AGAIN_MS: Final = 86_400_000


class _Share(msgspec.Struct, gc=False):
    """The successes or the failures of one name."""

    size_bytes: int = 0
    units: list[tuple[int, str]] = []  # end and key, oldest first
    users: dict[str, int] = {}  # how many of the units use each blob


class _Outcome:
    """The shares of one worth or outcome. They are ranked by their bytes, or else `by_count`."""

    def __init__(self, *, by_count: bool = False) -> None:
        self._by_count = by_count
        self.count = 0
        self._shares: dict[str, _Share] = {}
        self._ranking: SortedList = SortedList()  # the next share to lose a unit comes first
        self.size_bytes = 0

    def next_key(self) -> str:
        key: str = self._ranking[0][-1]
        return key

    def _rank(self, share: _Share) -> tuple[int, int, str]:
        return -(len(share.units) if self._by_count else share.size_bytes), *share.units[0]

    def change(self, unit: Unit, size_bytes: int, sign: int) -> None:
        """Add a unit (`sign` 1) or remove it (-1)."""
        share = self._shares.get(unit.name)
        if share is None:
            share = self._shares[unit.name] = _Share()
        else:
            self._ranking.remove(self._rank(share))
        if sign > 0:
            insort(share.units, (unit.ended_ms, unit.key))
        else:
            del share.units[bisect_left(share.units, (unit.ended_ms, unit.key))]
        for blob, blob_bytes in unit.shared.items():
            before = share.users.pop(blob, 0)
            if after := before + sign:
                share.users[blob] = after
            if not (before and after):  # K5
                size_bytes += blob_bytes
        share.size_bytes += sign * size_bytes
        self.size_bytes += sign * size_bytes
        self.count += sign
        if share.units:
            self._ranking.add(self._rank(share))
        else:
            del self._shares[unit.name]


class Kept:
    """An index of units by age, worth, outcome and name."""

    def __init__(self, keep_ms: int, budget_bytes: int) -> None:
        self._keep_ms = keep_ms
        self._budget_bytes = budget_bytes
        self._failures_bytes = budget_bytes * _FAILURES_PERCENT // 100
        self._run_bytes = -(-budget_bytes // limits.KEPT_RUNS)
        self._successes, self._failures = _Outcome(), _Outcome()
        self._overdue, self._promised = _Outcome(by_count=True), _Outcome()
        self._by_age: SortedList = SortedList()
        self.units: dict[str, Unit] = {}

    @property
    def size_bytes(self) -> int:
        """How much of the budget the units use."""
        outcomes = self._successes, self._failures, self._overdue, self._promised
        return sum(each.size_bytes for each in outcomes)

    def cost(self, unit: Unit) -> int:
        """Return how much of the budget a unit uses if it shares nothing."""
        return self._own_bytes(unit) + sum(unit.shared.values())

    def add(self, unit: Unit, now_ms: int) -> bool:
        """Keep a unit, or return False if it has expired or is too large (K3)."""
        result = Result(
            key=unit.key,
            name=unit.name,
            ended_ms=unit.ended_ms,
            until_ms=unit.ended_ms + self._keep_ms,
            dated_by="default" if self._keep_ms == default_policy().finished_ms else "admin",
            is_costly=unit.has_result,
        )
        unit.worth = worth_of(result, now_ms)
        if unit.worth == Worth.EXPIRED or self.cost(unit) > self._failures_bytes:
            return False
        unit.due_ms = now_ms + _MEASURE_AGAIN_MS if unit.worth == Worth.OVERDUE else result.until_ms
        self.units[unit.key] = unit
        self._by_age.add((unit.due_ms, unit.key))
        self._outcome(unit).change(unit, self._own_bytes(unit), 1)
        return True

    def discard(self, key: str) -> None:
        """Remove a unit, if it is there."""
        if (unit := self.units.pop(key, None)) is not None:
            self._by_age.remove((unit.due_ms, key))
            self._outcome(unit).change(unit, self._own_bytes(unit), -1)

    def resumed(self, key: str) -> None:
        """Have a unit measured again that has handed its checkpoint over, if the unit is there."""
        if (unit := self.units.get(key)) is not None and unit.has_result:
            self._by_age.remove((unit.due_ms, key))
            unit.due_ms = 0
            self._by_age.add((0, key))

    def next_ms(self) -> int | None:
        """Return when the next unit is due, or None if there is none."""
        return self._by_age[0][0] if self.units else None

    def due(self, now_ms: int) -> Unit | None:
        """Return a unit that has expired or, if it has a result, has to be measured again."""
        is_due = self.units and self._by_age[0][0] <= now_ms
        return self.units[self._by_age[0][1]] if is_due else None

    def surplus(self, held_bytes: int = 0) -> str:
        """Return the key of the next unit that must make room, or "" if all may stay.

        `held_bytes` of the budget go to runs outside this index, which failures hold.
        """
        if self._overdue.count > limits.OVERDUE_RECORDS:
            return self._overdue.next_key()
        if not self.units or self.size_bytes + held_bytes <= self._budget_bytes:
            return ""
        cheap = [self._successes, self._failures]
        if self._failures.size_bytes > self._failures_bytes - held_bytes:
            cheap.reverse()
        return next(e for e in (*cheap, self._overdue, self._promised) if e.count).next_key()

    def _outcome(self, unit: Unit) -> _Outcome:
        if unit.worth == Worth.CHEAP:
            return self._failures if unit.is_failure else self._successes
        return self._overdue if unit.worth == Worth.OVERDUE else self._promised

    def _own_bytes(self, unit: Unit) -> int:
        return max(unit.size_bytes, unit.runs * self._run_bytes)  # K4
