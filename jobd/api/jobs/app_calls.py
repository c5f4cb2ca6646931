"""Handlers that call a function of a deployed app by its name."""

from __future__ import annotations

import hashlib
from collections.abc import AsyncIterator
from functools import partial
from typing import Annotated, Any, Final, cast

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from actors import limits
from actors.core.files.listing import check_path
from actors.core.job.apps.deployed import Deployed, candidates_for, filled_in, first_fitting
from actors.core.job.waiting.priority import URGENT
from actors.core.python.own_keys import hidden_from_limits
from actors.core.python.tags import FILE, TAG
from actors.core.python.variables import ARGUMENT_FILES
from actors.core.security.sign_ins import continues
from actors.core.security.succession import key_owner
from actors.core.spec.job import parse_job
from actors.core.store.state import State
from actors.errors import Busy, Conflict, Forbidden, InvalidInput
from actors.model import keys
from actors.model.app import AppCall
from actors.model.idempotency import IdempotencyKey, hash_key
from actors.model.job import OWNER
from actors.model.job_files import FileSource
from actors.model.keys import Key
from actors.model.spec import JobSpec
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.base.reading import read_text
from jobd.api.gateway import Submitted
from jobd.api.jobs.jobs import accepted
from jobd.api.jobs.outcome import outcome_of
from jobd.api.routing.call import Call, Pieces, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.grants import named
from jobd.api.routing.job_records import find_record
from jobd.api.routing.query import ChangeQuery, Wait, wait_seconds
from jobd.api.routing.route import ANY_TYPE, decode_body
from jobd.api.routing.submitter import claiming_attempt, permitted, submitter_of
from jobd.api.routing.validity import Validity
from jobd.api.routing.waiter import wait_for_job
from jobd.api.views.job_views import Accepted, CallOutcome

_Short = Annotated[str, Meta(min_length=1, max_length=200)]

ROUTES: Final = Routes()


