"""Handlers for /filesets: upload the files that jobs name in `files`."""

from __future__ import annotations

from collections.abc import AsyncIterator
from typing import Annotated, Any, Final, Literal

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.files.bundle import bundle, unbundle
from actors.core.files.holders import record_of
from actors.core.files.listing import digest_of, is_digest, read_root
from actors.core.files.port import Missing
from actors.core.files.references import no_such_set, times_of
from actors.core.files.times import with_times
from actors.errors import InvalidInput, NotFound, TooLarge
from actors.files.holdings import Guard
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.grants import any_app
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.routing.validity import Validity

_BYTES: Final = "application/octet-stream"
_COPYING_S: Final = 5.0  # until a request reports the progress of the copy

ROUTES: Final = Routes()


class SkippedFile(msgspec.Struct, frozen=True):
    """A member of an archive that was left out, and why."""

    path: str
    reason: str


class FileSetView(msgspec.Struct, frozen=True, kw_only=True):
    """The state of an upload. A job can name the set as `{set: DIGEST}` once it is `stored`.

    While it is `incomplete`, `missing` lists the chunks to send next, and `missing_bytes` counts
    all that are known to be missing. While it is `copying`, other voters have `copied_bytes` of it.

    `times` is the digest of a stored set's modification times, and is empty if it has none. It is
    null if you can't send any. `added_bytes` is the part of the request that the node lacked.
    """

    set: str
    state: Literal["incomplete", "copying", "stored"]
    files: int = 0
    size_bytes: int = 0
    missing: list[str] = []
    missing_bytes: int = 0
    copied_bytes: int = 0
    skipped: list[SkippedFile] = []
    times: str | None = None
    added_bytes: int = 0


class SendQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which of the chunks is not a part of the set."""

    times: Annotated[
        str, msgspec.Meta(description="The digest of the chunk with the modification times.")
    ] = ""


def _digest(call: Call[Any, Any]) -> str:
    digest = call.path("digest")
    if not is_digest(digest):
        raise InvalidInput(f"{digest[:80]!r} is not a SHA-256 digest in lower-case hexadecimal")
    return digest


def _guard(call: Call[ChangeQuery, Any]) -> Guard:
    return Validity(call.gateway.view, call.principal, call.clock).guard


@ROUTES.add(
    "POST",
    "/filesets",
    "run",
    "Upload a tar archive as a file set",
    accepts=("application/x-tar", "application/gzip", _BYTES),
    body_limit="FILE_SET_BYTES",
    returns=FileSetView,
    status=201,
    errors=("conflict",),
)
async def upload_archive(call: Call[ChangeQuery, AsyncIterator[bytes]]) -> Reply:
    """Upload a tar archive, plain or compressed with gzip, as a file set.

    The response names the set, which is then on a majority of the voters. Special files are left
    out and listed in `skipped`. Paths and links that lead outside the archive are rejected.
    """
    files = call.gateway.files
    packed = await files.take_archive(call.body, _guard(call))
    digest, count, size_bytes = msgspec.structs.astuple(packed.summary)
    await files.make_durable(digest)
    return Reply(
        FileSetView(
            set=digest,
            state="stored",
            files=count,
            size_bytes=size_bytes,
            copied_bytes=size_bytes,
            skipped=[SkippedFile(*each) for each in packed.skipped[: limits.LIST_ITEMS]],
        )
    )


@ROUTES.add(
    "PUT",
    "/filesets/{digest}",
    "run",
    "Start, resume or complete the upload of a file set",
    returns=FileSetView,
    counted=True,
    errors=("conflict", "too_large"),
    subject=any_app,
)
async def put_file_set(call: Call[ChangeQuery, None]) -> Reply:
    """Start, resume or complete the upload of a file set.

    Repeat this request until the state is `stored`, and send the `missing` chunks to the same node
    in between. A stored set is on a majority of the voters. It is kept for a day, and for as long
    as a job, schedule, trigger or pipeline refers to it.

    A narrow token with a grant for an app must send every chunk, and then its call, to one node.
    """
    return Reply(await _state_of(call, _digest(call)))


@ROUTES.add(
    "POST",
    "/filesets/{digest}/send",
    "run",
    "Upload a small file set, or a small change, in one request",
    accepts=(_BYTES,),
    returns=FileSetView,
    counted=True,
    errors=("conflict", "too_large"),
    subject=any_app,
)
async def send_file_set(call: Call[SendQuery, bytes]) -> Reply:
    """Start an upload with a bundle of the chunks that the node probably lacks.

    The node takes those that the set is missing, and ignores the others. If the set is then stored,
    it gets the `times`. Otherwise, continue as after `PUT /filesets/{digest}`.
    """
    digest, added_bytes = _digest(call), 0
    chunks = dict(await call.gateway.files.threads.run(unbundle, call.body))
    times = chunks.get(call.query.times, b"")
    if len(times) > limits.FILE_TIMES_BYTES:
        raise TooLarge(f"the times exceed {limits.FILE_TIMES_BYTES} bytes (FILE_TIMES_BYTES)")
    while True:  # the root names the pages, and those name the files' chunks
        state = await _state_of(call, digest)
        wanted = bundle((chunk, chunks.pop(chunk)) for chunk in state.missing if chunk in chunks)
        if not wanted:
            break
        await _add(call, digest, wanted)
        added_bytes += len(wanted)
    if times and state.state == "stored" and state.times not in (None, call.query.times):
        await _put_times(call, digest, times)
        state = replace(state, times=call.query.times)
    return Reply(replace(state, added_bytes=added_bytes))


async def _state_of(call: Call[ChangeQuery, Any], digest: str) -> FileSetView:
    """Pin a set, store it if it is complete, and return its state."""
    files = call.gateway.files
    if call.principal.is_narrow:
        unsent = await files.narrow.missing(call.principal.token_id, digest)
        if unsent.digests:
            return _incomplete(digest, unsent)
    await call.gateway.barrier()  # another node may have evicted its copy just now
    if not files.durability.is_reached(digest) or files.holdings.is_held(digest):
        missing = await files.receive(digest, _guard(call), rereads=True)
        if missing.digests:
            return _incomplete(digest, missing)
    copy = await files.durability.advance(digest, _COPYING_S)
    record = record_of(call.gateway.view, digest)
    if record is None:
        raise no_such_set(digest)
    times = times_of(call.gateway.view, digest) if call.principal.scopes else None
    times_digest = None
    if times is not None:
        times_digest = digest_of(times) if times else ""
    return FileSetView(
        set=digest,
        state="stored" if copy.task.done() else "copying",
        files=record.files,
        size_bytes=record.size_bytes,
        copied_bytes=record.size_bytes if copy.task.done() else copy.done_bytes,
        times=times_digest,
    )


def _incomplete(digest: str, missing: Missing) -> FileSetView:
    summary = missing.summary
    return FileSetView(
        set=digest,
        state="incomplete",
        files=summary.files if summary is not None else 0,
        size_bytes=summary.size_bytes if summary is not None else 0,
        missing=missing.digests,
        missing_bytes=missing.size_bytes,
    )


@ROUTES.add(
    "POST",
    "/filesets/{digest}/chunks",
    "run",
    "Send missing chunks of a file set",
    accepts=(_BYTES,),
    status=204,
    counted=True,
    errors=("conflict",),
    subject=any_app,
)
async def add_chunks(call: Call[ChangeQuery, bytes]) -> Reply:
    """Send chunks that the node has reported as missing from a file set.

    The body is a sequence of chunks, each preceded by its SHA-256 digest (32 bytes) and its length
    (4 bytes, big-endian).
    """
    await _add(call, _digest(call), call.body)
    return Reply()


async def _add(call: Call[ChangeQuery, bytes], digest: str, chunks: bytes) -> None:
    narrow_token = call.principal.token_id if call.principal.is_narrow else ""
    await call.gateway.files.add(digest, chunks, narrow_token)


@ROUTES.add(
    "PUT",
    "/filesets/{digest}/times",
    "run",
    "Set the modification times of a file set",
    accepts=(_BYTES,),
    body_limit="FILE_TIMES_BYTES",
    status=204,
)
async def put_file_times(call: Call[ChangeQuery, bytes]) -> Reply:
    """Replace the modification times that jobs find on the files of a stored set.

    The body is a MessagePack array, compressed with zlib. For each entry of the listing, it has the
    difference from the previous entry's time in nanoseconds. The first counts from 1970.
    """
    await _put_times(call, _digest(call), call.body)
    return Reply()


async def _put_times(call: Call[ChangeQuery, bytes], digest: str, times: bytes) -> None:
    files = call.gateway.files
    await files.threads.run(with_times, await files.entries(digest), times)
    await call.gateway.put_file_times(digest, times)


@ROUTES.add(
    "GET",
    "/filesets/{digest}/listing/{chunk}",
    "run",
    "Download part of the listing of a file set",
    returns=bytes,
    produces=_BYTES,
    errors=("node_unreachable",),
)
async def get_listing_chunk(call: Call[ReadQuery, None]) -> Reply:
    """Download the root or a page of the listing of a file set that was uploaded.

    The root has the digest of the set. Clients compare the listing with a job's artifacts, to find
    the files that the job has changed. The contents of files are not served.
    """
    digest, chunk, files = _digest(call), call.path("chunk"), call.gateway.files
    record = record_of(call.gateway.view, digest)
    if record is None or record.copies != "majority":
        raise no_such_set(digest)
    (data,) = [each async for each in files.read(digest, [digest])]
    if chunk != digest:
        if chunk not in dict(read_root(digest, data).pages):
            raise NotFound(f"the listing of the file set has no chunk {chunk[:80]!r}")
        (data,) = [each async for each in files.read(digest, [chunk])]
    return Reply(data, headers={"Content-Disposition": "attachment"})
