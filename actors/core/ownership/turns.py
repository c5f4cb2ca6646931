"""Track which records are due for a decision, and when this node should make it.

Rules:
- The owner node decides a due record at once. The node of rank k decides it k x `RANK_MS` later,
  unless the change feed has shown a change to it (see `homes`). A node without a vote or a trusted
  clock never decides.
- A change to the record restarts the other nodes' wait. Merely re-examining the record doesn't, or
  activity on related records could postpone the takeover forever.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from actors.core.cluster.peers import Peers
from actors.core.ownership.homes import Homes
from actors.core.timing.due import DueIndex, earliest

_BYSTANDER_MS: Final = 30_000  # a node that does not vote looks again whether it does


class Turns:
    """The due index of one node, and what it leaves to others for a while.

    `home_key(key)` is the key whose home decides for an entity.
    """

    def __init__(self, homes: Homes, peers: Peers, home_key: Callable[[str], str]) -> None:
        self._homes = homes
        self._peers = peers
        self._home_key = home_key
        self._basis = (homes.up, peers.keeps_time)  # of the turns in `_left_to_others`
        self._due = DueIndex()
        self._left_to_others = DueIndex()  # due: when it is this node's turn, should nobody act

    def clear(self) -> None:
        """Forget all entities."""
        self._due, self._left_to_others = DueIndex(), DueIndex()

    def changed(self, key: str, due_ms: int | None) -> None:
        """Set when an entity is due whose record has changed; None takes it out."""
        self._left_to_others.set(key, None)
        self._due.set(key, due_ms)

    def set(self, key: str, due_ms: int | None) -> None:
        """Set when an unchanged entity is due, without postponing other nodes' takeover."""
        self._due.set(key, due_ms)

    def is_due(self, key: str, now_ms: int) -> bool:
        """Return whether an entity waits to be decided, by this node or by others."""
        due_ms = self._due.get(key)
        return self._left_to_others.get(key) is not None or (
            due_ms is not None and due_ms <= now_ms
        )

    def __contains__(self, key: str) -> bool:
        return self._due.get(key) is not None or self._left_to_others.get(key) is not None

    def is_first(self, key: str) -> bool:
        """Return whether this node decides first for an entity."""
        return self._wait_ms(key) == 0

    def take(self, now_ms: int, limit: int) -> tuple[list[str], bool]:
        """Remove and return what this node decides now, and whether more may be due."""
        due = self._due.pop(now_ms, limit)
        mine = []
        for key in due:
            wait_ms = self._wait_ms(key)
            if not wait_ms:
                mine.append(key)
            elif self._left_to_others.get(key) is None:
                self._left_to_others.set(key, now_ms + wait_ms)
        # The nodes before this one had their time, and the feed has not shown the decision.
        for key in self._left_to_others.pop(now_ms, limit):
            if self._homes.rank(self._home_key(key)) is None or not self._peers.keeps_time:
                self._left_to_others.set(key, now_ms + _BYSTANDER_MS)
            else:
                mine.append(key)
        return mine, len(due) == limit

    def have_moved(self, now_ms: int) -> bool:
        """Return whether homes have moved since the last call; then turns are computed again."""
        basis = (self._homes.up, self._peers.keeps_time)
        if basis == self._basis:
            return False
        self._basis = basis
        for key in list(self._left_to_others):
            self._left_to_others.set(key, now_ms + self._wait_ms(key))
        return True

    def _wait_ms(self, key: str) -> int:
        wait_ms = self._homes.wait_ms(self._home_key(key))
        return wait_ms if wait_ms is not None and self._peers.keeps_time else _BYSTANDER_MS

    @property
    def next_ms(self) -> int | None:
        """When there is something to look at, None while there is nothing."""
        return earliest(self._due.next_ms, self._left_to_others.next_ms)
