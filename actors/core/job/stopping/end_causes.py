"""The sentence for each cause of an ending, and the cause of a stored ending.

A detail is only for people: it is shortened and masked, and its wording may change in any version.
So a decision reads `cause_of`, and never a detail.
"""

from __future__ import annotations

from typing import Final

from actors.core.upgrade.earlier import released_cause
from actors.model.end_cause import EndCause
from actors.model.job import Summary

SENTENCES: Final[dict[EndCause, str]] = {
    "hold": "it was put on hold",
    "preemption": "it made room for job {}",
    "gpu_pause": "{}",
    "gpu_reclaimed": "{}",
    "gpu_lost": "{}",
    "shutdown": "its machine is shutting down",
    "drain": "its node is draining",
    "unmoved": "{}",
    "vanished": "{}",
    "node_lost": "{}",
    "isolation": "its node was cut off from the others",
    "restore": "the cluster was restored from a backup without its result",
    "no_checkpoint": (
        "there is no checkpoint to resume, because it was deleted or the job never saved any "
        "files; to start from scratch, retry the original job"
    ),
    "next_run": "the next one starts",
}
# These words follow "interrupted".
INTERRUPTIONS: Final[dict[EndCause, str]] = {
    "preemption": "for another job",
    "gpu_pause": "by a GPU pause",
    "gpu_reclaimed": "for another program on its GPU",
    "gpu_lost": "by the loss of its GPU",
    "shutdown": "by a shutdown of its machine",
    "drain": "by a drain of its node",
    "unmoved": "because its saved state can't move",
    "vanished": "by a restart on its node",
    "node_lost": "by the loss of its node",
    "isolation": "because its node was cut off",
    "restore": "by a restore of the cluster",
}


def sentence(cause: EndCause, subject: str = "") -> str:
    """Return the detail for a cause."""
    return SENTENCES[cause].format(subject)


def cause_of(summary: Summary) -> EndCause:
    """Return the cause of an attempt's ending, whichever version has recorded it."""
    if summary.cause or summary.outcome not in ("preempted", "lost"):
        return summary.cause
    return released_cause(summary.reason, summary.detail)
