"""Delete a finished job from the store and the history, with everything that it left."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from actors.core.job.caching.cache import lookup_of
from actors.core.retention.kept_deletion import check_job_not_kept
from actors.core.scheduling.waiting import spec_of
from actors.core.store.txn import EXISTS
from actors.core.store.view import View
from actors.errors import NotFound, PreconditionFailed
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.history.past_jobs import view_of
from jobd.api.routing.call import Call
from jobd.api.routing.query import ChangeQuery
from jobd.api.view_builders.jobs import find_job

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


class DeletionQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Without `even_if_kept`, a deletion that would take a kept job gets a conflict."""

    even_if_kept: bool = False


async def protect_kept(
    call: Call[DeletionQuery, None], check: Callable[[View, str, int], None], *ids: str
) -> None:
    """Check some jobs or runs, unless the request may delete kept jobs. Raises Conflict."""
    if call.query.even_if_kept:
        return
    await catch_up_of_request().by(call.gateway.barrier)  # another node may have just kept a job
    for id_ in ids:
        check(call.gateway.view, id_, call.clock())


async def erase_job(call: Call[DeletionQuery, None], job_id: str) -> None:
    """Delete a job with its logs, artifacts and cached result.

    Raises NotFound, Conflict, PreconditionFailed.
    """
    await protect_kept(call, check_job_not_kept, job_id)
    await _erase_from_store(call.gateway, job_id, call.if_match)
    await call.gateway.past.delete(job_id)


async def erase_jobs(call: Call[DeletionQuery, None], job_ids: Sequence[str]) -> None:
    """Delete jobs with a single write to the history, which may have to rewrite a whole day."""
    await protect_kept(call, check_job_not_kept, *job_ids)
    for job_id in job_ids:
        with suppress(NotFound):  # another request has deleted the job
            await _erase_from_store(call.gateway, job_id, None)
    await call.gateway.past.delete(*job_ids)


async def _erase_from_store(gateway: Gateway, job_id: str, if_match: int | None) -> None:
    files = gateway.job_files
    try:
        view = await view_of(gateway, job_id)
    except NotFound:
        had_failed = await gateway.jobs.dismiss_failure("", job_id)
        if not (had_failed or files.has_results(job_id)):
            raise
        await files.delete(job_id)  # they have outlived the job's history
        return
    job = find_job(view, job_id).record
    lookup = lookup_of(spec_of(view, job_id), job)
    if view is gateway.view:
        await gateway.jobs.delete(job_id, if_match)
    elif if_match not in (None, EXISTS, view.revision):
        raise PreconditionFailed(f"job {job_id} has moved to the history", revision=view.revision)
    await gateway.jobs.dismiss_failure(job.name, job_id)
    if lookup is not None:
        await gateway.jobs.uncache(job_id, lookup)
    await files.delete(job_id)
