"""Define and run routes. A `Route` holds a request's shape, its scope and its typed handler.

The route table is the single source for dispatch on every transport, authorization, the OpenAPI
document and the reference page. A route can't be built without a scope.
"""

from __future__ import annotations

import hashlib
import inspect
import re
import shlex
from codecs import BOM_UTF8
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import aclosing, contextmanager, suppress
from dataclasses import dataclass
from functools import cache, cached_property, partial
from types import NoneType
from typing import TYPE_CHECKING, Any, Final, TypeVar, get_args, get_origin, get_type_hints

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_names import with_node_names
from actors.core.security.audit import AuditDraft
from actors.core.security.confinement import needs_host
from actors.core.store.script_write import ScriptWrite
from actors.core.text.choices import with_choices
from actors.errors import (
    Forbidden,
    InvalidInput,
    InvalidSpec,
    JobdError,
    NotFound,
    PreconditionFailed,
    Unavailable,
)
from jobd.api.base.audit import SUBJECT_CHARS, Origin, recorded
from jobd.api.base.catch_up import Barrier, CatchUp, catch_up_of_request
from jobd.api.base.exchange import PATH_PARAMETER
from jobd.api.routing.before_gate import BEFORE_GATE
from jobd.api.routing.call import (
    Answer,
    Call,
    Clock,
    Items,
    Pieces,
    Reply,
    Stream,
    revisions_to_match,
)
from jobd.api.routing.grants import Subject, check_grant, forbidden
from jobd.api.routing.own_work import OWN_WORK
from jobd.api.routing.principal import LOCAL, Principal, Scope
from jobd.api.routing.private_variables import answer_for
from jobd.api.routing.query import ChangeQuery, NoQuery, ReadQuery, SenderQuery, parse_query
from jobd.api.routing.validity import Validity
from jobd.api.routing.without_host import WITHOUT_HOST

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


JSON: Final = "application/json"
SSE: Final = "text/event-stream"
WEBSOCKET: Final = "websocket"  # in place of a media type
ANY_TYPE: Final = "*/*"  # of a body that its handler judges
CATCH_UP_S: Final = 10.0
# An escape in JSON. The group is a surrogate that isn't part of a pair.
_ESCAPE: Final = re.compile(rb"(?i)\\(?:ud[89ab]..\\ud[c-f]..|(ud[89a-f]..)|\\)")
_NOTHING_BYTES: Final = 16  # an empty object, which some clients always send, with its spaces

PROXIED: Final = "proxied"  # likewise: a server chooses the response
T = TypeVar("T")
Handler = Callable[[Call[Any, Any]], Awaitable[Answer]]