class FunctionCall(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The arguments and options of a call. `delay` is a duration such as `10m`, and `at` a time.

    `expires` is the duration for which the call may wait to start. It replaces the function's.

    A call with the `idempotency_key` of an earlier call of the function returns that call for a
    day. Each narrow token has its own keys.

    `files` is the file set with the arguments that the Python library has moved to files.
    Django's backend describes its task in `context`.
    """

    args: list[Any] = []
    kwargs: dict[str, Any] = {}
    delay: _Short | None = None
    at: _Short | None = None
    expires: _Short | None = None
    idempotency_key: _Short | None = None
    queue: _Short | None = None
    priority: int | None = None
    labels: dict[str, str] = {}
    context: dict[str, Any] = {}
    files: Annotated[str, Meta(pattern="^[0-9a-f]{64}$")] | None = None


class CallQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The response is delayed until the call has finished, but for no longer than `wait`."""

    wait: Wait = "30s"


class FileCallQuery(CallQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`call` is the JSON of the other arguments and the options, as in a call without a file."""

    call: str = "{}"
    filename: _Short | None = None


_Calling = Call[Any, FunctionCall]


@ROUTES.add(
    "POST",
    "/apps/{name}/functions/{function}",
    "run",
    "Call a function of an app",
    example={"args": [["a text"]]},
    returns=Accepted,
    status=202,
    repeatable=True,
    headers=("Location",),
    errors=("invalid_spec", "conflict"),
    subject=named("app"),
)
async def call_function(call: Call[ChangeQuery, FunctionCall]) -> Reply:
    """Call a function of an app. The response is 202 once the job is stored durably.

    The job runs the version that is current when its attempt starts, and acts as the deployer. To
    get its result, request `GET /jobs/{id}/outcome?wait=60s`. A narrow token can set neither
    `labels` nor an urgent priority, and can name only `files` that it has uploaded to this node.
    """
    return accepted(await _submit(call))


@ROUTES.add(
    "POST",
    "/apps/{name}/call/{function}",
    "run",
    "Call a function of an app, and return its result",
    example={"args": [["a text"]]},
    returns=CallOutcome,
    status=202,
    repeatable=True,
    headers=("Location",),
    errors=("invalid_spec", "conflict"),
    subject=named("app"),
)
async def call_and_wait(call: Call[CallQuery, FunctionCall]) -> Reply:
    """Call a function of an app, and return its result, whatever its size.

    If the wait ends first, the status is 202, and `GET /jobs/{id}/outcome` continues the wait.
    Otherwise the request is like `POST /apps/{name}/functions/{function}`.
    """
    wait_s = wait_seconds(call.query.wait)
    reply = accepted(made := await _submit(call))

    async def outcome() -> Reply | Pieces:
        await wait_for_job(call, made.job_id, "terminal", wait_s)
        answer = await outcome_of(call.gateway, made.job_id)
        return replace(answer, headers=reply.headers) if isinstance(answer, Reply) else answer

    return replace(reply, then=outcome)


@ROUTES.add(
    "POST",
    "/apps/{name}/call/{function}/{parameter}",
    "run",
    "Call a function of an app with a file",
    accepts=("application/octet-stream", ANY_TYPE),
    body_limit="FILE_SET_BYTES",
    returns=CallOutcome,
    status=202,
    repeatable=True,
    headers=("Location",),
    errors=("invalid_spec", "conflict"),
    subject=named("app"),
)
async def call_with_file(call: Call[FileCallQuery, AsyncIterator[bytes]]) -> Reply:
    """Call a function of an app, with the request's body as the argument for one parameter.

    A parameter with the annotation `bytes` gets bytes, and any other gets a `jobd.File` with the
    `filename`. Otherwise the request is like a call without a file.
    """
    parameter, files = call.path("parameter"), call.gateway.files
    body: FunctionCall = decode_body(FunctionCall, call.query.call.encode(errors="replace"))
    if body.files or parameter in body.kwargs:
        raise InvalidInput(f"`call` can have neither `files` nor another value for {parameter}")
    check_path(filename := call.query.filename or parameter)
    if "/" in filename or "\\" in filename:
        raise InvalidInput("`filename` can't contain a slash or a backslash")
    wait_seconds(call.query.wait)
    await catch_up_of_request().by(call.gateway.barrier)  # a body can't be read a second time
    calling = replace(cast("_Calling", call), body=body)
    kind = first_fitting(_candidates(calling), partial(_kind_of_file, parameter=parameter))
    guard = Validity(call.gateway.view, call.principal, call.clock).guard
    narrow_token = call.principal.token_id if call.principal.is_narrow else ""
    packed = await files.take_argument(call.body, filename, guard, narrow_token)
    await files.make_durable(packed.summary.digest)
    tag = {TAG: kind, "name": filename, FILE: packed.entries[0].path}
    body = replace(body, kwargs=body.kwargs | {parameter: tag}, files=packed.summary.digest)
    return await call_and_wait(replace(calling, body=body, raw=msgspec.json.encode(body)))


def _kind_of_file(deployed: Deployed, parameter: str) -> str:
    """Return the tag for a parameter's file. Raises InvalidInput if the function can't take it."""
    schema = {} if deployed.function.task else deployed.template.input_schema or {}
    own = schema.get("properties", {}).get(parameter, schema.get("additionalProperties", {}))
    if own is False:
        raise InvalidInput(f"the function has no parameter {parameter}")
    choices = own.get("anyOf", [own]) if isinstance(own, dict) else [{}]
    if any(isinstance(each, dict) and each.get("contentEncoding") for each in choices):
        return "bytes"
    if all(isinstance(each, dict) and "type" in each for each in choices):
        raise InvalidInput(
            f"the parameter {parameter} can't take a file",
            remedy="Annotate it with `bytes` or `jobd.File`, and deploy the app again.",
        )
    return "file"


def _candidates(call: _Calling) -> list[Deployed]:
    """Return the versions of a function that a token may call. Raises Forbidden, NotFound."""
    body, app, name = call.body, call.path("name"), call.path("function")
    if call.principal.is_narrow and (body.labels or (body.priority or 0) >= URGENT):
        raise Forbidden(f"a narrow token can set neither labels nor a priority above {URGENT - 1}")
    candidates = candidates_for(call.gateway.view, AppCall(app, name, body.queue or ""))
    if any(each.function.private for each in candidates):
        raise Forbidden(f"{name} belongs to a schedule of the app {app}")
    return candidates


def _spec_of(call: _Calling, key: str | None, now_ms: int, deployed: Deployed) -> JobSpec:
    """Return the spec of a call in one version. It reads no view. Raises InvalidInput."""
    body, app, name = call.body, call.path("name"), call.path("function")
    times = {key: time for key, time in (("delay", body.delay), ("at", body.at)) if time}
    written = {
        "name": deployed.template.name,
        "type": "python",
        "deployed": f"{app}/{name}",
        "priority": body.priority,
        "expires": body.expires,
        "labels": body.labels,
        "trigger": times or None,
        "input": _arguments(name, deployed, body),
    }
    parsed = parse_job(msgspec.json.encode(written), now_ms=now_ms)
    assert parsed.app_call is not None, "the spec has the key `deployed`"
    spec = replace(
        parsed,
        app_call=replace(parsed.app_call, queue=body.queue or ""),
        files=(FileSource(set=body.files, target=ARGUMENT_FILES),) if body.files else (),
        idempotency_key=key,
    )
    if call.principal.is_narrow:
        _check_tags(deployed.template, spec.input)
    return filled_in(spec, deployed)


def _check_tags(template: JobSpec, given: dict[str, Any]) -> None:
    schema, converts = template.input_schema or {}, bool(template.backend.get("convert"))
    if hidden := hidden_from_limits(schema, given, converts=converts):
        raise InvalidInput(hidden)


async def _submit(call: _Calling) -> Submitted:
    body, app, name = call.body, call.path("name"), call.path("function")
    candidates = _candidates(call)
    fill = partial(_spec_of, call, body.idempotency_key and _scoped_key(call), call.clock())
    spec = permitted(call, await read_text(lambda: first_fitting(candidates, fill), len(call.raw)))
    cause = None if call.principal.is_narrow else await submitter_of(call)
    made = await call.gateway.jobs.submit(
        spec,
        principal=call.principal.token_id,
        idempotency_key=call.idempotency_key,
        body_hash=hashlib.sha256(f"{app}/{name} ".encode() + _without_owner(call)).hexdigest(),
        cause=cause,
        submitter=claiming_attempt(call, cause),
        admit=partial(_check_narrow, call) if call.principal.is_narrow else None,
    )
    if made.replayed and call.principal.is_narrow:
        await _check_own(call, made.job_id)
    if body.files and call.principal.is_narrow:
        call.gateway.files.narrow.note_call(call.principal.token_id, body.files, made.job_id)
    return made


def _without_owner(call: _Calling) -> bytes:
    """Return a request's body, so that a retry of the caller makes the same request."""
    if OWNER not in call.body.labels:
        return call.raw
    return msgspec.json.encode(replace(call.body, labels=call.body.labels | {OWNER: ""}))


def _scoped_key(call: _Calling) -> str:
    """Return the key of a call, which belongs to its function and to its narrow token."""
    app, name = call.path("name"), call.path("function")

    def key_of(whose: str) -> str:
        return f"app/{app}/{name}/{whose}/{call.body.idempotency_key}"

    def record_of(whose: str) -> Key[IdempotencyKey]:
        return keys.idempotency("spec", hash_key(key_of(whose)))

    if not call.principal.is_narrow:
        return key_of("")
    return key_of(key_owner(call.gateway.view, call.principal.token_id, record_of, call.clock()))


async def _check_own(call: _Calling, earlier_id: str) -> None:
    """Reject a repeat of another token's call. All callers share the key in a decorator."""
    job = await find_record(call, keys.job, earlier_id)
    if job is not None and not continues(call.gateway.view, call.principal.token_id, job.caller):
        raise Conflict(
            "another token has already made a call with this idempotency key",
            remedy="The call won't run twice, and only that token can read its result.",
        )


def _check_narrow(call: _Calling, state: State) -> None:
    token_id, most = call.principal.token_id, limits.CALLS_PER_NARROW_TOKEN
    if state.jobs.calls_of(token_id) >= most:
        raise Busy(
            f"this token has {most} unfinished calls (CALLS_PER_NARROW_TOKEN)",
            remedy="Wait for some of them to finish, or cancel them.",
        )
    if call.body.files:
        call.gateway.files.narrow.check_own(token_id, call.body.files)


def _arguments(name: str, deployed: Deployed, body: FunctionCall) -> dict[str, Any]:
    if deployed.function.task:
        return body.context | {"args": body.args, "kwargs": body.kwargs}
    if body.context:
        raise InvalidInput(f"{name} is no framework's task, so it takes no `context`")
    parameters = deployed.function.parameters
    if len(body.args) > len(parameters):
        raise InvalidInput(
            f"{name}({', '.join(parameters)}) can't take {len(body.args)} positional arguments"
        )
    positional = dict(zip(parameters, body.args, strict=False))
    if twice := positional.keys() & body.kwargs.keys():
        raise InvalidInput(f"{name} got two values for its argument {min(twice)}")
    return positional | body.kwargs
