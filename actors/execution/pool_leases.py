"""The actor that takes the leases of pools for this node, and passes them on.

It only submits the moves of `actors/core/cluster/pool_lease.py`. The pool's link, the scheduler and
the slots each learn of a takeover from the store.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from typing import ClassVar, Final

import msgspec

from actors.core.cluster.pool_lease import Standing, next_move
from actors.core.store.view import Change, View
from actors.model import keys
from actors.runtime import After, Context, Effect, Effects, handles
from actors.store.store_actor import StoreActor

_LOOK_S: Final = 1.0  # a pool's problems are not in the store, so nothing announces them


class _Look(msgspec.Struct, frozen=True):
    pass


class PoolLeases(StoreActor):
    """One per node. `pools` are those in its configuration; `standing` takes any pool's name."""

    follows: ClassVar = ("pool", "session", "node", "cluster")

    def __init__(
        self, view: View, pools: Collection[str], standing: Callable[[str], Standing]
    ) -> None:
        super().__init__(view)
        self._pools = pools
        self._standing = standing
        self._since: dict[str, tuple[object, float]] = {}  # by pool: a move's cause, and its start

    def rescan(self) -> None:
        """Derive nothing: every decision reads the view."""

    def changed(self, change: Change) -> None:
        """Derive nothing: every decision reads the view."""

    @handles(_Look)
    def look(self, message: _Look, context: Context) -> Effects:
        """Decide again, because time has passed."""
        return self.decide()

    def decide(self) -> Iterator[Effect]:
        """Submit each move whose cause has lasted long enough."""
        leased = (keys.last(key) for key, _ in self.view.scan(keys.POOLS))
        known, self._since, now_s = self._since, {}, self.clock.monotonic_s()
        pauses_s = [_LOOK_S] if self._pools else []
        for pool in sorted({*self._pools, *leased}):
            move = next_move(self.view, pool, self._standing(pool), self.clock.now_ms())
            if move is None:
                continue
            cause = (move.cause, move.txn.checks)
            since_s = known[pool][1] if pool in known and known[pool][0] == cause else now_s
            self._since[pool] = (cause, since_s)
            if (left_s := since_s + move.after_ms / 1000 - now_s) > 0:
                pauses_s.append(left_s)
            else:
                yield from self.submit(keys.pool(pool), move.txn)
        if pauses_s:
            yield After(min(pauses_s), _Look(), key="look")
