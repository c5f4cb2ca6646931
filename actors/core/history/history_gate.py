"""Delay evicting finished records until they are in the history, unless too many accumulate."""

from __future__ import annotations

from collections.abc import Callable

from actors.core.cluster.peers import Peers
from actors.core.history.history import watermark
from actors.core.store.view import View


class HistoryGate:
    """Says which records of one kind may go, by their keys.

    `gives_up` is called when the first goes unrecorded, once until history comes further.
    """

    def __init__(self, view: View, peers: Peers, gives_up: Callable[[], None]) -> None:
        self._view = view
        self._peers = peers
        self._gives_up = gives_up
        self._given_up: set[str] = set()  # that may go without history
        self._has_given_up = False
        self.recorded = 0  # what ended below this revision is in this node's history
        self.unrecorded = 0  # how many have gone without

    def record(self, revision: int) -> None:
        """History has come as far as this revision."""
        self.recorded = revision
        self._given_up.clear()
        self._has_given_up = False

    def lacks(self, keys: list[str]) -> bool:
        """Return whether this node's history lacks any of these records."""
        return not all(self._ended_below(each, self.recorded) for each in keys)

    def passed(self, keys: list[str], too_many: int) -> list[str]:
        """Return which of these may go, all to be evicted, the oldest first.

        While history is down none may but the oldest `too_many`: the store must not grow.
        """
        below = self.watermark()
        going = [each for each in keys if self._ended_below(each, below)]
        if going or too_many <= 0:
            return going
        going = keys[:too_many]
        if going and not self._has_given_up:
            self._has_given_up = True
            self._gives_up()
        self._given_up.update(going)
        return going

    def gone(self, key: str) -> None:
        """Note that a record was evicted."""
        self.unrecorded += key in self._given_up
        self._given_up.discard(key)

    def _ended_below(self, key: str, revision: int) -> bool:
        entry = self._view.get(key)
        return entry is not None and entry.revision < revision

    def watermark(self) -> int:
        """Return the revision below which a majority of voters has all that ended in history."""
        voters, node = self._peers.voters(), self._peers.node
        if voters == (node,):
            return self.recorded
        heard = {voter: self._peers.heartbeat(voter) for voter in voters}
        of_others = {v: beat.recorded for v, beat in heard.items() if beat is not None}
        return watermark({**of_others, node: self.recorded}, voters)
