"""Track the subscribers of the change feed, and select those to notify of a commit.

A subscriber pulls from its own cursor, so it loses nothing by not being notified. It is notified at
least every `FEED_TAKE` revisions, so that it doesn't fall off the ring.
"""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from actors import limits


class _Subscriber(msgspec.Struct):
    kinds: frozenset[str]  # of keys; none: all
    told: int  # the revision up to which it knows that there is more


class Subscribers:
    """The addresses of the subscribed actors, in the order in which they subscribed."""

    def __init__(self) -> None:
        self._by_address: dict[str, _Subscriber] = {}

    def add(self, address: str, kinds: Iterable[str], revision: int) -> None:
        """Subscribe an actor to the commits after a revision.

        It subscribes again after a restart.
        """
        self._by_address[address] = _Subscriber(frozenset(kinds), revision)

    def concerned(self, kinds: set[str], revision: int) -> list[str]:
        """Return whom to notify of commits up to a revision that changed these kinds of keys."""
        addresses = []
        for address, each in self._by_address.items():
            is_behind = revision - each.told >= limits.FEED_TAKE
            if not each.kinds or is_behind or not each.kinds.isdisjoint(kinds):
                each.told = revision
                addresses.append(address)
        return addresses
