"""The handler for POST /jobs/plan: a dry run that shows how a spec would be read and run."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.core.spec import job_schema
from actors.model.spec import JobSpec
from jobd.api.base.stamp import Stamp, stamp_or_none
from jobd.api.jobs.jobs import EXAMPLE, YAML, read_spec
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.query import ReadQuery
from jobd.api.routing.route import JSON, Route
from jobd.api.views.fire_views import CronPreview, cron_preview
from jobd.api.views.job_views import normal_form


class Plan(msgspec.Struct, frozen=True):
    """A normalized spec, and what would happen if it were submitted now.

    `fits` is true if some node, or the job's pool, has room for an attempt. `due_at` is null for a
    schedule that would never run. `reasons` and `nodes` are the same as in a job's explanation.
    `cron` is null unless the spec has a cron trigger.
    """

    spec: dict[str, Any]
    state: str
    due_at: Stamp | None
    fits: bool
    reasons: list[dict[str, Any]]
    nodes: list[dict[str, Any]]
    cron: CronPreview | None = None


async def plan_job(call: Call[ReadQuery, bytes]) -> Reply:
    """Return what would happen if the spec were submitted now, without submitting it."""
    spec = await read_spec(call.body, call.clock())
    outlook = call.gateway.forecast(spec)
    return Reply(
        Plan(
            spec=normal_form(spec),
            state=outlook["state"],
            due_at=stamp_or_none(outlook["due_ms"]),
            fits=_fits(spec, outlook),
            reasons=outlook["reasons"],
            nodes=outlook["nodes"],
            cron=await cron_preview(spec.trigger.recurrence, spec.name, call.clock()),
        )
    )


def _fits(spec: JobSpec, outlook: dict[str, Any]) -> bool:
    if spec.placement.pool is not None:
        return not any("pool" in reason for reason in outlook["reasons"])
    return any(not node["reasons"] for node in outlook["nodes"])


ROUTES: Final = (
    Route(
        "POST",
        "/jobs/plan",
        "read",
        plan_job,
        "Preview how a job would run",
        query=ReadQuery,
        body=bytes,
        accepts=(JSON, *YAML),
        content=job_schema,
        example=EXAMPLE,
        returns=Plan,
        errors=("invalid_spec",),
    ),
)