@dataclass(frozen=True)
class Route:
    """One operation of the API.

    The handler's annotation `Call[Query, Body]` gives the types of the request. A route that
    `produces` SSE responds with a Stream of `returns`. `errors` lists additional error codes; those
    of authentication, paths, bodies and writes are added automatically.
    """

    handler: Handler
    method: str
    path: str
    scope: Scope
    summary: str
    large_body: Any = None  # its type; the handler takes bytes, and calls `decode_body` itself
    accepts: tuple[str, ...] = (JSON,)
    content: Callable[[], dict[str, Any]] | None = None  # JSON Schema of a body of bytes
    example: Any = None  # of a body
    returns: Any = None
    status: int = 200
    produces: str = JSON
    repeatable: bool = False  # a repeat under one Idempotency-Key replays the first response
    confidential: bool = False  # its body or its response holds a secret
    counted: bool = False  # it is so frequent that the audit trail only counts its repeats
    frees_space: bool = False  # it works on a full disk, and its audit record is written later
    command: str = ""  # a query parameter with a command's arguments, for the audit trail
    etag: bool = False  # its response has the object's revision
    conditional: bool = False  # takes If-Match
    headers: tuple[str, ...] = ()  # response headers, besides those of every response
    errors: tuple[str, ...] = ()
    others: tuple[int, ...] = ()  # further statuses with the same body
    body_limit: str = "BODY_BYTES"  # a name in limits.py; a larger body is rejected unread
    subject: Subject | None = None  # names the grant that a request needs, for narrow tokens

    def admits(self, principal: Principal) -> bool:
        """Return whether a transport may pass a request on. `perform` then checks any grant."""
        if principal.is_isolated:
            return self.operation in OWN_WORK
        return self.subject is not None if principal.is_narrow else principal.may(self.scope)

    @cached_property
    def _annotated(self) -> tuple[type[NoQuery], Any]:
        """The types of the query and the body. Resolving them all would delay a node's start."""
        query, body = get_args(get_type_hints(self.handler)["call"])
        return query, body

    @cached_property
    def query(self) -> type[NoQuery]:
        """The struct type of the query."""
        query, _ = self._annotated
        return query

    @cached_property
    def body(self) -> Any:
        """The body's struct type, `bytes` if the handler parses the body, or None without one."""
        if self.large_body is not None:
            return self.large_body
        if self.streams_body:
            return bytes
        _, body = self._annotated
        return None if body is NoneType else body

    @cached_property
    def streams_body(self) -> bool:
        """Whether the handler gets the pieces of the body as they arrive."""
        _, body = self._annotated
        return get_origin(body) is AsyncIterator

    @property
    def body_bytes(self) -> int:
        """The size limit of the body. A route without a body still accepts `{}`."""
        return _NOTHING_BYTES if self.body is None else int(getattr(limits, self.body_limit))

    @cached_property
    def operation(self) -> str:
        """The operation's id: the handler's name."""
        return getattr(self.handler, "__name__", "")

    @cached_property
    def parameters(self) -> tuple[str, ...]:
        """The names of the parameters in its path."""
        return tuple(name for name, _ in PATH_PARAMETER.findall(self.path))

    @cached_property
    def _form(self) -> str:
        return PATH_PARAMETER.sub("{}", self.path)

    def path_with(self, params: Mapping[str, str]) -> str:
        """Return its path with these parameters in it."""
        if not self.parameters:
            return self.path
        return self._form.format(*[params.get(name, "") for name in self.parameters])

    @property
    def about(self) -> str:
        """The handler's docstring, which describes the operation."""
        return inspect.getdoc(self.handler) or ""

    @cached_property
    def changes(self) -> bool:
        """Whether the route writes. A POST that only reads is marked by having a `ReadQuery`."""
        return self.method != "GET" and not issubclass(self.query, ReadQuery)

    @cached_property
    def is_audited(self) -> bool:
        """Whether the audit trail records its requests: changes, commands and clients' tunnels."""
        return self.changes or bool(self.command) or (self.http_only and self.scope != "public")

    @cached_property
    def http_only(self) -> bool:
        """Whether the route needs the HTTP connection itself, so that no other transport has it."""
        return self.produces in (WEBSOCKET, PROXIED)

    @cached_property
    def is_for_senders(self) -> bool:
        """Whether its clients, such as senders of webhooks, don't follow JobD's conventions."""
        return issubclass(self.query, SenderQuery)


class Request(msgspec.Struct, frozen=True):
    """A request as its transport received it, before its query and body are decoded."""

    principal: Principal
    params: Mapping[str, str]
    query: Iterable[tuple[str, str]]
    headers: Mapping[str, str]
    body: bytes
    origin: Origin
    script: ScriptWrite | None = None
    pieces: AsyncIterator[bytes] | None = None  # in place of `body`, for a route that streams it


async def perform(route: Route, gateway: Gateway, clock: Clock, request: Request) -> Answer:
    """Run the handler of an admitted request, and record any change in the audit trail.

    The token is checked again after each long wait: for the body, for news, or for a transfer.
    """
    return answer_for(request.principal, await _perform(route, gateway, clock, request))


async def _perform(route: Route, gateway: Gateway, clock: Clock, request: Request) -> Answer:
    if gateway.gate and route.operation not in BEFORE_GATE:
        await gateway.gate.let_through()
    by_anybody = route.scope == "public"
    validity = Validity(gateway.view, LOCAL if by_anybody else request.principal, clock)
    with (
        _naming_nodes(gateway),
        CatchUp(partial(request.principal.credentials, gateway.view), request.script) as catch_up,
    ):
        if request.principal.is_narrow or (request.principal.is_isolated and not by_anybody):
            await _check_narrow(route, gateway, clock, request, catch_up)
        elif request.principal.is_confined and route.scope in ("run", "write"):
            await _check_confined(route, gateway, clock, request, catch_up)
        if route.is_audited:
            draft = audit_draft(route, request, clock())
            with recorded(
                gateway.audit,
                draft,
                by_anybody=by_anybody,
                counted=route.counted,
                frees_space=route.frees_space,
            ) as record:
                call = await _call(route, gateway, clock, request)
                validity.check()
                change = _change(route, call, catch_up)
                may_wait = route.streams_body or route.command
                answer = await (validity.during(change) if may_wait else change)
                if isinstance(answer, Reply) and answer.actor:
                    record.attribute_to(answer.actor)
                if isinstance(answer, Reply) and not route.counted:
                    record.name_created(_created(route, draft.subject, answer))
            if not (isinstance(answer, Reply) and answer.then):
                return answer
            answer = await answer.then()  # the change is in the audit trail, even if this fails
        else:
            call = await _call(route, gateway, clock, request)
            answer = await _read(route, gateway, partial(_answer, route, call), catch_up)
    if isinstance(answer, Stream):
        return Stream(validity.each(_while_in_contact(answer.items, gateway)))
    if isinstance(answer, Pieces):
        return replace(answer, pieces=validity.each(answer.pieces))
    validity.check()
    return answer


