"""The orders of the lists of jobs and runs, on which the store and the history must agree."""

from __future__ import annotations

from typing import Final, Literal

import msgspec

Sort = Literal["-time", "time", "name", "-name", "duration", "-duration"]
Rank = tuple[int | str, str]  # the value to sort by, and the id, which breaks ties
NEWEST_FIRST: Final = "-time"
ENDLESS_MS: Final = 1 << 62


class Order(msgspec.Struct, frozen=True, array_like=True):
    """How a list is sorted, and the range of ranks from which a page is taken."""

    sort: Sort = NEWEST_FIRST
    after: Rank | None = None  # the last item of the previous page
    upto: Rank | None = None  # the last item that the page may need

    @property
    def key(self) -> str:
        """`time`, `name` or `duration`."""
        return self.sort.removeprefix("-")

    @property
    def is_descending(self) -> bool:
        """Whether the highest rank comes first."""
        return self.sort.startswith("-")

    @property
    def unknown_ms(self) -> int:
        """The value of an item without a duration. It comes last in both directions."""
        return -ENDLESS_MS if self.is_descending else ENDLESS_MS

    def rank(self, id_: str, name: str, run_ms: int | None) -> Rank:
        """Return an item's place in the list. Ids sort by the time of their creation."""
        if self.key == "duration":
            return self.unknown_ms if run_ms is None else run_ms, id_
        return name if self.key == "name" else id_, id_

    def follows(self, rank: Rank, other: Rank | None) -> bool:
        """Return whether a rank comes later than another. None is the start of the list."""
        return other is None or (rank < other if self.is_descending else rank > other)

    def includes(self, rank: Rank) -> bool:
        """Return whether a rank is in the range."""
        is_beyond = self.upto is not None and self.follows(rank, self.upto)
        return self.follows(rank, self.after) and not is_beyond
