"""The actor that serves the API over the wire protocol, with the same routes as HTTP.

1. A request is authorized by the connection's principal and the route's scope. A revoked or expired
   token is rejected immediately, even if its connection is still open.
2. Each request runs in its own task, so it delays no other. Once `DOOR_REQUESTS` requests are in
   progress, further ones are rejected with `Busy`.
3. A stream advances at its reader's pace (by credit), and is closed when the reader is gone.
4. A rejected request gets an `ApiReply` with a problem. It never crashes this actor.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncGenerator
from contextlib import aclosing
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.security.audit import AuditDraft
from actors.core.store.script_write import ScriptWrite
from actors.errors import (
    ActorUnavailable,
    Busy,
    InvalidInput,
    JobdError,
    NotFound,
    Unauthenticated,
)
from actors.model.trace import is_traceparent
from actors.runtime import Context, Effects, Fail, LoopActor, handles
from actors.runtime.engine.outlet import Outlet
from actors.runtime.messages.address import node_of
from actors.runtime.messages.effects import ReplyTo
from actors.runtime.messages.signals import StreamClosed
from actors.runtime.messages.trace import CURRENT
from jobd import __version__
from jobd.api.base.audit import SUBJECT_CHARS, Origin
from jobd.api.base.body_limits import body_too_large
from jobd.api.base.exchange import VERSION_HEADER
from jobd.api.base.local_network import listeners_header
from jobd.api.base.message import ApiItem, ApiReply, ApiRequest
from jobd.api.base.problem import problem_of
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing.call import Clock, File, Item, Pieces, Reply, Stream
from jobd.api.routing.file_pieces import pieces_from
from jobd.api.routing.grants import forbidden
from jobd.api.routing.principal import LOCAL, Principal, is_valid
from jobd.api.routing.route import Request, Route, encode_value, perform
from jobd.api.routing.validity import Validity
from jobd.api.table import operations

_log: Final = logging.getLogger(__name__)
_PARCEL_BYTES: Final = 256 * 1024  # of the items of a stream that go together


class RequestOf(msgspec.Struct, frozen=True):
    """A request that one of this node's actors makes on behalf of a caller.

    It never arrives over a link.
    """

    caller: Principal
    origin: Origin
    request: ApiRequest
    script: ScriptWrite | None = None


class ApiDoor(LoopActor):
    """Serves the API to the client library and to other nodes."""

    def __init__(self, gateway: Gateway, clock: Clock) -> None:
        super().__init__()
        self._gateway = gateway
        self._now_ms = clock
        self._routes = operations()
        self._tasks: dict[asyncio.Task[None], ReplyTo] = {}

    @handles(ApiRequest)
    def request(self, message: ApiRequest, context: Context) -> Effects:
        """Start a task that handles the request."""
        return self._begin(RequestOf(_caller(context), _origin(context), message), context.reply)

    @handles(RequestOf)
    def request_of(self, message: RequestOf, context: Context) -> Effects:
        """Start a task that handles the request on behalf of its caller."""
        return self._begin(message, context.reply)

    def _begin(self, asked: RequestOf, reply: ReplyTo | None) -> Effects:
        if reply is None:
            return None
        if len(self._tasks) >= limits.DOOR_REQUESTS:
            busy = f"{limits.DOOR_REQUESTS} requests are already in progress (DOOR_REQUESTS)"
            return [Fail(reply, Busy(busy, remedy="try again in a moment, or use another node"))]
        task = asyncio.ensure_future(self._serve(asked, reply))
        self._tasks[task] = reply
        task.add_done_callback(self._tasks.pop)
        return None

    @handles(StreamClosed)
    def closed(self, message: StreamClosed, context: Context) -> Effects:
        """Stop the stream of a reader that has gone."""
        for task, reply in self._tasks.items():
            if reply is message.to:
                task.cancel()
        return None

    def on_stop(self) -> None:
        """Fail the pending requests, so that no task outlives the node's actors."""
        for task, reply in list(self._tasks.items()):
            reply.fail(ActorUnavailable("the node is stopping", maybe_executed=True))
            task.cancel()

    async def _serve(self, asked: RequestOf, reply: ReplyTo) -> None:
        message, caller, origin = asked.request, asked.caller, asked.origin
        if (trace := message.headers.get("traceparent")) and is_traceparent(trace):
            CURRENT.set(trace)  # of this task
        try:
            route = self._admit(message, caller, origin)
            request = Request(
                caller,
                message.params,
                message.query,
                message.headers,
                message.body,
                origin,
                asked.script,
            )
            answer = await perform(route, self._gateway, self._now_ms, request)
            if isinstance(answer, Reply):
                reply.set(self._reply(route, answer))
            elif not isinstance(reply, Outlet):
                raise InvalidInput(f"{message.operation} returns a stream: request it as a stream")
            elif isinstance(answer, File):
                validity = Validity(self._gateway.view, caller, self._now_ms)
                await validity.during(_send_pieces(reply, pieces_from(answer.path, 0)))
                reply.set(self._end(answer.content_type))
            elif isinstance(answer, Pieces):
                await _send_pieces(reply, answer.pieces)
                reply.set(self._end(answer.content_type))
            else:
                assert isinstance(answer, Stream), "the routes of tunnels exist only over HTTP"
                await _send_items(reply, answer)
                reply.set(self._end(route.produces))
        except JobdError as error:
            reply.set(self._problem(error))
        except Exception:
            _log.exception("the operation %s failed", message.operation)
            reply.set(
                self._problem(
                    JobdError(f"{message.operation} failed; the node's log has the cause")
                )
            )

    def _admit(self, message: ApiRequest, caller: Principal, origin: Origin) -> Route:
        """Check that the caller may make a request, and return its route."""
        if not is_valid(self._gateway.view, caller, self._now_ms()):
            self._deny(message, caller, origin, "credential")
            raise Unauthenticated(f"the token {caller.token_id} is no longer valid")
        route = self._routes.get(message.operation)
        if route is None:
            raise NotFound(
                f"there is no operation {message.operation[:64]!r}",
                remedy="openapi.json lists the operations.",
            )
        if not route.admits(caller):
            self._deny(message, caller, origin, f"scope {route.scope}")
            _log.warning(
                "request rejected (scope %s): %s",
                route.scope,
                {"operation": route.operation, "principal": caller.token_id},
            )
            raise forbidden(self._gateway.view, caller, f"the scope {route.scope}")
        if len(message.body) > limits.BODY_BYTES:
            raise body_too_large("BODY_BYTES", route.path)
        for name in route.parameters:
            if not message.params.get(name):
                raise InvalidInput(f"{route.operation} needs the parameter {name!r}")
        return route

    def _deny(self, message: ApiRequest, caller: Principal, origin: Origin, outcome: str) -> None:
        """Record a rejected request in the audit trail."""
        self._gateway.audit.deny(
            AuditDraft(
                time_ms=self._now_ms(),
                operation=message.operation[:SUBJECT_CHARS],
                decision="denied",
                outcome=outcome,
                actor=caller.token_id,
                door=origin.door,
                remote=origin.remote,
            )
        )

    def _reply(self, route: Route, reply: Reply) -> ApiReply:
        headers = self._place(reply.revision) | reply.headers
        if reply.etag is not None:
            headers["ETag"] = f'"{reply.etag}"'
        if reply.value is not None:
            headers["Content-Type"] = route.produces
        status = reply.status or (204 if reply.value is None else route.status)
        return ApiReply(status, headers, encode_value(reply))

    def _end(self, content_type: str) -> ApiReply:
        return ApiReply(200, self._place(None) | {"Content-Type": content_type}, b"")

    def _problem(self, error: JobdError) -> ApiReply:
        problem = problem_of(error)
        headers = self._place(None) | {"Content-Type": "application/problem+json"}
        return ApiReply(problem.status, headers, msgspec.json.encode(problem))

    def _place(self, revision: int | None) -> dict[str, str]:
        """Return the headers that give the version, and a response's revision and staleness."""
        shown = self._gateway.view.revision if revision is None else revision
        stale_ms = self._gateway.cluster.stale_ms
        stale = {"X-JobD-Stale": str(stale_ms)} if stale_ms else {}
        own = {"X-JobD-Revision": str(shown), VERSION_HEADER: __version__}
        return own | stale | listeners_header(self._gateway.view)


