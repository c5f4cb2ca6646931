"""The handler that approves or rejects a gate of a run."""

from __future__ import annotations

from typing import Final

import msgspec

from jobd.api.history.past_runs import check_present, summary_of
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery
from jobd.api.view_builders.runs import run_detail
from jobd.api.views.run_views import RunDetail

ROUTES: Final = Routes()


class GateBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The decision to approve or reject a gate."""

    approve: bool
    comment: str = ""


@ROUTES.add(
    "POST",
    "/runs/{id}/gates/{step}",
    "run",
    "Approve or reject a gate",
    example={"approve": True, "comment": "looks good"},
    returns=RunDetail,
    errors=("conflict",),
)
async def answer_gate(call: Call[ChangeQuery, GateBody]) -> Reply:
    """Approve or reject a gate that a run is waiting at."""
    run_id = call.path("id")
    await check_present(call.gateway, run_id)
    revision = await call.gateway.pipelines.answer(
        run_id,
        call.path("step"),
        approve=call.body.approve,
        comment=call.body.comment,
        principal=call.principal.token_id,
    )
    run = await summary_of(call.gateway, run_id)
    detail = run_detail(call.gateway.view, run, is_narrow=call.principal.is_narrow)
    return Reply(detail, revision=revision)
