"""Decide whether an attempt has to wait for a check of CUDA before it starts.

CUDA can break while running programs go on, as after an update of the driver. Regular checks would
keep an idle GPU awake, so the node checks when it is about to start a process on a GPU.

Rules:
- A check counts only for jobs that were submitted before it began, and only for `_FRESH_S`. So a
  new job gets a check of its own, while a queue of short jobs shares a few checks.
- An attempt that still needs a check returns to the queue if its GPU is cordoned. It hasn't
  started, so that uses no retry.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from actors.core.gpu.cards import is_only_checked
from actors.model.end_cause import Interruption
from actors.model.gpu import Card, GpuGrant

_FRESH_S: Final = 5.0  # many jobs take as long to reach their own first call of CUDA


class PassedCheck(NamedTuple):
    """The monotonic times of a check in which CUDA has worked."""

    began_s: float
    ended_s: float

    def counts_for(self, submitted_s: float, now_s: float) -> bool:
        """Return whether a job may start on the strength of this check."""
        return submitted_s <= self.began_s and now_s - self.ended_s <= _FRESH_S


def start_obstacle(grants: Iterable[GpuGrant], cards: Iterable[Card]) -> Interruption | None:
    """Return why an attempt that waits for a check has to return to the queue, if it has to."""
    by_uuid = {card.uuid: card for card in cards}
    for grant in grants:
        if (card := by_uuid.get(grant.uuid)) is None:
            return Interruption("gpu_lost", "it didn't start, because its node didn't see its GPU")
        if card.state == "cordoned" and not is_only_checked(card):
            text = f"it didn't start, because GPU {card.index} is cordoned: {card.reason}"
            return Interruption("gpu_lost", text)
    return None
