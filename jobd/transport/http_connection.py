"""A blocking HTTP connection to a node, or to a reverse proxy in front of it.

It opens once, because another program may listen there later. It follows no redirect, so the token
goes only to the URL that was named. A timeout bounds each silence, not a whole slow transfer.
"""

from __future__ import annotations

import http.client
import re
import socket
import ssl
import sys
import time
import weakref
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from typing import Any, Final
from urllib.parse import unquote, urlsplit

from actors.errors import ActorUnavailable, ConfigError, InvalidInput, NoQuorum
from jobd.api.base.exchange import ApiItem, ApiReply, ClientRequest
from jobd.api.base.failure import PROXY_FAILURES, error_of
from jobd.discovery import is_loopback
from jobd.system.connecting import connect
from jobd.transport.failures import check_listener, not_connected, unreachable, why
from jobd.transport.interruptible import InterruptibleResponse
from jobd.transport.origin import Origin

PIECE_BYTES: Final = 64 * 1024
STREAM_SILENCE_S: Final = 45.0  # three heartbeats
_REWRITTEN: Final = r"//|/\.\.?(?=/|$)"  # nginx normalizes a path when it removes the prefix
_IDLE_S: Final = 4.0  # some proxies close an idle connection after 5 s
Warn = Callable[[str], None]  # gets the URL


class HttpConnection:
    """An open connection. With a `ca`, TLS trusts no other CA. Raises JobdError.

    `warn` is called before any request if others could read the token on its way.
    """

    def __init__(
        self, url: str, token: str, ca: str, timeout_s: float, warn: Warn = lambda _url: None
    ) -> None:
        self.address = url
        self._prefix = urlsplit(url).path
        self._credential = credential_of(token)
        self._origin = Origin("client")
        self._http = _unopened(url, ca, timeout_s)
        self._http.auto_open = 0
        vars(self._http)["_create_connection"] = connect
        if sys.platform == "win32":
            self._http.response_class = InterruptibleResponse
        try:
            self._http.connect()
            self._socket: socket.socket = self._http.sock
            peers = self._socket.getsockname()[0], self._socket.getpeername()[0]
        except (OSError, UnicodeError) as error:
            self._http.close()
            raise not_connected(url, error, ca) from None
        self.close = weakref.finalize(self, self._socket.close)
        self._used_s = time.time()  # unlike monotonic time, this passes while a laptop sleeps
        try:
            check_path(url, token, peers, warn)
        except ActorUnavailable:
            self.close()
            raise

    @property
    def is_fresh(self) -> bool:
        """Whether it can take another request."""
        if self._http.sock is None or time.time() - self._used_s > _IDLE_S:
            return False
        try:
            self._socket.setblocking(False)
            self._socket.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
        return False

    def interrupt(self) -> None:
        """Break the connection from another thread."""
        if not self._origin.is_inherited:
            with suppress(OSError):
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)  # beneath any TLS

    def ask(self, request: ClientRequest, timeout_s: float, to: str = "") -> ApiReply:
        """Return the node's response. Only ZeroMQ can send a request `to` another actor."""
        with self._response(request, timeout_s) as response:
            if request.operation and response.headers.get_content_type() == "text/event-stream":
                raise InvalidInput(f"{request.operation} returns a stream: request it as a stream")
            return self._reply(response)

    def fetch(self, request: ClientRequest, write: Callable[[bytes], None]) -> ApiReply:
        """Write a file piece by piece, and return the response without it."""
        with self._response(request, STREAM_SILENCE_S) as response:
            if response.status != 200:
                return self._reply(response)
            for piece in self._pieces(response):
                write(piece)
            return ApiReply(200, _Headers(response.getheaders()), b"")

    def stream(self, request: ClientRequest) -> Generator[ApiReply | list[ApiItem], None, None]:
        """Yield the response's head, and then the server-sent events as they arrive."""
        with self._response(request, STREAM_SILENCE_S) as response:
            if response.status != 200:
                yield self._reply(response)
                return
            yield ApiReply(200, _Headers(response.getheaders()), b"")
            unread = bytearray()
            for piece in self._pieces(response):
                unread += piece
                if b"\n" in piece:
                    *events, unread = unread.split(b"\n\n")
                    yield [item for event in events if (item := _item_of(bytes(event)))]
            if "X-JobD-Stale" in response.headers:
                raise NoQuorum(f"{self.address} has no contact with a majority of the voters")
            raise self._lost("the stream ended")

    def _response(self, request: ClientRequest, timeout_s: float) -> http.client.HTTPResponse:
        try:
            target, headers = self._prefix + request.target, self._credential | request.http_headers
        except UnicodeEncodeError as error:
            raise TypeError(f"the request can't be sent: {error}") from None
        if self._prefix and (odd := re.search(_REWRITTEN, unquote(request.target.split("?")[0]))):
            remedy = "Choose another name, or use the node's own address."
            raise InvalidInput(f"a proxy would change a name with `{odd[0]}`", remedy=remedy)
        body: Any = request.body or None
        if (size := len(request.body)) > PIECE_BYTES:  # each piece gets the whole timeout
            headers["Content-Length"] = str(size)
            body = (request.body[at : at + PIECE_BYTES] for at in range(0, size, PIECE_BYTES))
        with self._talking():
            self._socket.settimeout(timeout_s)
            with suppress(ConnectionError):  # a server may reject a body before it has all of it
                self._http.request(request.method, target, body, headers)
            response = self._http.getresponse()
        if request.operation and (stray := _stray(response)):
            response.close()
            raise ConfigError(
                f"{self.address} responds with {stray} instead of JobD's API",
                remedy="Use the exact URL at which JobD is served, with its scheme and path.",
            )
        return response

    def _reply(self, response: http.client.HTTPResponse) -> ApiReply:
        has_length = response.chunked or response.length is not None
        with self._talking():
            reply = ApiReply(response.status, _Headers(response.getheaders()), response.read())
        if not (has_length or reply.body):  # `http.client` accepts headers that were cut short
            raise self._lost("the response is incomplete")
        if reply.status in PROXY_FAILURES and not reply.body.startswith(b"{"):
            cause = error_of(reply.status, b"")
            lost = self._lost(cause.message)
            lost.status, lost.remedy = cause.status, cause.remedy
            raise lost
        return reply

    def _pieces(self, response: http.client.HTTPResponse) -> Iterator[bytes]:
        with self._talking():
            while piece := response.read1(PIECE_BYTES):
                yield piece
                self._origin.check()
        if response.length:
            raise self._lost("the response is incomplete")

    @contextmanager
    def _talking(self) -> Iterator[None]:
        try:
            yield
        except (OSError, http.client.HTTPException) as error:
            raise self._lost(why(error)) from None
        self._used_s = time.time()

    def _lost(self, cause: str) -> ActorUnavailable:
        return unreachable(self.address, cause, maybe_executed=True)


