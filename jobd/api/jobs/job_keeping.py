"""Handlers that keep a job with its files beyond the usual ages and limits."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms, duration_text
from actors.errors import InvalidInput
from jobd.api.history.past_jobs import view_of
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery

_Duration = Annotated[str, Meta(max_length=32, extra_json_schema={"pattern": DURATION_PATTERN})]

ROUTES: Final = Routes()


class KeepBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """How long to keep the job from now on, such as `90d`. By default, there is no end."""

    duration: _Duration | None = None


@ROUTES.add(
    "POST", "/jobs/{id}/keep", "write", "Keep a job and its files", status=204, errors=("conflict",)
)
async def keep_job(call: Call[ChangeQuery, KeepBody]) -> Reply:
    """Keep a job with its artifacts, folders, checkpoints and logs, even if a disk runs short.

    This replaces an earlier request, but never shortens the usual ages. A step keeps its run's
    record too.
    """
    text, keep_ms = call.body.duration, None
    if text is not None and not 0 < (keep_ms := duration_ms(text) or 0) <= limits.DURATION_MS:
        raise InvalidInput(
            f"{text!r} is not a valid duration",
            remedy=f"Give a duration such as 90d, up to {duration_text(limits.DURATION_MS)}. "
            "Without a duration, the job is kept for good.",
        )
    return Reply(revision=await call.gateway.retention.keep(await _known(call), keep_ms))


@ROUTES.add("DELETE", "/jobs/{id}/keep", "write", "Stop keeping a job", status=204)
async def unkeep_job(call: Call[ChangeQuery, None]) -> Reply:
    """Let the usual ages and limits apply to a kept job again, which may delete it at once."""
    return Reply(revision=await call.gateway.retention.end_keep(await _known(call)))


async def _known(call: Call[ChangeQuery, KeepBody] | Call[ChangeQuery, None]) -> str:
    if not call.gateway.job_files.has_results(job_id := call.path("id")):
        await view_of(call.gateway, job_id)
    return job_id
