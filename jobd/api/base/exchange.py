"""A client's request and the node's response, on any transport.

`jobctl` loads this module at every start, so it doesn't load msgspec.
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple
from urllib.parse import quote, urlencode

from actors.errors import InvalidInput, NotFound

PREFIX: Final = "/api/v1"
BASE_HEADER: Final = "JobD-Base"  # the digest by which a node knows a submitted spec
VERSION_HEADER: Final = "X-JobD-Version"  # of a client in its requests, and of a node in responses
CLIENT_VERSION: Final = "0.10.0"  # reading `jobd.__version__` would cost jobctl 20 ms
PATH_PARAMETER: Final = re.compile(r"{(\w+)(:[^}]*)?}")  # with a pattern, it may contain slashes


class ClientRequest(NamedTuple):
    """A request for an operation. Only HTTP needs its method, its path and its media type."""

    operation: str
    params: dict[str, str]
    query: tuple[tuple[str, str], ...]
    headers: dict[str, str]
    body: bytes
    method: str
    path: str  # as in the route table, such as /jobs/{id}
    media_type: str

    @classmethod
    def raw(cls, method: str, target: str) -> ClientRequest:
        """Return an HTTP request that names no operation. Its target may omit the API's prefix."""
        is_whole = target.startswith((PREFIX, "/healthz", "/readyz"))
        path = target if is_whole else PREFIX + target
        return cls("", {}, (), {}, b"", method, path, "application/json")

    @property
    def target(self) -> str:
        """The full path with its query. Raises NotFound for an unknown operation."""
        if not self.path:
            raise NotFound(
                f"this client knows no operation {self.operation!r}",
                remedy="Check the name in openapi.json, or upgrade the client.",
            )
        if not self.operation:
            return self.path
        path = PREFIX + PATH_PARAMETER.sub(self._segment, self.path)
        return f"{path}?{urlencode(self.query)}" if self.query else path

    @property
    def http_headers(self) -> dict[str, str]:
        """The headers, with the media type of a body."""
        return {"Content-Type": self.media_type, **self.headers} if self.body else self.headers

    def _segment(self, parameter: re.Match[str]) -> str:
        if not (value := self.params.get(parameter[1])):  # the path would be another route's
            raise InvalidInput(f"{self.operation} needs the parameter {parameter[1]!r}")
        return quote(value, safe="/" if parameter[2] else "")


class ApiReply(NamedTuple):
    """One response. The body is JSON unless `Content-Type` says otherwise."""

    status: int
    headers: dict[str, str]
    body: bytes

    @classmethod
    def of(cls, value: Any) -> ApiReply:
        """Return the reply that came as a plain value. Raises ValueError for other values."""
        if isinstance(value, cls):
            return value
        import msgspec

        return msgspec.convert(value, cls)


class ApiItem(NamedTuple):
    """One item of a stream; to resume, the client sends the last `id` in `Last-Event-ID`."""

    event: str
    id: str
    data: bytes  # JSON


def last_event_id(revision: int | str) -> str:
    """Return an id that only the events of later revisions follow."""
    return f"{revision}-{2**31 - 1}"
