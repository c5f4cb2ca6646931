"""The cluster clock: the median of the voters' wall clocks.

Rules:
- A single node uses its own clock. A node in a cluster uses the median of the times in the voters'
  heartbeats, advanced by its own monotonic clock. So its own wall clock is only one of several,
  even if it shows 2099 or 1970.
- A reading is corrected only for the time since it arrived, and the least delayed of a voter's
  recent readings counts. With an even number of voters, the lower middle value is used, unless it
  is earlier than a timestamp that the cluster has already stored.
- The clock is set once all voters have been heard, or a majority agrees, or a majority has been
  heard and the wait for the rest has expired. Until then the node opens no session, so its time is
  never visible to others.
- Once set, the clock never goes back: while it is ahead of the median, it runs at half speed. It
  jumps forward at once, even by hours (after a resume from sleep).
- A node whose own clock is off by more than `SKEW_MS` proposes nothing that depends on time,
  although its actors still see the cluster's time. A worker may be off by `_WORKER_SKEW_MS`.

The delay of heartbeats isn't estimated, so the nodes' times can differ by the latency of their
links. With only two voters, there is no way to tell which clock is right, so JobD prefers the
earlier time.
"""

from __future__ import annotations

from collections import deque
from typing import Final, Protocol

SKEW_MS: Final = 500
_WORKER_SKEW_MS: Final = 10_000  # Windows lets the clock of WSL drift by seconds
_STATEMENTS: Final = 5  # of each node; one that was held up tells nothing


class OwnClock(Protocol):
    """The machine's clock."""

    def now_ms(self) -> int:
        """Return the wall clock, in Unix milliseconds. It may step."""

    def monotonic_s(self) -> float:
        """Return seconds that never go back; only differences mean anything."""


class ClusterClock:
    """What the actors and doors of a node see as its clock. `wait_ms` is the failure timeout."""

    def __init__(self, own: OwnClock, node: str, *, wait_ms: int) -> None:
        self._own = own
        self.monotonic_s = own.monotonic_s
        self._node = node
        self._wait_ms = wait_ms
        self._voters: tuple[str, ...] = (node,)
        self._since_ms: int | None = None  # when a majority of the voters had been heard
        self._stamped_ms = 0
        # Wall minus monotonic time: a constant, as long as nobody sets a clock.
        self._said: dict[str, deque[int]] = {}
        self._ahead_ms: int | None = None  # the median of these, None until it is set
        self._last = (0, 0)  # the monotonic time of the last look, and what was shown
        self._slow_from: tuple[int, int] | None = None  # likewise, of the last look in step

    # -- the clock

    def now_ms(self) -> int:
        """Return the cluster's time, in Unix milliseconds."""
        if self._ahead_ms is None:
            return self._own.now_ms()
        monotonic_ms = self._monotonic_ms()
        time_ms = monotonic_ms + self._ahead_ms
        if time_ms >= self._last[1]:
            self._slow_from = None
        else:
            self._slow_from = self._slow_from or self._last
            since_ms, shown_ms = self._slow_from
            time_ms = max(time_ms, shown_ms + (monotonic_ms - since_ms) // 2)
        self._last = monotonic_ms, time_ms
        return time_ms

    def own_ms(self) -> int:
        """Return the machine's wall clock: what a heartbeat says."""
        return self._own.now_ms()

    # -- what it is set by

    def follow(self, voters: tuple[str, ...], stamped_ms: int) -> None:
        """Take who votes, and the latest time that the cluster has put into the state."""
        if voters != self._voters:
            self._voters = voters
            self._since_ms = None
        self._stamped_ms = stamped_ms
        self.tick()

    def hear(self, node: str, sent_ms: int) -> None:
        """Take what another node's clock said when it sent what has just come."""
        said = self._said.setdefault(node, deque(maxlen=_STATEMENTS))
        said.append(sent_ms - self._monotonic_ms())
        self.tick()

    def when_sent(self, node: str, sent_ms: int) -> int:
        """Return when, by this monotonic clock, a node sent what it stamped with its own clock."""
        now_ms, said = self._monotonic_ms(), self._said.get(node)
        return min(now_ms, sent_ms - max(said)) if said else now_ms

    def forget(self, node: str) -> None:
        """Forget a node that has gone for good."""
        self._said.pop(node, None)

    def tick(self) -> None:
        """Look at the machine's clock again: it may have been set."""
        alone = self._voters == (self._node,)
        if alone and self._ahead_ms is None:
            return
        ahead = self._by_voter()
        if 2 * len(ahead) <= len(self._voters):
            return
        if self._since_ms is None:
            self._since_ms = self._monotonic_ms()
        waited_ms = self._monotonic_ms() - self._since_ms
        if self._ahead_ms is not None or self._may_be_set(ahead, waited_ms):
            self._ahead_ms = self._median(ahead)

    def _by_voter(self) -> list[int]:
        """Return, sorted, how far each voter's wall clock is ahead of this monotonic one."""
        others = (self._said.get(v) for v in self._voters if v != self._node)
        ahead = [max(said) for said in others if said]
        if self._node in self._voters:
            ahead.append(self._own.now_ms() - self._monotonic_ms())
        return sorted(ahead)

    def _may_be_set(self, ahead: list[int], waited_ms: int) -> bool:
        """Return whether enough voters have been heard to set the clock."""
        if len(ahead) == len(self._voters):
            return True
        most = len(self._voters) // 2
        agree = any(b - a <= SKEW_MS for a, b in zip(ahead, ahead[most:], strict=False))
        return agree or waited_ms >= self._wait_ms

    def _median(self, ahead: list[int]) -> int:
        lower, upper = ahead[(len(ahead) - 1) // 2], ahead[len(ahead) // 2]
        too_old = lower + self._monotonic_ms() < self._stamped_ms - SKEW_MS
        return upper if too_old else lower

    # -- what is known of it

    @property
    def is_set(self) -> bool:
        """Whether it is the cluster's time; a node alone needs no other."""
        return self._ahead_ms is not None or self._voters == (self._node,)

    @property
    def skew_ms(self) -> int:
        """How far the machine's clock is ahead of the cluster's, negative when it is behind."""
        if self._ahead_ms is None:
            return 0
        return self._own.now_ms() - self._monotonic_ms() - self._ahead_ms

    @property
    def keeps_time(self) -> bool:
        """Whether this node's own clock is close enough to propose decisions based on time."""
        # Only the voters' clocks set the cluster's time.
        tolerance_ms = SKEW_MS if self._node in self._voters else _WORKER_SKEW_MS
        return self.is_set and abs(self.skew_ms) <= tolerance_ms

    def _monotonic_ms(self) -> int:
        return int(self._own.monotonic_s() * 1000)
