"""Describe a job together with its result, whose form doesn't depend on its size."""

from __future__ import annotations

import base64
import re
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from functools import partial
from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.job.output import output_of, text_of_output
from actors.core.store.view import View
from actors.errors import JobdError
from actors.model.job import TERMINAL
from jobd.api.history.callers import own_job
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.large_output import in_one_piece, large_output, result_file
from jobd.api.jobs.withheld_files import check_may_see_output
from jobd.api.routing.call import Call, Pieces, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.file_pieces import pieces_from
from jobd.api.routing.query import ReadQuery, Wait, wait_seconds
from jobd.api.routing.route import JSON
from jobd.api.routing.waiter import wait_for_job
from jobd.api.view_builders.jobs import find_job
from jobd.api.views.job_views import CallOutcome

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_Bytes = AsyncGenerator[bytes, None]
# A job writes each tag of `actors/core/python/tags.py` in one way, and no string can contain it.
_SMALL_BYTES: Final = re.compile(rb'\{"jobd\.value":"byte(?:s|array)","base64":("[^"]*")\}')
_IN_FILE: Final = re.compile(
    rb'(?:\{"jobd\.value":"(bytes|bytearray|json)")?,"jobd\.file":("[0-9a-f]{64}/(?:[^"\\]|\\.)+")\}'
)
_FLOATS: Final = {b"nan": b'"NaN"', b"inf": b'"Infinity"', b"-inf": b'"-Infinity"'}
_FLOAT: Final = re.compile(rb'\{"jobd\.value":"float","text":"(nan|-?inf)"\}')
_ANY_TAG: Final = b'{"jobd.value":'
_WARNING: Final = (
    b',"warning":"the result has values that JSON lacks, as objects with the key jobd.value; '
    b'have the function convert them, for example with tolist(), to_dict() or read_bytes()"'
)
_TAG_BYTES: Final = 2 * limits.INLINE_VALUE_BYTES  # no tag is longer

ROUTES: Final = Routes()


class OutcomeQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `wait`, the response is delayed until the job has finished or the time is up."""

    wait: Wait | None = None


@ROUTES.add(
    "GET",
    "/jobs/{id}/outcome",
    "read",
    "Get a job's state and its whole result",
    returns=CallOutcome,
    others=(202,),
    subject=own_job,
)
async def get_outcome(call: Call[OutcomeQuery, None]) -> Reply | Pieces:
    """Return a job's state with its whole result. The status is 202 until the job has finished."""
    job_id = call.path("id")
    wait_s = None if call.query.wait is None else wait_seconds(call.query.wait)
    await wait_for_job(call, job_id, "terminal", wait_s)
    await check_may_see_output(call)
    return await outcome_of(call.gateway, job_id)


async def outcome_of(gateway: Gateway, job_id: str) -> Reply | Pieces:
    """Return the outcome of a job. Raises NotFound."""
    view = await view_of(gateway, job_id)
    job = find_job(view, job_id).record
    known = CallOutcome(job_id, job.state, gateway.job_index.retried_by(job_id))
    if job.state not in TERMINAL:
        return Reply(known, status=202)
    if job.state != "succeeded":
        return Reply(replace(known, error=job.detail or job.reason or job.state), status=200)
    if job.tasks > 1:
        return Reply(replace(known, error="each of its tasks has a result of its own"), status=200)
    pieces = _with_result(gateway, view, known)
    try:
        first, second = await anext(pieces), await anext(pieces, b"")
    except JobdError as error:  # a problem document would lack the id
        return Reply(replace(known, error=f"its result can't be read: {error.message}"), status=200)
    return Pieces(_after(first + second, pieces), JSON, None) if second else Reply(first, 200)


async def _with_result(gateway: Gateway, view: View, known: CallOutcome) -> _Bytes:
    """Yield a response, in a single piece if it is small."""
    output = output_of(view, known.id, 0)
    text = b"null" if output is None else text_of_output(view, known.id, 0, output)
    found = in_one_piece(text) if text else await large_output(gateway, view, known.id, 0)
    stored = found if isinstance(found, AsyncGenerator) else pieces_from(found, 0)
    unsent = bytearray(msgspec.json.encode(known)[:-1] + b',"result":')
    tail, has_tags = b"", False
    async with aclosing(with_files(stored, partial(_read, gateway, known.id))) as pieces:
        async for piece in pieces:
            if len(unsent) >= limits.FILE_CHUNK_BYTES // 4:
                yield bytes(unsent)
                unsent.clear()
            unsent += piece
            has_tags |= _ANY_TAG in (tail := tail[-len(_ANY_TAG) :] + piece)
    yield bytes(unsent + (_WARNING if has_tags else b"") + b"}")


async def _read(gateway: Gateway, job_id: str, name: str) -> _Bytes:
    digest, entry = await result_file(gateway, job_id, 0, name)
    async with aclosing(gateway.job_files.read(digest, entry, 0)) as pieces:
        async for piece in pieces:
            yield piece


async def _after(first: bytes, others: _Bytes) -> _Bytes:
    async with aclosing(others):
        yield first
        async for piece in others:
            yield piece


async def with_files(
    text: _Bytes, read: Callable[[str], _Bytes], *, is_file: bool = False
) -> _Bytes:
    """Yield a result with the contents of the files that it names, in plain JSON if possible."""
    rest, has_ended = b"", False
    async with aclosing(text):
        while not has_ended:
            has_ended = (piece := await anext(text, None)) is None
            rest, start = _SMALL_BYTES.sub(rb"\1", rest + (piece or b"")), 0
            rest = _FLOAT.sub(lambda tag: _FLOATS[tag[1]], rest)
            for tag in _IN_FILE.finditer(rest):
                if tag[1] == b"json" and is_file:  # such a file could name itself
                    continue
                yield rest[start : tag.start()]
                start, data = tag.end(), read(msgspec.json.decode(tag[2]))
                if tag[1] == b"json":
                    value = with_files(data, read, is_file=True)
                else:
                    value = _as_base64(data, *((b'"', b'"') if tag[1] else (b',"base64":"', b'"}')))
                async with aclosing(value):
                    async for part in value:
                        yield part
            end = len(rest) if has_ended else max(start, len(rest) - _TAG_BYTES)
            yield rest[start:end]
            rest = rest[end:]


async def _as_base64(data: _Bytes, before: bytes, after: bytes) -> _Bytes:
    yield before
    rest = b""
    async with aclosing(data):
        async for piece in data:
            rest += piece
            whole = len(rest) - len(rest) % 3
            yield base64.b64encode(rest[:whole])
            rest = rest[whole:]
    yield base64.b64encode(rest) + after