@contextmanager
def _naming_nodes(gateway: Gateway) -> Iterator[None]:
    """Add the names of nodes to an error that knows only their ids."""
    try:
        yield
    except JobdError as error:
        error.message = with_node_names(gateway.view, error.message)
        raise


async def _check_narrow(
    route: Route, gateway: Gateway, clock: Clock, request: Request, catch_up: CatchUp
) -> None:
    """Check a request without scopes, and record a denial. Raises Forbidden, NotFound."""
    subject = OWN_WORK.get(route.operation) if request.principal.is_isolated else route.subject
    with _recording_denial(route, gateway, clock, request, "grant"):
        if subject is None:
            raise forbidden(gateway.view, request.principal, f"the scope {route.scope}")
        call = await _call(route, gateway, clock, request)
        await _read(route, gateway, partial(check_grant, subject, call), catch_up)


async def _check_confined(
    route: Route, gateway: Gateway, clock: Clock, request: Request, catch_up: CatchUp
) -> None:
    """Check a request without `host`, and record a denial. Raises Forbidden, NotFound."""
    with _recording_denial(route, gateway, clock, request, "scope host"):
        if route.operation not in WITHOUT_HOST:
            raise needs_host("this request")
        if check := WITHOUT_HOST[route.operation]:
            call = await _call(route, gateway, clock, request)
            await _read(route, gateway, partial(check, call), catch_up)


@contextmanager
def _recording_denial(
    route: Route, gateway: Gateway, clock: Clock, request: Request, lacking: str
) -> Iterator[None]:
    try:
        yield
    except (Forbidden, NotFound):
        draft = audit_draft(route, request, clock())
        path = draft.subject[:SUBJECT_CHARS]
        gateway.audit.deny(
            replace(draft, decision="denied", outcome=lacking, subject=path, args="")
        )
        raise


async def _read(
    route: Route, gateway: Gateway, read: Callable[[], Awaitable[T]], catch_up: CatchUp
) -> T:
    """Run a read. If it finds nothing, catch up with the cluster and run it again.

    The object may have just been created at another node. A node that is cut off can't catch up,
    and responds from the state that it has.
    """
    seen = gateway.view.revision
    try:
        return await read()
    except NotFound:
        with suppress(JobdError):
            await catch_up.by(_barrier(route, gateway))
        if gateway.view.revision == seen:
            raise
    return await read()


async def _change(route: Route, call: Call[Any, Any], catch_up: CatchUp) -> Answer:
    """Run the handler of a write. If it rejects the request, catch up and run it again.

    The rejection may be based on a stale state. A handler must therefore write nothing before it
    rejects a request. A rejection by the store is final, and isn't retried.
    """
    gateway, seen = call.gateway, call.gateway.view.revision
    try:
        return await _answer(route, call)
    except JobdError as refusal:
        if catch_up.is_done or refusal.retryable or route.streams_body:
            raise
        await catch_up.by(_barrier(route, gateway))
        if gateway.view.revision == seen:
            raise
    return await _answer(route, call)


def _barrier(route: Route, gateway: Gateway) -> Barrier:
    return gateway.strangers_barrier if route.scope == "public" else gateway.barrier


async def _while_in_contact(items: Items, gateway: Gateway) -> Items:
    """Yield a stream's items while the node can get news. Raises NoQuorum."""
    async with aclosing(items) as batches:
        while (batch := await gateway.cluster.next_items(anext(batches, None))) is not None:
            yield batch


def _created(route: Route, path: str, reply: Reply) -> str:
    """Return the path of the object that a request to `path` has created, or ""."""
    if location := reply.headers.get("Location"):
        return location.removeprefix("/api/v1")
    new_id = getattr(reply.value, "id", None) if route.status == 201 else None
    return f"{path}/{new_id}" if new_id else ""


def audit_draft(route: Route, request: Request, now_ms: int) -> AuditDraft:
    """Return the audit record of a request.

    It has no digest of the body if the route is `confidential` or `counted`. A `command` follows
    the path in the subject, and the digest is that of the whole command.
    """
    subject = route.path_with(request.params)
    told = b"" if route.confidential or route.counted else request.body
    if route.command and (words := [text for name, text in request.query if name == route.command]):
        told = shlex.join(words).encode(errors="backslashreplace")
        subject += f" {told.decode()}"
    return AuditDraft(
        time_ms=now_ms,
        operation=route.operation,
        decision="allowed",
        actor=request.principal.token_id,
        subject=subject,
        door=request.origin.door,
        remote=request.origin.remote,
        request=request.origin.request,
        args=hashlib.sha256(told).hexdigest() if told else "",
    )


