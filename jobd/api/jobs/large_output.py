"""Find the bytes of an output that its record doesn't contain."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

from actors.core.cluster.node_names import name_of
from actors.core.files.listing import FileEntry
from actors.core.job.caching.cache import lookup_of
from actors.core.job.files.output_records import OUTPUT_NAME
from actors.core.job.keeping import HOW_TO_KEEP
from actors.core.python.variables import RESULT_FILES
from actors.core.records.content import text_of
from actors.core.scheduling.waiting import spec_of
from actors.core.store.view import View
from actors.errors import NodeUnreachable, NotFound
from actors.files.listing_pages import ListingPages
from actors.model import keys
from jobd.api.history.past_jobs import view_of
from jobd.api.view_builders.jobs import find_job, node_of_attempt, progress_of

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_EARLY: Final = (
    "deleted early from node {node}, which keeps only `storage.outputs.max_size` of cheap outputs"
)


async def large_output(
    gateway: Gateway, view: View, job_id: str, task: int, offset: int = 0
) -> Path | AsyncGenerator[bytes, None]:
    """Return an output that is a result, or else a plain file. Raises NotFound, NodeUnreachable.

    A cache hit has no attempt. Its output comes from the store, or else from the original job.
    Pieces begin at the `offset`, whereas a path has the whole file.
    """
    if (stored := gateway.view.get(keys.stored_output(job_id, task))) is not None:
        (file,) = await gateway.files.entries(stored.record.set)
        return gateway.job_files.read(stored.record.set, file, offset)
    output = view.get(keys.output(job_id, task))
    lookup = lookup_of(spec_of(view, job_id), find_job(view, job_id).record)
    digest = output.record.digest if output is not None else None
    if lookup is None or not lookup.origin:
        return await _plain_file(gateway, view, job_id, task, digest, offset)
    if digest and gateway.view.get(keys.content(digest)) is not None:
        return in_one_piece(text_of(gateway.view, digest)[offset:])
    try:
        original = await view_of(gateway, lookup.origin)
        return await large_output(gateway, original, lookup.origin, 0, offset)
    except NotFound:
        raise NotFound(
            f"job {job_id} reused the output of job {lookup.origin}, which is no longer stored",
            remedy="Submit the job again.",
        ) from None


async def _plain_file(
    gateway: Gateway, view: View, job_id: str, task: int, digest: str | None, offset: int
) -> Path | AsyncGenerator[bytes, None]:
    """Return an output from the node of the task's last attempt, or say why that file is gone."""
    progress = progress_of(view, job_id, task)
    node = node_of_attempt(view, job_id, task, progress.n) if progress is not None else None
    try:
        return await gateway.reads.output_file(
            job_id, task, OUTPUT_NAME, node=node, digest=digest, offset=offset
        )
    except (NotFound, NodeUnreachable) as error:
        gone = gateway.job_files.output_gone(job_id, task, view)
        if gone is None and isinstance(error, NodeUnreachable):
            raise
        whose = f"task {task} of job" if task else "job"
        why = gone.detail if gone else _EARLY.format(node=name_of(gateway.view, node or ""))
        raise NotFound(f"the output of {whose} {job_id} was {why}", remedy=HOW_TO_KEEP) from None


async def result_file(gateway: Gateway, job_id: str, task: int, name: str) -> tuple[str, FileEntry]:
    """Find a large value of a function's result, and its set of artifacts. Raises NotFound."""
    digest = (await gateway.job_files.record(job_id, task)).set
    pages = await ListingPages.open(digest, partial(gateway.files.read, digest))
    for entry in await pages.select(f"{RESULT_FILES}/{name}", limit=1):
        return digest, entry
    raise NotFound(f"the output of job {job_id} names a file that the job didn't leave")


async def in_one_piece(data: bytes) -> AsyncGenerator[bytes, None]:
    """Yield an output that is already in memory."""
    yield data