def _caller(context: Context) -> Principal:
    """Return the principal of a message. A sender in this process has every scope."""
    principal = context.principal
    return LOCAL if principal is None else Principal.of_claims(principal.name, principal.scopes)


def _origin(context: Context) -> Origin:
    """Return the origin of a request: the process at the other end of its link."""
    return Origin("wire", node_of(context.sender or ""))


async def _send_pieces(outlet: Outlet, pieces: AsyncGenerator[bytes, None]) -> None:
    """Send a file at the reader's pace."""
    async with aclosing(pieces):
        async for piece in pieces:
            if not await outlet.room():
                return
            outlet.item(piece)


async def _send_items(outlet: Outlet, answer: Stream) -> None:
    """Send a stream's items until its reader leaves. The link's pings serve as heartbeats."""
    async with aclosing(answer.items) as batches:
        async for items in batches:
            for parcel in _parcels(items):
                if not await outlet.room():
                    return
                outlet.item(parcel)


def _parcels(items: list[Item]) -> list[list[ApiItem]]:
    """Split items into lists of bounded size, because a page of a log may exceed an envelope."""
    parcels: list[list[ApiItem]] = []
    room = 0
    for item in items:
        data: Any = msgspec.json.encode(item.data)
        if room <= 0:
            parcels.append([])
            room = _PARCEL_BYTES
        parcels[-1].append(ApiItem(item.event, item.id, data))
        room -= len(data)
    return parcels
