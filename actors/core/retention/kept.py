"""An index of the units that are kept beyond their first hour.

The units change with each job, so the index keeps their ranks (`actors/core/worth.py`) up to date.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from collections import Counter
from typing import Final

import msgspec
from sortedcontainers import SortedList

from actors import limits
from actors.core.records.retention_policy import stays_when_overdue
from actors.core.retention.unit import Unit
from actors.core.worth import Rank, Result, Tier, Worth, rank_of, tier_of
from actors.model.retention import RetentionPolicy

_FAILURES_PERCENT: Final = 75
_MEASURE_AGAIN_MS: Final = 86_400_000
_FAILURES: Final = Tier(Worth.CHEAP, is_last=True)
_OVERDUE: Final = Tier(Worth.OVERDUE)


class _Share(msgspec.Struct, gc=False):
    """The units of one name in one tier."""

    tier: Tier
    size_bytes: int = 0
    units: list[tuple[int, str]] = []  # end and key, oldest first
    users: dict[str, int] = {}  # how many of the units use each blob

    def rank(self) -> Rank:
        return rank_of(self.tier, self.units[0], len(self.units), self.size_bytes)


class Kept:
    """Says which unit is due, and which has to make room."""

    def __init__(self, policy: RetentionPolicy) -> None:
        self._policy = policy
        self._budget_bytes = policy.budget_bytes
        self._failures_bytes = policy.budget_bytes * _FAILURES_PERCENT // 100
        self._run_bytes = -(-policy.budget_bytes // limits.KEPT_RUNS)
        self._shares: dict[tuple[Tier, str], _Share] = {}
        self._counts, self._sizes = Counter[Tier](), Counter[Tier]()
        self._ranks: SortedList = SortedList()
        self._by_age: SortedList = SortedList()
        self.units: dict[str, Unit] = {}

    @property
    def size_bytes(self) -> int:
        """How much of the budget the units use."""
        return self._sizes.total()

    def cost(self, unit: Unit) -> int:
        """Return how much of the budget a unit uses if it shares nothing."""
        return self._own_bytes(unit) + sum(unit.shared.values())

    def add(self, unit: Unit, now_ms: int) -> bool:
        """Keep a unit, or return False if it has expired or is too large.

        A unit has the worth of its results, so that their job can be found as long as they last.
        """
        aged_ms = unit.ended_ms + self._policy.finished_ms
        stays_longer = stays_when_overdue(self._policy, "finished_ms", unit.ended_ms)
        result = Result(
            key=unit.key,
            name=unit.name,
            ended_ms=unit.ended_ms,
            until_ms=max(aged_ms, unit.promised_ms) if stays_longer else aged_ms,
            expires_on_time=not stays_longer,
            is_costly=unit.has_result,
            outlasts_date=unit.has_artifacts,
            is_newest=unit.has_newest and stays_longer and not unit.has_result,
            is_failure=unit.is_failure,
        )
        unit.tier = tier_of(result, now_ms)
        # A unit that alone exceeds the failures' part of the budget must not displace the others.
        if unit.tier.worth == Worth.EXPIRED or self.cost(unit) > self._failures_bytes:
            return False
        # After its age, a unit is measured again each day, and leaves when its result has gone. The
        # newest artifacts may have a successor at any time.
        is_settled = now_ms < aged_ms and not result.is_newest
        unit.due_ms = aged_ms if is_settled else now_ms + _MEASURE_AGAIN_MS
        self.units[unit.key] = unit
        self._by_age.add((unit.due_ms, unit.key))
        self._change(unit, 1)
        return True

    def discard(self, key: str) -> None:
        """Remove a unit, if it is there."""
        if (unit := self.units.pop(key, None)) is not None:
            self._by_age.remove((unit.due_ms, key))
            self._change(unit, -1)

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
        if self._counts[_OVERDUE] > limits.OVERDUE_RECORDS:
            return self._first(_OVERDUE)
        if not self.units or self.size_bytes + held_bytes <= self._budget_bytes:
            return ""
        # Cheap failures get at most three quarters of a full budget.
        if self._sizes[_FAILURES] > max(0, self._failures_bytes - held_bytes):
            return self._first(_FAILURES)
        return self._first(Tier(Worth.EXPIRED))

    def _first(self, from_tier: Tier) -> str:
        rank: Rank = self._ranks[self._ranks.bisect_left((from_tier,))]
        return rank.key

    def _change(self, unit: Unit, sign: int) -> None:
        """Add a unit (`sign` 1) or remove it (-1)."""
        share = self._shares.setdefault((unit.tier, unit.name), _Share(unit.tier))
        if share.units:
            self._ranks.remove(share.rank())
        if sign > 0:
            insort(share.units, (unit.ended_ms, unit.key))
        else:
            del share.units[bisect_left(share.units, (unit.ended_ms, unit.key))]
        size_bytes = self._own_bytes(unit)
        for blob, blob_bytes in unit.shared.items():
            before = share.users.pop(blob, 0)
            if after := before + sign:
                share.users[blob] = after
            # A blob or a definition counts once for each name, from its first user to its last.
            if not (before and after):
                size_bytes += blob_bytes
        share.size_bytes += sign * size_bytes
        self._sizes[unit.tier] += sign * size_bytes
        self._counts[unit.tier] += sign
        if share.units:
            self._ranks.add(share.rank())
        else:
            del self._shares[unit.tier, unit.name]

    def _own_bytes(self, unit: Unit) -> int:
        # A run counts as at least 1/`KEPT_RUNS` of the budget, which bounds the number of runs.
        return max(unit.size_bytes, unit.runs * self._run_bytes)
