"""The quorum sizes of an epoch, derived from `quorum_size` = f + 1 (Tempo, EuroSys 2021, §3).

Invariants:
- Every final timestamp is at least as high as the proposals of a majority, which intersects every
  stability set: fast >= n/2 + f and fast + stability > n.
- A recovery set of n - f shares enough members with every fast quorum to learn its decision.
- A fast quorum is a majority, so an acknowledged write is on a majority of disks, even if n = 2.
- An odd n with f = 0 breaks the first invariant, so f >= 1 with three or more members.
"""

from __future__ import annotations

from typing import NamedTuple

from actors.errors import ConfigError


class Quorums(NamedTuple):
    """How many replicas of `n` each step needs; `f` may fail without harm."""

    n: int
    f: int
    fast: int
    slow: int
    recovery: int
    stability: int

    @classmethod
    def of(cls, n: int, quorum_size: int) -> Quorums:
        """Return the quorums of n members. Raises ConfigError for a size that isn't safe."""
        f = quorum_size - 1
        highest = (n - 1) // 2
        if n < 1 or not (f == 0 if n < 3 else 1 <= f <= highest):
            sizes = f"2 to {highest + 1}" if n > 4 else str(default_quorum_size(n))
            raise ConfigError(
                f"quorum_size {quorum_size} is not possible with {n} members",
                remedy=f"with {n} members, use {sizes}",
            )
        majority = n // 2 + 1
        return cls(n, f, max(majority, n // 2 + f), f + 1, n - f, majority)


def default_quorum_size(n: int) -> int:
    """Return the size that lets most members fail: 1, 1, 2, 2, 3 for one to five."""
    return 1 if n < 3 else (n - 1) // 2 + 1
