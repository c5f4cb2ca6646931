"""Word the warning about an idle actor whose GPU other work needs."""

from __future__ import annotations

from actors import limits
from actors.core.job.display.display_name import named
from actors.core.spec.quantity import duration_text
from actors.core.store.view import View
from actors.model import keys
from actors.model.ids import short_id
from actors.model.job import Job
from actors.model.notice import Notice


def idle_actor_notice(view: View, job_id: str, job: Job) -> Notice | None:
    """Return the notice for as long as the actor runs and the work waits."""
    if (kept := job.kept_gpu) is None or not view.get(keys.attempt(job_id, 0, kept.n)):
        return None
    long = duration_text(limits.ACTOR_GPU_WAIT_S * 1000)
    waits = f"has waited over {long}" if kept.is_first else "is waiting"
    return Notice(
        "idle_actor",
        f"{named(view, job_id)} keeps its GPU while it is idle, and {named(view, kept.waiter)} "
        f"({short_id(kept.waiter)}) {waits} for that GPU",
        f"To free it, end the actor with `actors.kill` or `jobctl cancel {job_id}`",
    )