class _Headers(dict[str, str]):
    """Headers that are found in any case, because proxies respell `ETag` and `X-JobD-Revision`."""

    def __missing__(self, name: str) -> str:
        return {key.lower(): value for key, value in self.items()}[name.lower()]

    def __contains__(self, name: object) -> bool:
        return str(name).lower() in map(str.lower, self)

    def get(self, name: str, default: Any = None) -> Any:
        return self[name] if name in self else default


def credential_of(token: str) -> dict[str, str]:
    """Return the header that carries a token, if there is a token."""
    return {"Authorization": f"Bearer {token}"} if token else {}


def check_path(url: str, token: str, peers: tuple[str, str], warn: Warn) -> None:
    """Check a new connection between two IP addresses before it carries a token.

    Raises ActorUnavailable if the token isn't meant for that listener.
    """
    check_listener(url, token)
    if token and url.startswith("http://") and leaves_machine(*peers):
        warn(url)


def leaves_machine(here: str, there: str) -> bool:
    """Return whether a connection between these IP addresses leads to another machine."""
    return there != here and not is_loopback(there)


def _unopened(url: str, ca: str, timeout_s: float) -> http.client.HTTPConnection:
    node = urlsplit(url)
    host = node.hostname or ""
    if node.scheme != "https":
        return http.client.HTTPConnection(host, node.port or 80, timeout=timeout_s)
    if not ca:
        return http.client.HTTPSConnection(host, node.port or 443, timeout=timeout_s)
    from jobd.tls.pinned import FixedNameConnection, pinned_context

    return FixedNameConnection(host, node.port or 443, pinned_context(ca), timeout_s)


def _stray(response: http.client.HTTPResponse) -> str:
    """Describe a response that looks like a success, but comes from another application."""
    if 300 <= response.status < 400 and "Location" in response.headers:
        return f"a redirect to {response.headers['Location'].partition('?')[0]}"
    is_page = response.status == 200 and response.headers.get_content_type() == "text/html"
    return "a web page" if is_page and "Content-Disposition" not in response.headers else ""


def _item_of(event: bytes) -> ApiItem | None:
    fields = dict(line.partition(b": ")[::2] for line in event.split(b"\n"))
    if b"data" not in fields:  # a comment
        return None
    name, id_ = fields.get(b"event", b"message"), fields.get(b"id", b"")
    return ApiItem(name.decode(), id_.decode(), fields[b"data"])
