"""The change feed: a ring buffer of the latest commits, read by cursor.

A subscriber remembers the last revision that it saw, and pulls the later commits itself. So a full
mailbox loses nothing, and a slow subscriber delays only itself. A subscriber that falls off the
ring rescans the state, which works because actors are level-triggered.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from itertools import islice

from actors import limits
from actors.core.store.view import Change


class Feed:
    """The last `size` commits, unless they have expired.

    Revisions have no gaps, so the revision gives a commit's position.
    """

    def __init__(self, revision: int = 0, size: int = limits.FEED_COMMITS) -> None:
        self._ring: deque[tuple[Change, ...]] = deque(maxlen=size)
        self._revision = revision
        self._expiring, self._expires_ms = revision, 0  # the commits up to this revision go next
        self._latest: dict[str, int] = {}  # kind of keys → the last revision that changed one

    def push(self, revision: int, changes: tuple[Change, ...], kinds: Iterable[str]) -> None:
        """Add the next commit, with the kinds of its keys."""
        assert revision == self._revision + 1, "revisions are dense"
        self._ring.append(changes)
        for kind in kinds:
            self._latest[kind] = revision
        self._revision = revision

    def expire(self, now_ms: int) -> None:
        """Drop old commits. They expire in batches, so that they need no timestamps."""
        if now_ms >= self._expires_ms:
            while len(self._ring) > self._revision - self._expiring:
                self._ring.popleft()
            self._expiring, self._expires_ms = self._revision, now_ms + limits.RECENT_AGE_S * 1000

    def kinds_after(self, revision: int) -> set[str]:
        """Return the kinds of keys that were changed above a revision."""
        return {kind for kind, latest in self._latest.items() if latest > revision}

    def after(self, revision: int, limit: int, kinds: Iterable[str] = ()) -> list[Change] | None:
        """Return about `limit` changes after a revision, in whole commits.

        Returns None if the feed no longer reaches back that far. If `kinds` is given and no change
        has one of them, the list is empty.
        """
        behind = max(self._revision - revision, 0)
        if behind > len(self._ring):
            return None
        if kinds and self.kinds_after(revision).isdisjoint(kinds):
            return []
        taken: list[Change] = []
        for changes in reversed(list(islice(reversed(self._ring), behind))):
            taken.extend(changes)
            if len(taken) >= limit:
                break
        return taken
