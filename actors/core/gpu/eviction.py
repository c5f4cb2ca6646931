"""Evict attempts whose GPU is lost, or is reclaimed by the machine's owner.

A job can cause the use that evicts it: it may send work to a model server on the same machine, or
grow where the node can't see processes.

Rules:
- An eviction was the job's own doing if the other program's activity ended with the job.
- After `SELF_EVICTIONS` of those, that program no longer counts while the job holds the GPU.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from typing import Final

from actors.model.end_cause import Interruption
from actors.model.gpu import Card, GpuGrant

SELF_EVICTIONS: Final = 2
_COUNTS_KEPT: Final = 1_000
_WITH_THE_JOB_MS: Final = 30_000  # a server may need so long to finish the job's last request


def gives_way(
    grants: Iterable[GpuGrant], cards: Iterable[Card], *, is_paused: bool = False
) -> Interruption | None:
    """Return why an attempt with these grants has to stop, if it has to."""
    held = {grant.uuid for grant in grants}
    for card in cards:
        if card.uuid in held and (card.evicts or card.state == "lost"):
            text = f"GPU {card.index} is {card.state}" + (f": {card.reason}" if card.reason else "")
            if card.state == "lost":
                return Interruption("gpu_lost", text)
            return Interruption("gpu_pause" if is_paused else "gpu_reclaimed", text)
    return None


class SelfEvictions:
    """Counts the evictions from one GPU that jobs caused themselves, by job and program."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, str]] = Counter()
        self._suspects: list[tuple[str, str]] = []  # of the eviction that is under way
        self._held_ms = 0  # when the evicted jobs last held the GPU

    def excused(self, jobs: Collection[str]) -> set[str]:
        """Return the programs that don't count, because these jobs themselves keep them busy."""
        return {
            program
            for (job, program), count in self._counts.items()
            if job in jobs and count >= SELF_EVICTIONS
        }

    def evicting(self, jobs: Collection[str], program: str, now_ms: int) -> None:
        """Note that the GPU is being taken from the jobs that hold it now."""
        if jobs:
            self._suspects = self._suspects or [(job, program) for job in jobs]
            self._held_ms = now_ms

    def over(self, active_ms: int) -> None:
        """Note that the GPU is free again. Other programs were last active at `active_ms`."""
        if not self._suspects:
            return
        if active_ms - self._held_ms <= _WITH_THE_JOB_MS:
            self._counts.update(self._suspects)
        self._suspects = []
        for oldest in list(self._counts)[:-_COUNTS_KEPT]:
            del self._counts[oldest]
