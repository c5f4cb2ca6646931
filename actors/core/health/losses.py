"""Find the results whose last copy JobD has deleted unasked, and sum them up once a day.

The sum is the `last` finding of the subject `cluster/retention`. It is never a problem, because
nothing recovers from it. It lasts for a day, in which further deletions wait.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.job.display.display_name import named
from actors.core.job.keeping import why_deleted
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthFinding, HealthRecord
from actors.model.keeping import Deletion

LOSSES: Final[str] = keys.RETENTION
_NAMED: Final = 3  # losses in an alert


class Loss(NamedTuple):
    """A deletion that the user has to hear of."""

    job_id: str
    deletion: Deletion


def loss_of(key: str, deletion: Deletion) -> Loss | None:
    """Return a recorded deletion, unless the user has asked for it or has no reason to care."""
    job_id = key.split("/")[1]
    if deletion.reason in ("age", "pruned"):
        return None
    if deletion.was_promised:
        return Loss(job_id, deletion)
    if deletion.kind == "logs":  # no overdue log outlasts its job's record anyway
        return None
    return Loss(job_id, deletion)


def remedy_for(view: View, *deletions: Deletion) -> str:
    """Return how to prevent further losses like these."""
    ways = dict.fromkeys(_way_out(view, deletion) for deletion in deletions)
    return f"{', '.join(ways)}, or protect the results that you need with `jobctl job keep JOB`"


def _way_out(view: View, deletion: Deletion) -> str:
    node = name_of(view, deletion.node)
    if deletion.is_for_new_files:
        return f"raise storage.files.max_percent on node {node}"
    if deletion.reason in ("disk", "replaced"):
        return f"free some space (see `jobctl node disk {node}`)"
    return "delete the jobs that you no longer need"


def assess_losses(view: View, now_ms: int) -> HealthRecord | None:
    """Return the record with the sum of the losses that no earlier sum has counted."""
    stored, day_ms = view.get(keys.health(LOSSES)), limits.ATTENTION_S * 1000
    health = stored.record if stored is not None else HealthRecord()
    if health.last is not None and now_ms < health.last.at_ms + day_ms:
        return health
    from_ms = 0 if stored else now_ms - day_ms
    losses = []
    for key, entry in view.scan(keys.DELETIONS):
        is_new = entry.revision > health.counted and entry.record.at_ms > from_ms
        if is_new and (loss := loss_of(key, entry.record)):
            losses.append(loss)
    if not losses:
        return replace(health, last=None) if stored else None
    losses.sort(key=lambda loss: -loss.deletion.size_bytes)
    work = keys.job(losses[0].job_id)
    finding = HealthFinding("deleted results", now_ms, _summary(view, losses), work)
    return replace(health, last=finding, counted=view.revision)


def _summary(view: View, losses: list[Loss]) -> str:
    shown = losses[:_NAMED]
    parts = [
        f"the {deletion.kind} of {named(view, job_id)}, {why_deleted(view, job_id, deletion.kind)}"
        for job_id, deletion in shown
    ]
    if others := len(losses) - len(shown):
        parts.append(f"and {others:,} more")
    remedy = remedy_for(view, *(loss.deletion for loss in shown))
    return f"{'; '.join(parts)}. To avoid that, {remedy}"
