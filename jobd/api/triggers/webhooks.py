"""The handler for POST /webhooks/{path}: incoming webhooks, each verified by its own scheme."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Literal

import msgspec

from actors import limits
from actors.core.dag import whole_run
from actors.core.job import output_of
from actors.core.job.display.sentence import sentence_of
from actors.core.store.view import View
from actors.core.webhook.holes import as_text
from actors.errors import NotFound
from actors.model import keys
from actors.model.job import Job, Output
from actors.model.run import RUN_TERMINAL, Run
from jobd.api.gateway import Taken
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.large_output import large_output
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import SenderQuery
from jobd.api.routing.route import ANY_TYPE
from jobd.api.triggers.triggers import name_of

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

ROUTES: Final = Routes()


class WebhookReply(msgspec.Struct, frozen=True, omit_defaults=True, kw_only=True):
    """The result of a webhook. With `wait`, it includes the outcome of the job or run.

    If the output is larger than 1 MiB, `output` is null. Get it from `/jobs/{id}/output`.
    `error` says why the work didn't succeed.
    """

    result: Literal["started", "emitted", "ignored"]
    trigger: str
    job_id: str | None = None
    run_id: str | None = None
    event_id: str | None = None
    state: str | None = None
    reason: str | None = None
    output: Any = None
    error: str | None = None


@ROUTES.add(
    "POST",
    "/webhooks/{path}",
    "public",
    "Receive a webhook",
    accepts=(ANY_TYPE,),
    returns=WebhookReply,
    status=202,
    errors=("conflict", "unauthenticated"),
    others=(200,),
    body_limit="WEBHOOK_BYTES",
)
async def receive_webhook(call: Call[SenderQuery, bytes]) -> Reply:
    """Receive a webhook.

    This needs no API token. The request is authenticated over its raw body, using the scheme that
    its trigger specifies. A rejection doesn't give a reason.

    The response is 202 if the webhook started something or emitted an event. It is 200 if an
    earlier request already did so, if the started work has finished, if a filter excluded the
    request, or if the request was a test from the sender. Slack always receives 200, and a slash
    command receives a text reply. A paused trigger responds with 503.
    """
    began_s = asyncio.get_running_loop().time()
    given = {name.lower(): _as_text(value) for name, value in call.headers.items()}
    path = name_of(call.path("path"))
    done = await call.gateway.webhooks.receive(path, given, call.body, call.raw_query)
    if done.answer:
        return Reply(done.answer.encode(), status=200, revision=done.revision)
    if not done.kind:
        return _answer(done, WebhookReply(result="ignored", trigger=done.name), 200)
    fields: dict[str, Any] = {"trigger": done.name, _ID[done.kind]: done.made}
    status = 200 if done.replayed else None
    if done.kind == "event":
        return _answer(done, WebhookReply(result="emitted", **fields), status)
    wait_s = done.wait_ms / 1000 - (asyncio.get_running_loop().time() - began_s)
    if wait_s > 0:
        ended = await (_ended if done.kind == "job" else _run_ended)(call.gateway, done, wait_s)
        status = 200 if ended else status
        fields |= ended
    return _answer(done, WebhookReply(result="started", **fields), status)


def _answer(done: Taken, told: WebhookReply, status: int | None) -> Reply:
    """Return the answer in the manner that its sender understands."""
    value: Any = told
    if done.manner == "message":
        value = {"response_type": "ephemeral", "text": _in_words(told)}
    elif done.manner == "silence":
        value = None
    headers = {"Idempotent-Replayed": "true"} if done.replayed else {}
    status = status if done.manner == "json" else 200
    return Reply(value, status=status, revision=done.revision, headers=headers)


def _in_words(told: WebhookReply) -> str:
    """Return one line, with the output of what has ended below it."""
    made = told.job_id or told.run_id or told.event_id
    line = f"{told.trigger} {told.state or told.result}" + (f" ({made})" if made else "")
    if told.output is None:
        return f"{line}\n{told.error}"[:_MESSAGE_CHARS] if told.error else line
    output = msgspec.json.decode(msgspec.json.encode(told.output))  # a job's is raw
    return f"{line}\n{as_text(output)}"[:_MESSAGE_CHARS]


def _as_text(value: str) -> str:
    """Return a header whose bytes were not UTF-8 as text that can be compared and stored."""
    return value.encode(errors="surrogateescape").decode(errors="replace")


_MESSAGE_CHARS: Final = 3_000
_ID: Final = {"job": "job_id", "pipeline": "run_id", "event": "event_id"}


async def _ended(gateway: Gateway, done: Taken, wait_s: float) -> dict[str, Any]:
    """Wait for the end of a job; {} while it has not come."""
    await gateway.wait_job(done.made, "terminal", wait_s)
    try:
        view = await view_of(gateway, done.made)
    except NotFound:
        return {}
    entry = view.get(keys.job(done.made))
    if entry is None or entry.record.state not in _TERMINAL:
        return {}
    output = output_of(view, done.made, 0)
    value = await _json(gateway, view, done.made, output) if output is not None else None
    job, spec = entry.record, view.get(keys.spec(done.made))
    return _outcome(job, value, sentence_of(view, done.made, job, spec.record) if spec else "")


async def _json(gateway: Gateway, view: View, job_id: str, output: Output) -> msgspec.Raw | None:
    """Return an output as it was written, None where it is too large for an answer."""
    if output.json is not None:
        return msgspec.Raw(output.json)
    if output.size_bytes > limits.CONTENT_BYTES:
        return None
    found = await large_output(gateway, view, job_id, 0)
    if isinstance(found, Path):
        return msgspec.Raw(await asyncio.to_thread(found.read_bytes))
    return msgspec.Raw(b"".join([piece async for piece in found]))


async def _run_ended(gateway: Gateway, done: Taken, wait_s: float) -> dict[str, Any]:
    """Wait for the end of a run; {} while it has not come."""
    await gateway.pipelines.wait(done.made, wait_s)
    entry = gateway.view.get(keys.run(done.made))
    if entry is None or entry.record.state not in RUN_TERMINAL:
        return {}
    run = whole_run(gateway.view, entry.record)
    return _outcome(run, run.outputs, run.detail or run.reason)


def _outcome(work: Job | Run, output: Any, why: str) -> dict[str, Any]:
    error = None if work.state.startswith("succeeded") else why or work.state
    return {"state": work.state, "reason": work.reason, "output": output, "error": error}


_TERMINAL: Final = ("succeeded", "failed", "cancelled", "expired")
