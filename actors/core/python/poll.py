"""Tell whether an attempt keeps asking for the state of a call, or has only glanced at it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from actors import limits

_SLACK_S: Final = 1.0


@dataclass
class Poll:
    """The requests of one attempt for one job, from the first on. Times are monotonic."""

    asked_s: float
    idle_since_s: float
    longest_gap_s: float = 0.0

    def repeat(self, began_s: float, now_s: float, *, may_give_up: bool) -> None:
        """Note a further request."""
        self.longest_gap_s = max(self.longest_gap_s, began_s - self.asked_s)
        self.asked_s = now_s
        if may_give_up:
            self.idle_since_s = now_s

    @property
    def lasts_s(self) -> float:
        """How long the attempt counts as waiting after its latest request."""
        return 2 * self.longest_gap_s + _SLACK_S

    @property
    def is_untimed(self) -> bool:
        """Whether it has asked for so long that it counts as a wait without a timeout."""
        return self.asked_s >= self.idle_since_s + limits.HEALTH_UNPLACED_S
