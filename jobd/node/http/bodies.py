"""Read request bodies within two size limits: the route's, and a total for all open requests.

A body that the route doesn't accept is rejected before it is read. aiohttp's `request.read` isn't
used, because the connection would keep the body in memory until its next request.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import aclosing
from typing import Final

from aiohttp import web

from actors import limits
from actors.errors import Busy, InvalidInput
from jobd.api.base.body_limits import body_too_large
from jobd.api.routing.route import Route
from jobd.node.http.refusals import REFUSED

_CONTINUE: Final = b"HTTP/1.1 100 Continue\r\n\r\n"
_PROGRESS_BYTES: Final = 64 * 1024  # a caller with a token gets a new timeout for each such part
_AGAIN: Final = "check the connection, and send the request again"


async def expect_later(request: web.Request) -> None:
    """Ask for a body that waits to be asked for only once it is wanted (RFC 9110 10.1.1)."""


class Bodies:
    """The bodies of all requests that are under way."""

    def __init__(self) -> None:
        self._size_bytes = 0

    async def read(self, request: web.Request, route: Route) -> bytes:
        """Return a body, which counts until `release`. Raises Busy, InvalidInput, TooLarge."""
        if not request.can_read_body:
            return b""
        _check_size(request.content_length or 0, route)
        is_here = request.content.is_eof() and request.content.exception() is None  # as most are
        if is_here and "Expect" not in request.headers:
            body = request.content.read_nowait()
            _check_size(len(body), route)
            self._take(len(body))
            return body
        pieces: list[bytes] = []
        try:
            await self._read(request, route, pieces)
        except BaseException:
            self._size_bytes -= sum(map(len, pieces))
            raise
        return b"".join(pieces)

    def release(self, body: bytes) -> None:
        """Count a body no more."""
        self._size_bytes -= len(body)

    async def _read(self, request: web.Request, route: Route, pieces: list[bytes]) -> None:
        loop, progress_bytes = asyncio.get_running_loop(), 0
        try:
            async with (
                asyncio.timeout(limits.BODY_TIMEOUT_S) as timeout,
                aclosing(stream_body(request, route)) as arriving,
            ):
                async for piece in arriving:
                    self._take(len(piece))
                    pieces.append(piece)
                    progress_bytes += len(piece)
                    if progress_bytes >= _PROGRESS_BYTES and route.scope != "public":
                        progress_bytes = 0
                        timeout.reschedule(loop.time() + limits.BODY_TIMEOUT_S)
        except TimeoutError:
            raise Busy(
                f"the request body took longer than {limits.BODY_TIMEOUT_S} s to arrive",
                remedy=_AGAIN,
            ) from None

    def _take(self, size_bytes: int) -> None:
        if self._size_bytes + size_bytes > limits.BODIES_BYTES:
            raise Busy(
                f"the bodies of the requests in progress would exceed {limits.BODIES_BYTES} bytes "
                "(BODIES_BYTES)",
                remedy="try again in a moment",
            )
        self._size_bytes += size_bytes


async def stream_body(request: web.Request, route: Route) -> AsyncGenerator[bytes, None]:
    """Yield the pieces of a body as they arrive. Raises Busy, InvalidInput, TooLarge."""
    size_bytes = 0
    _check_size(request.content_length or 0, route)
    if request.headers.get("Expect", "").lower() == "100-continue":
        await request.writer.write(_CONTINUE)
    while True:
        try:
            async with asyncio.timeout(limits.BODY_TIMEOUT_S):
                piece = await request.content.readany()
        except ConnectionError:  # nobody reads the answer
            REFUSED["hang_up"] += 1
            raise InvalidInput("the request body is incomplete") from None
        except TimeoutError:
            stalled = f"the request body stalled for {limits.BODY_TIMEOUT_S} s"
            raise Busy(stalled, remedy=_AGAIN) from None
        if not piece:
            return
        size_bytes += len(piece)
        _check_size(size_bytes, route)
        yield piece


def _check_size(size_bytes: int, route: Route) -> None:
    if size_bytes <= route.body_bytes:
        return
    if route.body is None:
        raise InvalidInput("this route takes no body")
    raise body_too_large(route.body_limit, route.path)
