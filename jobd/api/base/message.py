"""API requests and responses as actor messages, for transports other than HTTP.

An `ApiRequest` names an operation in the route table, and the response is an `ApiReply`. For an
error, `status` is 400 or more and `body` is a `ProblemDetails`. An operation that returns a file or
a stream must be called with `stream`:

    a file      items: its bytes, piece by piece        value: ApiReply(200, headers, b"")
    a stream    items: lists of ApiItem, never empty    value: ApiReply(200, headers, b"")

Any other operation may also be called with `stream`. It yields no items, and its reply is the
stream's value. Replies are plain values so that large bodies travel in separate frames.
"""

from __future__ import annotations

import msgspec

from jobd.api.base.exchange import ApiItem, ApiReply

__all__ = ["ApiItem", "ApiReply", "ApiRequest"]


class ApiRequest(msgspec.Struct, frozen=True):
    """One request: `params` are the segments of the path, `headers` go by HTTP's names.

    Without `accepts_any_type`, a node of the previous release shows newer job types as commands.
    """

    operation: str
    params: dict[str, str] = {}
    query: tuple[tuple[str, str], ...] = ()
    headers: dict[str, str] = {}
    body: bytes = b""
    accepts_any_type: bool = False
