"""Delete a finished job from the store and the history, with everything that it left."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from actors.core.job.caching.cache import lookup_of
from actors.core.scheduling.waiting import spec_of
from actors.core.store.txn import EXISTS
from actors.errors import NotFound, PreconditionFailed
from jobd.api.history.past_jobs import view_of
from jobd.api.view_builders.jobs import find_job

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


async def erase_job(gateway: Gateway, job_id: str, if_match: int | None = None) -> None:
    """Delete a job with its logs, artifacts and cached result.

    Raises NotFound, Conflict, PreconditionFailed.
    """
    await _erase_from_store(gateway, job_id, if_match)
    await gateway.past.delete(job_id)


async def erase_jobs(gateway: Gateway, job_ids: Sequence[str]) -> None:
    """Delete jobs with a single write to the history, which may have to rewrite a whole day."""
    for job_id in job_ids:
        with suppress(NotFound):  # another request has deleted the job
            await _erase_from_store(gateway, job_id, None)
    await gateway.past.delete(*job_ids)


async def _erase_from_store(gateway: Gateway, job_id: str, if_match: int | None) -> None:
    files = gateway.job_files
    try:
        view = await view_of(gateway, job_id)
    except NotFound:
        if not files.has_results(job_id):
            raise
        await files.delete(job_id)  # they have outlived the job's history
        return
    lookup = lookup_of(spec_of(view, job_id), find_job(view, job_id).record)
    if view is gateway.view:
        await gateway.jobs.delete(job_id, if_match)
    elif if_match not in (None, EXISTS, view.revision):
        raise PreconditionFailed(f"job {job_id} has moved to the history", revision=view.revision)
    if lookup is not None:
        await gateway.jobs.uncache(job_id, lookup)
    await files.delete(job_id)