async def _call(route: Route, gateway: Gateway, clock: Clock, request: Request) -> Call[Any, Any]:
    """Decode a request's query and body, and wait until the state is as recent as it demands."""
    asked = tuple(request.query)
    query = parse_query(asked, route.query)
    body = _bind(route, request.body)
    if route.streams_body:
        body = request.pieces or _in_one_piece(body)
    call = Call(
        gateway,
        clock,
        request.principal,
        request.params,
        request.headers,
        query,
        body,
        request.body,
        asked,
        remote=request.origin.remote,
    )
    if asked and isinstance(query, ChangeQuery):
        await _catch_up(gateway, query)
    return call


async def _in_one_piece(body: bytes) -> AsyncIterator[bytes]:
    yield body


async def _answer(route: Route, call: Call[Any, Any]) -> Answer:
    key = call.idempotency_key if route.changes and not route.is_for_senders else None
    try:
        is_conditional = route.conditional and "If-Match" in call.headers
        answer = await (_matched(route, call) if is_conditional else route.handler(call))
    except InvalidSpec as error:
        if error.for_admins is None or "admin" not in call.principal.scopes:
            raise
        raise InvalidSpec(error.for_admins, remedy=error.remedy) from None
    if not isinstance(answer, Reply):
        return answer
    if key is not None:
        answer.headers.setdefault("Idempotency-Key", key)
    if not route.changes and answer.etag is not None and call.knows(answer.etag):
        return replace(answer, value=None, status=304)
    return answer


async def _matched(route: Route, call: Call[Any, Any]) -> Answer:
    """Run the handler for each ETag in `If-Match`, until one of them matches.

    This is safe because an object has only one revision, and a mismatch changes nothing.
    """
    *others, last = revisions_to_match(call.headers.get("If-Match"))
    for revision in others:
        with suppress(PreconditionFailed):
            return await route.handler(replace(call, if_match=revision))
    return await route.handler(replace(call, if_match=last))


def encode_value(reply: Reply) -> bytes:
    """Return the body of a reply."""
    if reply.value is None:
        return b""
    return reply.value if isinstance(reply.value, bytes) else msgspec.json.encode(reply.value)


def _bind(route: Route, raw: bytes) -> Any:
    if route.body is bytes or route.large_body is not None:
        return raw
    if route.body is None:
        if raw.translate(None, b" \t\r\n") not in (b"", b"{}"):
            raise InvalidInput("this route takes no body")
        return None
    return decode_body(route.body, raw)


def decode_body(body: Any, raw: bytes) -> Any:
    """Decode a JSON body into the struct type `body`. Raises InvalidInput."""
    raw = raw.removeprefix(BOM_UTF8)  # some Windows tools write it, and RFC 8259 lets us skip it
    try:
        try:
            return _decoder(body).decode(raw or b"{}")
        except msgspec.ValidationError as error:
            if "got `float`" not in str(error):
                raise
        value = msgspec.json.Decoder(float_hook=_without_zero_fraction).decode(raw)
        return _decoder(body).decode(msgspec.json.encode(value))
    except RecursionError:
        raise InvalidInput("invalid request body: it is nested too deeply") from None
    except (msgspec.DecodeError, UnicodeDecodeError) as e:
        if any(escape[1] for escape in _ESCAPE.finditer(raw)):  # msgspec calls this truncated
            raise InvalidInput(
                "invalid request body: a text has half of a character, such as an emoji",
                remedy="Cut texts between characters. In JavaScript, use `toWellFormed()`.",
            ) from None
        cause = with_choices(e, body)
        raise InvalidInput(f"invalid request body: {cause}") from None


def _without_zero_fraction(number: str) -> msgspec.Raw:
    """Write 7.0 as 7: both are integers to JSON Schema, and so to `openapi.json`."""
    whole, point, fraction = number.partition(".")
    return msgspec.Raw(whole if point and not fraction.strip("0") else number)


@cache
def _decoder(body: Any) -> msgspec.json.Decoder[Any]:
    return msgspec.json.Decoder(body)


async def _catch_up(gateway: Gateway, query: ChangeQuery) -> None:
    """Wait until the state is as recent as a query demands. Raises InvalidInput, Unavailable."""
    revision = query.min_revision or 0
    if isinstance(query, ReadQuery):
        if query.consistency == "session" and query.min_revision is None:
            raise InvalidInput(
                "consistency=session needs min_revision",
                remedy="Set it to the X-JobD-Revision of the last response that you received.",
            )
        if query.consistency == "linearizable":
            await catch_up_of_request().by(gateway.barrier)
    if revision <= gateway.view.revision:
        return
    if await gateway.wait_revision(revision - 1, CATCH_UP_S) < revision:
        raise Unavailable(f"this node has not applied revision {revision} yet")
