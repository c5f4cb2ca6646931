"""Handlers for /jobs/{id}/calls: record and list the calls of a durable function."""

from __future__ import annotations

from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from actors import limits
from actors.core.job.children.calls import has_slept
from actors.core.job.output import is_withheld, output_of, text_of_output
from actors.core.store.view import View
from actors.errors import Forbidden, InvalidSpec, NotFound, Problem
from actors.model import keys
from actors.model.call import CallRecord
from actors.model.job import TERMINAL
from actors.model.spec import JobSpec
from jobd.api.base.problem import Place, places_of
from jobd.api.base.stamp import stamp
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.fit import fit_warnings
from jobd.api.jobs.jobs import EXAMPLE
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import make_cursor, read_number
from jobd.api.routing.declaration import Routes
from jobd.api.routing.principal import LOCAL
from jobd.api.routing.query import ChangeQuery, ListQuery, Wait, wait_seconds
from jobd.api.routing.submitter import permitted
from jobd.api.view_builders.jobs import find_job
from jobd.api.views.job_views import CallPage, CallView

_Ordinal = Annotated[int, Meta(ge=1, lt=2**31)]
_Short = Annotated[str, Meta(max_length=64)]

ROUTES: Final = Routes()


class CallBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A call by an attempt. `action` is the spec of a child, or the milliseconds of a sleep.

    For a step, `action` is its name, and `outcome` is the JSON text of its result or exception.
    `digest` stands for the called function and its arguments. `options` has a digest for each key
    of the spec that the child can see. Jobs that began under JobD 0.3.0 don't record options.
    """

    attempt: _Ordinal
    number: _Ordinal
    digest: _Short
    action: dict[str, Any] | Annotated[int, Meta(ge=0, le=limits.DURATION_MS)] | _Short
    options: Annotated[dict[_Short, _Short], Meta(max_length=32)] = {}
    outcome: Annotated[str, Meta(min_length=1)] = "null"
    has_raised: bool = False


class CallList(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The list starts at the call `first`. `wait` delays it until that call's child has finished.

    With `outputs`, the list includes the results of the children, and its pages may be shorter.
    """

    first: _Ordinal = 1
    wait: Wait | None = None
    outputs: bool = False


@ROUTES.add(
    "POST",
    "/jobs/{id}/calls",
    "run",
    "Record a call of a durable function",
    example={"attempt": 1, "number": 1, "digest": "9f86d081", "action": EXAMPLE},
    returns=CallView,
    errors=("invalid_spec", "conflict"),
)
async def record_call(call: Call[ChangeQuery, CallBody]) -> Reply:
    """Record a call of a durable function, and submit its child. This needs the attempt's token.

    If the number already has a call, the response describes that call, and nothing changes.
    """
    body, job_id, gateway = call.body, call.path("id"), call.gateway
    attempt = keys.attempt(job_id, 0, body.attempt)
    await view_of(gateway, job_id)
    if call.principal.attempt != attempt and call.principal.token_id != LOCAL.token_id:
        raise Forbidden(
            f"only attempt {body.attempt} of job {job_id} can record its calls",
            remedy="use the token that JobD gives to the job, and don't set JOBD_TOKEN or JOBD_URL",
        )
    action, warnings = await _action(call)
    has_priority = isinstance(body.action, dict) and body.action.get("priority") is not None
    await gateway.jobs.record_call(
        attempt, body.number, body.digest, body.options, action, has_priority=has_priority
    )
    made = _find(gateway.view, job_id, body.number)
    shown = _view(gateway.view, job_id, body.number, made, call.clock(), outputs=True)
    return Reply(replace(shown, warnings=warnings))


async def _action(
    call: Call[ChangeQuery, CallBody],
) -> tuple[JobSpec | CallRecord | int, list[Place]]:
    body = call.body
    if isinstance(body.action, str):
        step = CallRecord(body.action, body.digest, options=body.options)
        return replace(step, outcome=body.outcome, has_raised=body.has_raised), []
    return (body.action, []) if isinstance(body.action, int) else await _child(call, body.action)


async def _child(call: Call[Any, Any], written: dict[str, Any]) -> tuple[JobSpec, list[Place]]:
    body = msgspec.json.encode(written)
    spec, found, *_ = await call.gateway.jobs.specs.read(
        call.principal.token_id, body, call.clock()
    )
    if spec.trigger.defines:
        text = "a call of a durable function can't create a schedule or a trigger"
        raise InvalidSpec([Problem("$.trigger", 0, 0, text)])
    if spec.idempotency_key is not None:
        text = "a durable function already submits each child once; to share results, use cache"
        raise InvalidSpec([Problem("$.idempotency", 0, 0, text)])
    spec = permitted(call, spec)
    return spec, places_of(found + fit_warnings(call.gateway, spec), spec.ignore)


@ROUTES.add(
    "GET", "/jobs/{id}/calls", "read", "List the calls of a durable function", returns=CallPage
)
async def list_calls(call: Call[CallList, None]) -> Reply:
    """List the children, steps and sleeps of a durable function. The history doesn't keep them."""
    job_id, query, view = call.path("id"), call.query, call.gateway.view
    await view_of(call.gateway, job_id)
    first = read_number(query) or query.first
    if query.wait is not None and (entry := view.get(keys.call(job_id, first))) is not None:
        await call.gateway.wait_job(entry.record.job, "terminal", wait_seconds(query.wait))
    items: list[CallView] = []
    size = 0
    while (entry := view.get(keys.call(job_id, number := first + len(items)))) is not None:
        if len(items) == query.limit or size >= limits.CONTENT_BYTES:
            return Reply(CallPage(items, make_cursor(str(number), query)))
        items.append(_view(view, job_id, number, entry.record, call.clock(), outputs=query.outputs))
        size += len(items[-1].output_json or "")
    return Reply(CallPage(items, None))


def _find(view: View, job_id: str, number: int) -> CallRecord:
    if (entry := view.get(keys.call(job_id, number))) is None:
        raise NotFound(f"job {job_id} has been deleted")
    return entry.record


def _view(
    view: View, job_id: str, number: int, call: CallRecord, now_ms: int, *, outputs: bool
) -> CallView:
    shown = CallView(
        number=number,
        name=call.name,
        digest=call.digest,
        job=call.job or None,
        options=call.options,
    )
    if call.outcome:
        return replace(
            shown,
            state="failed" if call.has_raised else "succeeded",
            output_bytes=len(call.outcome.encode()),
            output_json=call.outcome if outputs else None,
        )
    if not call.job:
        parent = find_job(view, job_id).record
        if parent.state in TERMINAL:
            state = "cancelled" if parent.awaits == number else "succeeded"
        else:
            state = "succeeded" if has_slept(parent, number, call, now_ms) else "scheduled"
        return replace(shown, state=state, wake_at=stamp(call.wake_ms))
    if (child := view.get(keys.job(call.job))) is None:
        return shown
    if child.record.tasks == 1 and (output := output_of(view, call.job, 0)) is not None:
        text = text_of_output(view, call.job, 0, output) if outputs else None
        shown = replace(shown, output_bytes=output.size_bytes, output_json=text and text.decode())
    return replace(shown, state=child.record.state, withheld=is_withheld(view, call.job, 0))
