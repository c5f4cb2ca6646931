"""An API call as a value: the request, how to decode its response, and when it may be retried.

`jobctl` loads this module at every start, so only typed responses load msgspec.
"""

from __future__ import annotations

import json
import math
import os
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Generic, Literal, NamedTuple, Protocol, TypeAlias, TypeVar

from actors.errors import InvalidInput
from actors.model.ids import make_id
from jobd.api.base.exchange import ApiItem, ApiReply
from jobd.api.base.failure import accepted

T = TypeVar("T")
T_co = TypeVar("T_co", covariant=True)
Again: TypeAlias = Literal["safe", "once"]
Spec: TypeAlias = Mapping[str, Any] | str | bytes | os.PathLike[str]


class _Listed(Protocol[T]):
    @property
    def items(self) -> list[T]: ...


class PieceWriter(Protocol):
    """The destination of a download."""

    def rest(self, asked: Operation[Any]) -> Operation[Any]:
        """Return the operation for the next try."""

    def write(self, piece: bytes) -> None:
        """Take the next bytes."""


class Operation(NamedTuple, Generic[T_co]):
    """One request to an actor of the node, by default to the API.

    `again` says what a second sending is: `safe` is as good as one, since it only looks, or has a
    key by which the node knows it; `once` may be another change, so it is sent again only when the
    first is known not to have been done. `takes_s` is how long the node may take by intent, on top
    of the client's time. `value_of` is given the answer, and raises the error that it is. What
    `is_read` is never older than what the client has seen before, at any node.
    """

    request: Any
    value_of: Callable[[Any], T_co]
    again: Again = "safe"
    takes_s: float = 0.0
    key: str = ""  # the idempotency key that it carries
    to: str = "/api"  # `actors.addresses` would load msgspec
    is_read: bool = False
    writer: PieceWriter | None = None  # takes the pieces that come before the answer
    deadline: float = math.inf  # the monotonic time at which the caller's own timeout ends
    awaits_end: bool = False  # it waits for work that continues while the network is down
    is_step: bool = False  # of longer work, which a brief failure should not end
    probes_node: bool = False  # NodeUnreachable is its result, so no other node is tried

    def reading(self, read: Callable[[ApiReply], T]) -> Operation[T]:
        """Compute the value from the whole response."""
        return Operation(self.request, lambda answer: read(_accepted(answer)), *self[2:])

    def into(self, view: type[T]) -> Operation[T]:
        """Decode the response into a view, without the fields that a newer node has added."""
        return self.reading(lambda reply: decoded(reply, view))

    def into_items(self, page: type[_Listed[T]]) -> Operation[list[T]]:
        """Decode the items of a list that always comes in one page."""
        return self.reading(lambda reply: decoded(reply, page).items)

    def with_body(self, body: bytes) -> Operation[T_co]:
        """Set the request's body."""
        return self._requesting(body=body)

    def with_query(self, /, **query: Any) -> Operation[T_co]:
        """Add or replace parameters of the query."""
        kept = (pair for pair in self.request.query if pair[0] not in query)
        return self._requesting(query=(*kept, *query_pairs(query)))

    def with_headers(self, headers: Mapping[str, str]) -> Operation[T_co]:
        """Add or replace headers."""
        return self._requesting(headers={**self.request.headers, **headers})

    def with_key(self, key: str | None) -> Operation[T_co]:
        """Use the caller's idempotency key, if there is one. Raises InvalidInput."""
        if key is None:
            return self
        return self.with_headers({"Idempotency-Key": mint_key(key)})._replace(key=key)

    def only_if(self, revision: int | None = None, *, is_new: bool = False) -> Operation[T_co]:
        """Change the object only at this revision, or only if it doesn't exist yet."""
        headers = {} if revision is None else {"If-Match": f'"{revision}"'}
        if is_new:
            headers["If-None-Match"] = "*"
        # A repeat would fail the condition because of its own change.
        return self.with_headers(headers)._replace(again="once") if headers else self

    def waiting(self, wait_s: float) -> Operation[T_co]:
        """Let the node wait this long for news before it responds."""
        if not wait_s:
            return self
        return self.with_query(wait=f"{int(wait_s * 1_000)}ms")._replace(takes_s=wait_s)

    def _requesting(self, **fields: Any) -> Operation[T_co]:
        return Operation(self.request._replace(**fields), *self[1:])


class ItemStream(ABC):
    """The stream of an operation, which is read from the id `after` until it `is_over`."""

    operation: Operation[Any]
    after: str
    is_over: bool

    @abstractmethod
    def read(self, item: ApiItem) -> Sequence[Any]:
        """Return what the caller gets for an item."""


def mint_key(given: str | None = None) -> str:
    """Return the caller's idempotency key, or a new key, which also becomes the id of a new job.

    Raises InvalidInput for an empty key: with a new key in its place, a repeat would happen twice.
    """
    if given == "":
        raise InvalidInput("the idempotency key is empty")
    return given or make_id(time.time_ns() // 1_000_000, int.from_bytes(os.urandom(10)))


def decoded(reply: ApiReply, view: type[T]) -> T:
    """Return the JSON body of a response as a view."""
    import msgspec

    return msgspec.json.decode(reply.body, type=view)


def json_body(answer: Any) -> Any:
    """Return the JSON of a response, or None if it has no body."""
    body = _accepted(answer).body
    return json.loads(body) if body else None


def as_it_is(reply: ApiReply) -> ApiReply:
    """Leave an answer as it is."""
    return reply


def body_of(reply: ApiReply) -> bytes:
    """Return the bytes of an answer."""
    return reply.body


def _accepted(answer: Any) -> ApiReply:
    return accepted(ApiReply.of(answer))


def query_pairs(query: Mapping[str, Any]) -> tuple[tuple[str, str], ...]:
    """Return a query as text. A list repeats its parameter, and None omits it."""
    return tuple(
        (name, _text(value))
        for name, given in query.items()
        if given is not None
        for value in (given if isinstance(given, list | tuple) else (given,))
    )


def _text(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)
