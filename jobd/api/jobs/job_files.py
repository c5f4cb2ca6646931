"""Handlers that list and download the files that a job has left as `artifacts`.

Files are always reached through their job, never by a digest alone, and are sent as attachments so
that no browser shows them as a page of this node.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Annotated, Final, Literal

import msgspec

from actors import limits
from actors.core.dag.reuses import Reuses
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import names_of
from actors.core.retention.artifacts import result_of
from actors.core.store.view import Entry, View
from actors.errors import NotFound
from actors.files.listing_pages import ListingPages
from actors.folders.archives import tar_size
from actors.model import keys
from actors.model.job_files import ArtifactRecord
from jobd.api.base.reading import beside_loop
from jobd.api.base.stamp import stamp
from jobd.api.history.callers import own_job
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.job_details import FileQuery, TaskQuery
from jobd.api.jobs.withheld_files import check_may_download
from jobd.api.routing.call import Call, Pieces, Reply
from jobd.api.routing.cursor import make_cursor, page_of, read_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ListQuery, ReadQuery, TaskIndex
from jobd.api.views.file_views import JobFilePage, JobFileView, ResultPage, ResultView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

BYTES: Final = "application/octet-stream"
TAR: Final = "application/x-tar"
_TYPES: Final[dict[str, Literal["file", "folder", "link"]]] = {
    "file": "file",
    "directory": "folder",
    "link": "link",
}

_Path = Annotated[str, msgspec.Meta(description="Only this file or folder.")]
_Digest = Annotated[str, msgspec.Meta(pattern="^[0-9a-f]{64}$")]
_ELSEWHERE: Final = ("node_unreachable",)

ROUTES: Final = Routes()


class FilesQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which files to list."""

    task: TaskIndex = 0
    path: _Path = ""


