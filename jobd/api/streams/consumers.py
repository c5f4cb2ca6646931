"""Handlers for jobs that consume topics: commit their records, and redrive dead letters."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec
from msgspec import Meta

from actors.errors import Conflict
from actors.model.ids import ID_RE
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery
from jobd.api.views.group_views import Redriven

ROUTES: Final = Routes()


class BatchCommit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request to commit a job's records. `token` is the attempt's JOBD_STREAM_TOKEN.

    `offset` is the offset of the last processed record, and defaults to the end of the batch.
    """

    token: Annotated[str, Meta(pattern=f"^{ID_RE.pattern}:[0-9]{{1,9}}$")]
    offset: Annotated[int, Meta(ge=0, le=2**53)] | None = None


@ROUTES.add(
    "POST",
    "/jobs/{id}/commit",
    "run",
    "Commit the records of a running job",
    example={"token": "01kb7x3m9q5t2v8w4y6z0a1c2d:1", "offset": 41},
    status=204,
    errors=("conflict",),
)
async def commit_batch(call: Call[ChangeQuery, BatchCommit]) -> Reply:
    """Commit some or all of a running job's records, so that they aren't redelivered if it fails.

    The request is rejected if the attempt has finished or has been abandoned.
    """
    job_id, _, attempt = call.body.token.partition(":")
    if job_id != call.path("id"):
        raise Conflict(f"the token belongs to job {job_id}")
    revision = await call.gateway.consumers.commit(job_id, int(attempt), call.body.offset)
    return Reply(revision=revision)


@ROUTES.add(
    "POST",
    "/streams/{topic}/groups/{group}/redrive",
    "write",
    "Process a group's dead letters again",
    returns=Redriven,
    errors=("conflict",),
)
async def redrive_group(call: Call[ChangeQuery, None]) -> Reply:
    """Send a consumer group's current dead letters to its trigger again, once each.

    Nothing is added to the topic, so other groups don't see the records twice. You can safely
    repeat the request.
    """
    found = await call.gateway.consumers.redrive(call.path("topic"), call.path("group"))
    return Reply(Redriven(*found))
