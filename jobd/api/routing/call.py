"""The arguments and return types of handlers, independent of the transport."""

from __future__ import annotations

import hashlib
import re
from codecs import BOM_UTF8
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping
from contextlib import AbstractAsyncContextManager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Generic, NamedTuple, TypeVar

import msgspec

from actors.core.security.succession import key_owner
from actors.core.store.txn import EXISTS
from actors.core.text.written_numbers import decode_written
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.idempotency import hash_key
from actors.model.ids import is_id
from jobd.api.gateway import RequestKey, Submitted, Written
from jobd.api.routing.principal import Principal

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway
    from jobd.tunnel.ends import End
    from jobd.tunnel.legs import Leg


HEARTBEAT_S: Final = 15.0  # the longest silence of a stream
_IDEMPOTENCY_KEY: Final = re.compile(r"[!-~]{1,255}")
# A compressed answer's ETag says so: other bytes, the same object.
_ETAG: Final = re.compile(r'"?([0-9]{1,16})(?:-gzip|-deflate)?"?')
_ANY_ETAG: Final = re.compile(r'(W/)?"[^"\x00-\x20\x7f]*"|[0-9]{1,16}')
MOST_TAGS: Final = 16  # of one If-Match
NEVER: Final = -2  # no object is at this revision

Clock = Callable[[], int]  # Unix milliseconds
Q = TypeVar("Q", covariant=True)
B = TypeVar("B")


class Call(msgspec.Struct, Generic[Q, B], frozen=True):
    """An admitted request, with its query and its body decoded.

    `params` are the parameters in the path. `headers` have their HTTP names on every transport.
    """

    gateway: Gateway
    clock: Clock
    principal: Principal
    params: Mapping[str, str]
    headers: Mapping[str, str]
    query: Q
    body: B
    raw: bytes = b""
    raw_query: tuple[tuple[str, str], ...] = ()
    if_match: int | None = None  # the revision that it must be at; EXISTS: any
    remote: str = ""  # the caller's address

    def path(self, name: str) -> str:
        """Return a parameter of the path."""
        return self.params[name]

    @property
    def if_none_match(self) -> bool:
        """Whether `If-None-Match: *` demands that the object is new. Raises InvalidInput."""
        text = self.headers.get("If-None-Match")
        if text not in (None, "*"):
            raise InvalidInput(f"If-None-Match must be * here, not {text!r}")
        return text == "*"

    @property
    def idempotency_key(self) -> str | None:
        """The client's own idempotency key, None without one. Raises InvalidInput."""
        text = self.headers.get("Idempotency-Key")
        if text is not None and not _IDEMPOTENCY_KEY.fullmatch(text):
            raise InvalidInput("Idempotency-Key must be 1 to 255 visible ASCII characters")
        is_apart = self.principal.is_isolated and text and not is_id(text)  # from its submitter's
        return f"isolated/{text}" if is_apart else text

    def as_written(self, name: str, otherwise: Any) -> Any:
        """Return a field of a JSON body, whose numbers remember how they were written."""
        return decode_written(self.raw.removeprefix(BOM_UTF8) or b"{}").get(name, otherwise)

    def request_key(self, operation: str) -> RequestKey:
        """Return the values by which a repeat of this write is recognized."""
        said = hashlib.sha256(f"{operation} ".encode() + self.raw).hexdigest()
        owner, key = self.principal.token_id, self.idempotency_key
        if key is not None:
            record_of = partial(keys.idempotency, key_hash=hash_key(key))
            owner = key_owner(self.gateway.view, owner, record_of, self.clock())
        return RequestKey(owner, key, said)

    def knows(self, revision: int) -> bool:
        """Return whether `If-None-Match` names this revision, so the caller already has it."""
        text = self.headers.get("If-None-Match", "")
        tags = (tag.strip().removeprefix("W/") for tag in text.split(","))
        found = (_ETAG.fullmatch(tag) for tag in tags)
        return any(tag is not None and int(tag[1]) == revision for tag in found)

    @property
    def last_event_id(self) -> str | None:
        """The id of the last item that a stream's listener has seen."""
        return self.headers.get("Last-Event-ID")


class Reply(msgspec.Struct, frozen=True):
    """A response with one value. `revision` becomes X-JobD-Revision, and `etag` the ETag."""

    value: Any = None  # bytes go as they are, the rest as JSON, None is not a body
    status: int | None = None  # None: the route's own
    revision: int | None = None  # None: what is applied at this node
    etag: int | None = None
    headers: dict[str, str] = {}
    actor: str = ""  # for the audit trail: the token that an anonymous caller has signed in as
    then: Callable[[], Awaitable[Answer]] | None = None  # waits for the response that replaces it


class File(msgspec.Struct, frozen=True):
    """A response with the bytes of a local file. A browser saves it as `name`."""

    path: Path
    content_type: str
    name: str = ""


class Pieces(msgspec.Struct, frozen=True):
    """A response with the bytes of a file as they arrive. `size_bytes` is None if unknown."""

    pieces: AsyncGenerator[bytes, None]
    content_type: str
    size_bytes: int | None
    name: str = ""


class Item(NamedTuple):
    """One item of a stream. A listener that reconnects sends the last `id` that it saw."""

    event: str
    data: Any
    id: str = ""


Items = AsyncGenerator[list[Item], None]


class Stream(msgspec.Struct, frozen=True):
    """A response with items as they arrive. After HEARTBEAT_S of silence, it yields an empty list.

    The transport pulls the items, so a slow listener delays only itself. The transport also closes
    the generator.
    """

    items: Items


class Tunnel(msgspec.Struct, frozen=True):
    """A response that accepts a WebSocket. `serve` uses it, and is cancelled if the token ends."""

    serve: Callable[[Leg], Awaitable[None]]


class Proxied(msgspec.Struct, frozen=True):
    """A response that a server gives. The request goes to the end that `opening` leads to."""

    opening: AbstractAsyncContextManager[End]
    body: AsyncIterator[bytes]


Answer = Reply | File | Pieces | Stream | Tunnel | Proxied


def revisions_to_match(text: str | None) -> list[int | None]:
    """Return the revisions that `If-Match` accepts: [None] without it, and [EXISTS] for `*`.

    Weak tags, and tags that JobD never issues, match nothing (RFC 9110 13.1.1), which is [NEVER].
    Raises InvalidInput.
    """
    if text is None:
        return [None]
    if text.strip() == "*":
        return [EXISTS]
    tags = [tag.strip() for tag in text.split(",") if tag.strip()]
    if not 1 <= len(tags) <= MOST_TAGS or not all(_ANY_ETAG.fullmatch(tag) for tag in tags):
        raise InvalidInput(
            f"If-Match must be * or 1 to {MOST_TAGS} ETags, not {text[:64]!r}",
            remedy='Send If-Match: "42".',
        )
    found = [_ETAG.fullmatch(tag) for tag in tags]
    return [int(tag[1]) for tag in found if tag is not None] or [NEVER]


def once(made: Submitted | Written, value: Any, **more: Any) -> Reply:
    """Return the reply to an idempotent write, with the status 200 if it was a repeat."""
    headers = {"Idempotency-Key": made.key} | more.pop("headers", {})
    if made.replayed:
        headers["Idempotent-Replayed"] = "true"
    status = 200 if made.replayed else None
    return Reply(value, status=status, revision=made.revision, headers=headers, **more)
