"""Trace a request: continue its `traceparent` or start a new trace, and record a span at the end.

Everything that the request causes, such as a submitted job or a log line, belongs to that trace.
"""

from __future__ import annotations

import logging
import random
import time
from collections.abc import Callable
from typing import Final, Self

from aiohttp import web

from actors.model.trace import SpanContext
from actors.runtime.messages.trace import CURRENT
from jobd.node.span import Span

_log: Final = logging.getLogger("jobd.node.http")
_SERVER_ERROR: Final = 500


class RequestTrace:
    """Runs a block under a request's span. `status` is 0 until the request is answered."""

    def __init__(self, request: web.Request, record: Callable[[Span], None] | None) -> None:
        self._request = request
        self._record = record
        self._parent = _parent_of(request)
        self._context = _child(self._parent)
        self._began_ns = time.time_ns()
        self.status = 0

    def __enter__(self) -> Self:
        self._before = CURRENT.set(self._context.traceparent)
        return self

    def __exit__(self, *_: object) -> None:
        request = self._request
        if _log.isEnabledFor(logging.DEBUG):
            _log.debug("%s %s: %s", request.method, request.path, self.status or "broken off")
        if self._record is not None and self._context.is_sampled:
            parent_id = self._parent.span_id if self._parent is not None else ""
            self._record(_span(request, self._context, parent_id, self._began_ns, self.status))
        CURRENT.reset(self._before)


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
    return random.getrandbits(8 * size_bytes).to_bytes(size_bytes).hex()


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
    error = ""
    if status == 0:
        error = "broken off"
    elif status >= _SERVER_ERROR:
        error = str(status)
    return Span(
        f"{request.method} {route}".strip(),
        context,
        parent_id,
        began_ns,
        time.time_ns(),
        {key: value for key, value in attributes.items() if value},
        kind="server",
        error=error,
    )
