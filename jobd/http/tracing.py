"""The trace of a request: its traceparent is honoured, or one is minted; at its end a span is told.

Whatever the request leads to is done under it: the job that it submits, the node's log lines.
"""

from __future__ import annotations

import logging
import random
import time
from collections.abc import Callable
from typing import Final

from aiohttp import web
from aiohttp.typedefs import Handler, Middleware

from actors.model.trace import SpanContext
from actors.runtime.trace import CURRENT
from jobd.span import Span

__all__ = ["random_hex", "traced"]

_log: Final = logging.getLogger("jobd.http")
_SERVER_ERROR: Final = 500


def traced(record: Callable[[Span], None] | None) -> Middleware:
    """Return the middleware; `record` takes the span of every request whose trace is sampled."""

    @web.middleware
    async def trace(request: web.Request, handler: Handler) -> web.StreamResponse:
        parent = _parent_of(request)
        context = _child(parent)
        began_ns, status = time.time_ns(), 0
        before = CURRENT.set(context.traceparent)
        try:
            response = await handler(request)
            status = response.status
            return response
        finally:
            _log.debug("%s %s: %s", request.method, request.path, status or "broken off")
            if record is not None and context.is_sampled:
                parent_id = parent.span_id if parent is not None else ""
                record(_span(request, context, parent_id, began_ns, status))
            CURRENT.reset(before)

    return trace


def _parent_of(request: web.Request) -> SpanContext | None:
    """Return the caller's span. Of several nobody knows which is right."""
    given = request.headers.getall("traceparent", [])
    if len(given) != 1:
        return None
    return SpanContext.parse(given[0].strip(), ",".join(request.headers.getall("tracestate", [])))


def _child(parent: SpanContext | None) -> SpanContext:
    if parent is None:
        return SpanContext(random_hex(16), random_hex(8))
    return parent._replace(span_id=random_hex(8))


def random_hex(size_bytes: int) -> str:
    """Return an id that need not be secret, without a system call."""
    return f"{random.getrandbits(8 * size_bytes):0{2 * size_bytes}x}"


def _span(
    request: web.Request, context: SpanContext, parent_id: str, began_ns: int, status: int
) -> Span:
    """By OpenTelemetry's conventions for HTTP servers; the path's own parts are not a name."""
    resource = request.match_info.route.resource
    route = resource.canonical if resource is not None else ""
    attributes = {
        "http.request.method": request.method,
        "http.route": route,
        "http.response.status_code": status,
        "url.path": request.path,
    }
    failed = status >= _SERVER_ERROR or status == 0
    return Span(
        f"{request.method} {route}".strip(),
        context,
        parent_id,
        began_ns,
        time.time_ns(),
        {key: value for key, value in attributes.items() if value},
        kind="server",
        error=(str(status) if status else "broken off") if failed else "",
    )
