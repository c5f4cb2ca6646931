"""Amounts of resources that attempts reserve and nodes offer, and arithmetic on those amounts."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

import msgspec


class Resources(msgspec.Struct, frozen=True, array_like=True):
    """An amount of CPU and memory. An attempt that reserves neither occupies only a slot."""

    cpu_milli: int = 0
    memory_bytes: int = 0

    @classmethod
    def sum(cls, each: Collection[Resources]) -> Resources:
        """Return the sum of several amounts."""
        return cls(sum([one.cpu_milli for one in each]), sum([one.memory_bytes for one in each]))

    @property
    def kinds(self) -> list[str]:
        """The kinds of resource whose amount is above zero."""
        return self.beyond(_NOTHING)

    def __sub__(self, taken: Resources) -> Resources:
        """Return what is left of each kind."""
        return Resources(self.cpu_milli - taken.cpu_milli, self.memory_bytes - taken.memory_bytes)

    def beyond(self, free: Resources) -> list[str]:
        """Return the kinds of resource that exceed `free`. The list is empty if this fits."""
        kinds = []
        if self.cpu_milli > free.cpu_milli:
            kinds.append("cpu")
        if self.memory_bytes > free.memory_bytes:
            kinds.append("memory")
        return kinds

    def share_of(self, total: Resources) -> float:
        """Return this amount's share of a total, summed over the kinds of resource."""
        cpu = self.cpu_milli / max(total.cpu_milli, 1)
        return cpu + self.memory_bytes / max(total.memory_bytes, 1)

    def text(self, kind: str) -> str:
        """Return the amount of a kind as people read it."""
        if kind == "cpu":
            return f"{self.cpu_milli / 1000:g}"
        return f"{self.memory_bytes / 2**20:.0f} MiB"


_NOTHING: Final = Resources()