class ArchiveQuery(TaskQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which files to put into the archive."""

    path: _Path = ""


class ChunksBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The digests of the chunks to download."""

    digests: Annotated[list[_Digest], msgspec.Meta(min_length=1)]


class WantedChunks(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Chunks of one task's artifacts. Without `digests`, they are those of its listing."""

    task: TaskIndex
    digests: list[_Digest] = []


class ResultChunksBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The chunks to download. `with_data` adds the files' chunks to the listing of a small set."""

    tasks: Annotated[list[WantedChunks], msgspec.Meta(min_length=1, max_length=limits.LIST_ITEMS)]
    with_data: bool = False


@ROUTES.add(
    "GET",
    "/jobs/{id}/results",
    "read",
    "Summarize the artifacts of each task",
    returns=ResultPage,
    subject=own_job,
)
async def list_results(call: Call[ListQuery, None]) -> Reply:
    """List the file sets that a job's tasks have left as `artifacts`.

    They outlive the job's record, and are kept until `expires_at`. They then stay while there is
    room, unless `artifacts.keep` or an admin has set their age.
    """
    job_id = call.path("id")
    if not call.gateway.job_files.has_results(job_id):
        await view_of(call.gateway, job_id)  # an unknown job is an error
    shown = partial(_record_view, call.gateway.view, job_id, call.clock())
    return Reply(ResultPage(*page_of(call, keys.artifacts_of(job_id), shown)))


def _record_view(
    view: View, job_id: str, now_ms: int, task: str, entry: Entry[ArtifactRecord]
) -> ResultView:
    record = entry.record
    result = result_of(view, keys.artifacts(job_id, int(task)), record, Reuses(), now_ms)
    kept_ms = min(result.kept_until_ms, now_ms + limits.DURATION_MS)
    return ResultView(
        task=int(task),
        attempt=record.attempt,
        set=record.set,
        files=record.files,
        size_bytes=record.size_bytes,
        unmatched=record.unmatched,
        skipped=record.skipped,
        node=record.node,
        created_at=stamp(record.created_ms),
        expires_at=stamp(max(result.until_ms, kept_ms)),
    )


@ROUTES.add(
    "GET",
    "/jobs/{id}/files",
    "read",
    "List a job's files",
    returns=JobFilePage,
    errors=_ELSEWHERE,
    subject=own_job,
)
async def list_job_files(call: Call[FilesQuery, None]) -> Reply:
    """List the files, folders and links that a job has left as `artifacts`."""
    job_id, query = call.path("id"), call.query
    after, limit = read_cursor(query), query.limit
    _, entries = await _selected(call.gateway, job_id, query.task, query.path, after, limit + 1)
    return Reply(file_page(entries, query))


def file_page(entries: list[FileEntry], query: ListQuery) -> JobFilePage:
    """Return a page of entries. One entry beyond the limit shows that there is another page."""
    page = entries[: query.limit]
    cursor = make_cursor(page[-1].path, query) if len(entries) > query.limit else None
    return JobFilePage([_file_view(entry) for entry in page], cursor)


def _file_view(entry: FileEntry) -> JobFileView:
    return JobFileView(
        path=entry.path,
        type=_TYPES[entry.kind],
        size_bytes=entry.size_bytes,
        executable=entry.is_executable,
        target=entry.target,
    )


@ROUTES.add(
    "GET",
    "/jobs/{id}/files/{path:.+}",
    "read",
    "Download one of a job's files",
    returns=bytes,
    produces=BYTES,
    errors=_ELSEWHERE,
    subject=own_job,
)
async def get_job_file(call: Call[FileQuery, None]) -> Pieces:
    """Download one file of a job's `artifacts`. With `offset`, you can resume a download."""
    await check_may_download(call)
    job_id, path, offset = call.path("id"), call.path("path"), call.query.offset
    digest, entries = await _selected(call.gateway, job_id, call.query.task, path, limit=1)
    entry = entries[0] if entries else None
    if entry is None or entry.kind != "file" or entry.path.split("/") != names_of(path):
        raise NotFound(
            f"{path} is a folder or a link, not a file",
            remedy=f"Download it as an archive: GET /jobs/{job_id}/archive?path=PATH.",
        )
    rest_bytes = call.query.rest_of(entry.size_bytes)
    name = entry.path.rpartition("/")[2]
    pieces = call.gateway.job_files.read(digest, entry, offset)
    return Pieces(pieces, BYTES, rest_bytes, name)


@ROUTES.add(
    "GET",
    "/jobs/{id}/archive",
    "read",
    "Download a job's files as a tar archive",
    returns=bytes,
    produces=TAR,
    errors=_ELSEWHERE,
    subject=own_job,
)
async def get_job_archive(call: Call[ArchiveQuery, None]) -> Pieces:
    """Download a job's `artifacts`, or one file or folder of them, as a tar archive."""
    await check_may_download(call)
    job_id, files = call.path("id"), call.gateway.files
    digest, entries = await _selected(call.gateway, job_id, call.query.task, call.query.path)
    size_bytes = await beside_loop(lambda: tar_size(entries))
    return Pieces(files.tar(digest, entries), TAR, size_bytes, f"{job_id}.tar")


@ROUTES.add(
    "POST",
    "/jobs/{id}/chunks",
    "read",
    "Download chunks of a job's files",
    returns=bytes,
    produces=BYTES,
    errors=_ELSEWHERE,
    subject=own_job,
)
async def read_job_chunks(call: Call[TaskQuery, ChunksBody]) -> Reply:
    """Download chunks of a job's `artifacts`, for clients that resume or skip unchanged files.

    Start with the digest of the task's `set`. The response is a bundle, as in an upload. It holds
    the first of the requested chunks, as many as fit into a body, and at least one.
    """
    await check_may_download(call)
    files, job_id = call.gateway.job_files, call.path("id")
    record = await files.record(job_id, call.query.task)
    data = await files.chunks(record.set, call.body.digests)
    return Reply(data, headers={"Content-Disposition": "attachment"})


@ROUTES.add(
    "POST",
    "/jobs/{id}/results/chunks",
    "read",
    "Download chunks of the files of several tasks",
    returns=bytes,
    produces=BYTES,
    errors=_ELSEWHERE,
    subject=own_job,
)
async def read_result_chunks(call: Call[ReadQuery, ResultChunksBody]) -> Reply:
    """Download listings or chunks of the `artifacts` of several tasks in one bundle.

    The bundle covers the first of the tasks: as many as fit into a body and take a few seconds, and
    at least one. Of a large listing, it has only the root.
    """
    await check_may_download(call)
    files, job_id = call.gateway.job_files, call.path("id")

    async def read(wanted: WantedChunks) -> bytes:
        record = await files.record(job_id, wanted.task)
        if wanted.digests:
            return await files.chunks(record.set, wanted.digests)
        return await files.listing(record.set, with_data=call.body.with_data)

    data = await files.joined(read, call.body.tasks)
    return Reply(data, headers={"Content-Disposition": "attachment"})


async def _selected(
    gateway: Gateway,
    job_id: str,
    task: int,
    path: str,
    after: str = "",
    limit: int = limits.FILE_SET_ENTRIES,
) -> tuple[str, list[FileEntry]]:
    """Return the artifacts' digest, and the entries at or below a path. Raises NotFound."""
    record = await gateway.job_files.record(job_id, task)
    digest, wanted = record.set, "/".join(names_of(path))
    pages = await ListingPages.open(digest, partial(gateway.files.read, digest))
    entries = await pages.select(wanted, after, limit)
    if wanted and not entries and not await pages.select(wanted, limit=1):
        raise NotFound(
            f"the artifacts of job {job_id} contain no {path}",
            remedy=f"`jobctl job files {job_id}` lists them.",
        )
    return digest, entries
