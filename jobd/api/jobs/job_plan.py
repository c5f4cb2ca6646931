"""The handler for POST /jobs/plan: a dry run that shows how a spec would be read and run."""

from __future__ import annotations

from typing import Any, Final

from actors.core.job.applied import already_applied
from actors.core.spec import job_schema
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning
from jobd.api.base.problem import places_of
from jobd.api.base.stamp import stamp_or_none
from jobd.api.jobs.applying import applying_of
from jobd.api.jobs.jobs import EXAMPLE, YAML, read_spec
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.private_variables import may_compare
from jobd.api.routing.query import ReadQuery
from jobd.api.routing.route import JSON
from jobd.api.view_builders.fires import cron_preview
from jobd.api.view_builders.jobs import normal_form
from jobd.api.views.job_views import Plan

ROUTES: Final = Routes()


@ROUTES.add(
    "POST",
    "/jobs/plan",
    "read",
    "Preview how a job would run",
    accepts=(JSON, *YAML),
    content=job_schema,
    example=EXAMPLE,
    returns=Plan,
    errors=("invalid_spec",),
)
async def plan_job(call: Call[ReadQuery, bytes]) -> Reply:
    """Return what would happen if the spec were submitted now, without submitting it."""
    warnings: list[SpecWarning] = []
    spec = await read_spec(call.body, call.clock(), warnings)
    shown = normal_form(spec)
    applying = await applying_of(call, spec) if may_compare(call.principal, shown) else None
    applied = applying and already_applied(call.gateway.view, applying)
    outlook = call.gateway.forecast(spec)
    return Reply(
        Plan(
            spec=shown,
            state=outlook["state"],
            due_at=stamp_or_none(outlook["due_ms"]),
            fits=_fits(spec, outlook),
            reasons=outlook["reasons"],
            nodes=outlook["nodes"],
            cron=await cron_preview(spec.trigger.recurrence, spec.name, call.clock()),
            warnings=places_of(warnings),
            applied_job=applied.job if applied else None,
        )
    )


def _fits(spec: JobSpec, outlook: dict[str, Any]) -> bool:
    if spec.placement.pool is not None:
        return not any("pool" in reason for reason in outlook["reasons"])
    return any(not node["reasons"] for node in outlook["nodes"])
