"""The change feed: a ring buffer of the latest commits, read by cursor.

A subscriber remembers the last revision that it saw, and pulls the later commits itself. So a full
mailbox loses nothing, and a slow subscriber delays only itself. A subscriber that falls off the
ring rescans the state, which works because actors are level-triggered.
"""

from __future__ import annotations

from collections.abc import Iterable

from actors import limits
from actors.core.store.view import Change


class Feed:
    """The last `size` commits.

    Revisions have no gaps, so the revision gives a commit's position.
    """

    def __init__(self, revision: int = 0, size: int = limits.FEED_COMMITS) -> None:
        self._size = size
        self._ring: list[tuple[Change, ...]] = []  # as long as it has been needed
        self._first = revision + 1
        self._revision = revision
        self._latest: dict[str, int] = {}  # kind of keys → the last revision that changed one

    def push(self, revision: int, changes: tuple[Change, ...], kinds: Iterable[str]) -> None:
        """Add the next commit, with the kinds of its keys."""
        assert revision == self._revision + 1, "revisions are dense"
        place = (revision - self._first) % self._size
        if place == len(self._ring):
            self._ring.append(changes)
        else:
            self._ring[place] = changes
        for kind in kinds:
            self._latest[kind] = revision
        self._revision = revision

    def kinds_after(self, revision: int) -> set[str]:
        """Return the kinds of keys that were changed above a revision."""
        return {kind for kind, latest in self._latest.items() if latest > revision}

    def after(self, revision: int, limit: int, kinds: Iterable[str] = ()) -> list[Change] | None:
        """Return about `limit` changes after a revision, in whole commits.

        Returns None if the feed no longer reaches back that far. If `kinds` is given and no change
        has one of them, the list is empty.
        """
        if revision < max(self._first - 1, self._revision - self._size):
            return None
        if kinds and self.kinds_after(revision).isdisjoint(kinds):
            return []
        taken: list[Change] = []
        for r in range(revision + 1, self._revision + 1):
            taken.extend(self._ring[(r - self._first) % self._size])
            if len(taken) >= limit:
                break
        return taken
