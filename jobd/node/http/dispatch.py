"""Dispatch an aiohttp request: read it, run its route and write the response."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Mapping
from contextlib import aclosing, suppress
from typing import Final
from urllib.parse import quote

import msgspec
from aiohttp import web
from aiohttp.abc import AbstractStreamWriter

from actors.errors import NoQuorum, Unauthenticated
from jobd.api.base.problem import ProblemDetails
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing.call import Clock, File, Pieces, Proxied, Reply, Stream
from jobd.api.routing.route import JSON, WEBSOCKET, Request, Route, encode_value, perform
from jobd.api.routing.validity import Validity
from jobd.node.http.bodies import Bodies, stream_body
from jobd.node.http.compression import COMPRESSED_FROM_BYTES, choose_coding, compress
from jobd.node.http.exchange import EXCHANGE
from jobd.node.http.locations import forwarded_prefix
from jobd.node.http.proxy import proxy
from jobd.node.http.sse import EventStream
from jobd.node.http.websockets import check_upgrade, run_tunnel

RETRY_AFTER_S: Final = 1


def dispatcher(
    routes: Mapping[web.AbstractRoute, Route], gateway: Gateway, clock: Clock, bodies: Bodies
) -> Callable[[web.Request], Awaitable[web.StreamResponse]]:
    """Return the aiohttp handler of these routes."""

    async def dispatch(request: web.Request) -> web.StreamResponse:
        route, exchange = routes[request.match_info.route], request[EXCHANGE]
        assert exchange.principal is not None, "the guard has admitted it"
        if route.produces == WEBSOCKET:
            check_upgrade(request)
        body = b"" if route.streams_body else await bodies.read(request, route)
        try:
            asked = Request(
                principal=exchange.principal,
                params=request.match_info,
                query=request.query.items() if request.query_string else (),
                headers=request.headers,
                body=body,
                origin=exchange.origin,
                pieces=stream_body(request, route) if route.streams_body else None,
            )
            answer = await perform(route, gateway, clock, asked)
        finally:
            bodies.release(body)
        if isinstance(answer, Reply):
            return await _respond(request, route, gateway, answer)
        if isinstance(answer, File):
            return _FileResponse(answer, Validity(gateway.view, exchange.principal, clock))
        if isinstance(answer, Pieces):
            return await _send_pieces(request, answer)
        if isinstance(answer, Stream):
            return await _send_items(request, answer)
        validity = Validity(gateway.view, exchange.principal, clock)
        if isinstance(answer, Proxied):
            return await proxy(request, answer, validity)
        return await run_tunnel(request, answer, validity)

    return dispatch


def respond_problem(problem: ProblemDetails) -> web.Response:
    """Return the response that carries a problem."""
    response = web.Response(
        body=msgspec.json.encode(problem),
        status=problem.status,
        content_type="application/problem+json",
    )
    if problem.status == 401:
        response.headers["WWW-Authenticate"] = 'Bearer realm="jobd"'
    if problem.status in (429, 503) or problem.type.endswith(":in_flight"):
        response.headers["Retry-After"] = str(RETRY_AFTER_S)
    return response


async def _respond(
    request: web.Request, route: Route, gateway: Gateway, reply: Reply
) -> web.Response:
    # Before anything is awaited: a later revision would promise what the body does not show.
    revision = gateway.view.revision if reply.revision is None else reply.revision
    headers = {"X-JobD-Revision": str(revision), **reply.headers}
    if "Location" in headers:
        headers["Location"] = forwarded_prefix(request) + headers["Location"]
    body, suffix = encode_value(reply), ""
    if route.produces == JSON and body:
        headers["Vary"] = "Accept-Encoding"
        is_worth_it = len(body) >= COMPRESSED_FROM_BYTES and not route.confidential
        if is_worth_it and (coding := choose_coding(request.headers.get("Accept-Encoding", ""))):
            body, suffix = await compress(body, coding), f"-{coding}"
            headers["Content-Encoding"] = coding
    if reply.etag is not None:
        headers["ETag"] = f'"{reply.etag}{suffix}"'
    empty = reply.value is None
    if not empty:
        headers["Content-Type"] = route.produces
    status = reply.status or (204 if empty else route.status)
    return web.Response(body=None if empty else body, status=status, headers=headers)


class _FileResponse(web.FileResponse):
    """Sends a file, and breaks the connection off if the reader's token ends first."""

    def __init__(self, file: File, validity: Validity) -> None:
        super().__init__(file.path, headers=_file_headers(file))
        self._validity = validity

    async def prepare(self, request: web.BaseRequest) -> AbstractStreamWriter | None:
        try:
            return await self._validity.during(super().prepare(request))
        except Unauthenticated as error:
            raise ConnectionResetError(error.message) from None


async def _send_pieces(request: web.Request, file: Pieces) -> web.StreamResponse:
    """Stream a file. An error before its first piece still becomes a problem document."""
    async with aclosing(file.pieces) as pieces:
        first = await anext(pieces, b"")
        response = web.StreamResponse(headers=_file_headers(file))
        response.content_length = file.size_bytes
        await response.prepare(request)
        if request.method != "HEAD":
            await response.write(first)
            try:
                async for piece in pieces:
                    await response.write(piece)
            except Unauthenticated:  # the reader sees that the body is shorter than announced
                response.force_close()
    return response


def _file_headers(file: File | Pieces) -> dict[str, str]:
    headers = {"Content-Type": file.content_type}
    if file.name:
        headers["Content-Disposition"] = _attachment(file.name)
    return headers


def _attachment(name: str) -> str:
    """Return the Content-Disposition for a name that a job may have chosen (RFC 6266)."""
    encoded = quote(name, safe="")
    ascii_name = re.sub("(%..)+", "_", encoded)
    plain = f'attachment; filename="{ascii_name}"'
    return plain if encoded == name else f"{plain}; filename*=UTF-8''{encoded}"


async def _send_items(request: web.Request, answer: Stream) -> web.StreamResponse:
    stream = await EventStream.open(request)
    # The stream ends: who has left isn't there to be told, who comes back is answered 401.
    with suppress(ConnectionResetError, Unauthenticated):
        try:
            async with aclosing(answer.items) as batches:
                async for items in batches:
                    await stream.send(items)
        except NoQuorum as error:
            await stream.comment(error.message)
    return stream.response
