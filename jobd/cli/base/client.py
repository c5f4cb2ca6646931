"""The HTTP client, built on `http.client`. It retries safely and raises API errors as `Failure`.

Any node of a cluster can serve a request. If a node is unreachable or temporarily unavailable, the
request goes to the next one. A request that may have been received is repeated only if it is a read
or has an idempotency key, so that nothing happens twice. Within `client.outage.waiting()`, such
requests are repeated for as long as the network is down.
"""

from __future__ import annotations

import http.client
import json
import math
import os
import ssl
import time
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from typing import Any, Final, NamedTuple
from urllib.parse import SplitResult, quote, urlencode, urlsplit

from actors.model.ids import make_id
from jobd.cli.base import failure, transport
from jobd.cli.base.discovery import DEFAULT_URL, Found
from jobd.cli.base.failure import Failure
from jobd.cli.base.outage import QUIET_S, Outage
from jobd.cli.base.output import note
from jobd.cli.base.server_events import Event, Parse, read_events
from jobd.discovery import LocalToken, is_loopback
from jobd.job_context import headers_of

PREFIX: Final = "/api/v1"
YAML: Final = {"Content-Type": "application/yaml"}
TIMEOUT_S: Final = 90.0  # above the longest wait of the API
STREAM_TIMEOUT_S: Final = 45.0  # three heartbeats
PATIENCE_S: Final = 60.0  # how long a node that was there may be away
KEY_LIFE_S: Final = 600.0  # after this, the cluster may have forgotten a key that we generated
HURRY_S: Final = 10.0  # of a node that may be frozen, while there are others to ask
_REMEDIES: Final = {  # where the node's own is for those who write HTTP
    "unauthenticated": (
        "If your token has expired or was revoked, ask for a new token or invite. Pass a token "
        "with --token or JOBD_TOKEN. The node's admin token is in admin.token in its data "
        "directory."
    ),
}
_CHECK_NETWORK: Final = "Check your network connection, and that the node is still running."
_PIECE_BYTES: Final = 64 * 1024
_JSON: Final = "application/json"
_LAST: Final = 2**31 - 1  # above every k of a revision
_CUT_OFF: Final = "has no contact with a majority of the voters"
_NOT_NOW: Final = {
    "actor_unavailable",
    "busy",
    "in_flight",
    "mailbox_full",
    "no_quorum",
    "outcome_unknown",
    "timeout",
    "unavailable",
}


class Unreachable(Failure):
    """A node did not answer; `may_hold`: it may have received the request."""

    status = 503  # as one that can't just now

    def __init__(
        self, url: str, why: str, *, may_hold: bool = True, remedy: str = transport.START_A_NODE
    ) -> None:
        super().__init__(
            f"no node reachable at {url} ({why})",
            remedy=remedy,
            exit_code=failure.UNREACHABLE,
        )
        self.may_hold = may_hold


class Answer(NamedTuple):
    """A response that is not a problem."""

    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self) -> Any:
        """The body as JSON."""
        return json.loads(self.body)

    @property
    def event_id(self) -> str:
        """An id after which only the events follow that are newer than this response."""
        return f"{self.headers['X-JobD-Revision']}-{_LAST}"


class Client:
    """The API of a cluster's nodes. Except in a transfer, each request has its own connection.

    `locate` says where they are, with which token; it is asked again while none answers, for a node
    may come back at another port. `timeout_s` bounds each step of a request.
    """

    def __init__(self, locate: Callable[[], Found], *, timeout_s: float = TIMEOUT_S) -> None:
        self._locate = locate
        self._timeout_s = timeout_s
        self._reached = False  # whether a node answered: then it may come back
        self._others: list[SplitResult] | None = None  # that a node named, None: it was not asked
        self._cut_off: set[str] = set()  # the nodes of which the user was told so
        self._has_warned = False  # of a token in clear
        self._idle: dict[str, list[http.client.HTTPConnection]] = {}  # of transfers, by node
        self.outage = Outage()
        self._go(locate())

    def _go(self, found: Found) -> None:
        self._nodes = [*map(_split, found.urls), *(self._others or ())]
        self._source, self._token = found.source, _checked(found.token)
        self.ca = found.ca

    def _meet(self) -> None:
        """Check that a node answers, and ask it for the others if it is the only one known.

        Raises Unreachable if no node has ever answered.
        """
        if self._others is not None:
            return
        self._others = []
        try:
            if len(self._nodes) > 1 or self.ca:  # the addresses that nodes show serve no TLS
                self.request("GET", "/healthz")
                return
            shown = self.request("GET", "/nodes").json["items"]
        except Refused:  # a token that may not look, or a node that can't just now
            return
        except Unreachable as e:
            if self._reached:
                return
            e.may_hold = False  # the caller's own request hasn't been sent
            raise
        known = {node.netloc for node in self._nodes}
        self._others = [url for url in other_urls(self._nodes[0], shown) if url.netloc not in known]
        self._nodes += self._others

    @property
    def url(self) -> str:
        """The node that is asked next."""
        return f"{self._nodes[0].scheme}://{self._nodes[0].netloc}"

    @property
    def nodes(self) -> list[SplitResult]:
        """The nodes, in the order in which to ask them."""
        return self._nodes

    def prefer(self, node: SplitResult) -> None:
        """Ask this node first from now on."""
        self._nodes = sorted(self._nodes, key=lambda each: each != node)

    @property
    def headers(self) -> dict[str, str]:
        """The headers of every request. Call `check_listener` before you send them."""
        credential = {"Authorization": f"Bearer {self._token}"} if self._token else {}
        return credential | headers_of(os.environ)

    def check_listener(self, node: SplitResult) -> None:
        """Raise Unreachable unless the token may go through a connection that has just opened."""
        if isinstance(token := self._token, LocalToken) and not token.is_for(node.netloc):
            raise Unreachable(f"{node.scheme}://{node.netloc}", token.why_withheld, may_hold=False)

    def _pause(self) -> None:
        """Wait a moment, then look where the nodes are now; other ones than before are not they."""
        time.sleep(self.outage.pause_s)
        with suppress(Failure):
            found = self._locate()
            if found.source == self._source and len(found.urls) == 1:
                self._go(found)

    def _next_node(self) -> None:
        self._nodes = [*self._nodes[1:], self._nodes[0]]  # one step: threads share a client

    def request(
        self,
        method: str,
        path: str,
        *,
        query: dict[str, Any] | None = None,
        body: Any = None,
        headers: dict[str, str] | None = None,
    ) -> Answer:
        """Send one request; a body that is not bytes goes as JSON. Raises Failure."""
        sent = dict(headers or {})
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
            sent.setdefault("Content-Type", _JSON)
        repeatable = method == "GET" or "Idempotency-Key" in sent
        target = target_of(path, query)
        waits = "wait" in (query or ())
        failures: list[Unreachable | Refused] = []
        for left in reversed(range(len(self._nodes))):
            hurry = left and repeatable and not waits
            timeout_s = min(HURRY_S, self._timeout_s) if hurry else self._timeout_s
            timeout_s = min(timeout_s, self.outage.left_s + HURRY_S)
            try:
                return self._ask(method, target, body, sent, timeout_s)
            except (Unreachable, Refused) as e:
                if e.status != 503 or (e.may_hold and not repeatable):
                    raise
                failures.append(e)
            self._next_node()
        raise max(failures, key=lambda e: (isinstance(e, Refused), e.may_hold))

    def _ask(
        self,
        method: str,
        target: str,
        body: bytes | None,
        headers: dict[str, str],
        timeout_s: float,
    ) -> Answer:
        with closing(self._connect(timeout_s)) as connection:
            return self._exchange(connection, method, target, body, headers)

    def _exchange(
        self,
        connection: http.client.HTTPConnection,
        method: str,
        target: str,
        body: bytes | None,
        headers: dict[str, str],
    ) -> Answer:
        try:
            response = self._send(connection, method, target, body, headers)
            has_length = response.chunked or response.length is not None
            answer = Answer(response.status, response.headers, response.read())
        except (OSError, http.client.HTTPException) as e:
            raise self._lost(transport.why(e)) from None
        if not (has_length or answer.body):  # `http.client` accepts headers that were cut short
            raise self._lost("the response is incomplete")
        if answer.status >= 400:
            refusal = refusal_of(answer.status, answer.body)
            if self._reached and refusal.is_from_proxy:
                raise self._lost(f"a proxy responds with {refusal.cause}")
            self._reached = True
            raise refusal
        self._reached = True
        self.outage.end()
        return answer

    def _lost(self, why: str) -> Unreachable:
        remedy = _CHECK_NETWORK if self._reached else transport.START_A_NODE
        return Unreachable(self.url, why, remedy=remedy)

    def get(self, path: str, **query: Any) -> Any:
        """Return the JSON of a GET; what is None or () is left out, an empty text is not."""
        while True:
            try:
                return self.request("GET", path, query=query).json
            except Unreachable as e:
                if not (self._reached and self.outage.is_waited_out(e.cause)):
                    raise
            self._pause()

    def find(self, path: str) -> dict[str, Any] | None:
        """Return the JSON of a GET, None where there is nothing."""
        try:
            found: dict[str, Any] = self.get(path)
        except Refused as e:
            if e.exit_code != failure.NOT_FOUND:
                raise
            return None
        return found

    def submit(self, path: str, *, body: Any = None, key: str | None = None, **more: Any) -> Answer:
        """POST what must happen once: the same key again while the outcome is unknown.

        A key of our own has the form of an id, so it becomes the job's id and leaves no record.
        Raises Unreachable at once where no node ever answered.
        """
        if key is None:  # an empty one is the caller's mistake, which the node refuses
            key = new_key()
        headers = {**more.pop("headers", {}), "Idempotency-Key": key}
        self._meet()
        return self._patiently(
            lambda: self.request("POST", path, body=body, headers=headers, **more), KEY_LIFE_S
        )

    def deliver(self, method: str, path: str, body: Any) -> Answer:
        """Send a write that is safe to repeat without an idempotency key."""
        return self._patiently(lambda: self.request(method, path, body=body))

    def transfer(self, method: str, path: str, body: Any = None) -> Answer:
        """Send one of the many requests of a file transfer, which are all safe to repeat.

        Their connections stay open, since a new one would start slowly. Any thread may call this.
        """
        data = body if isinstance(body, bytes | None) else json.dumps(body).encode()
        headers = {"Content-Type": "application/octet-stream" if data is body else _JSON}

        def send() -> Answer:
            node = self._nodes[0]
            try:
                return self._ask_again(node, method, target_of(path, None), data, headers)
            except (Unreachable, Refused) as e:
                if e.status == 503 and self._nodes[0] is node:
                    self._next_node()
                raise

        self._meet()
        try:
            return self._patiently(send)
        except Unreachable as e:
            e.remedy += " The next transfer of these files resumes where this one stopped."
            raise

    def _ask_again(
        self,
        node: SplitResult,
        method: str,
        target: str,
        body: bytes | None,
        headers: dict[str, str],
    ) -> Answer:
        idle = self._idle.setdefault(node.netloc, [])
        try:
            connection = idle.pop()
        except IndexError:
            connection = self._connect(self._timeout_s)
        try:
            answer = self._exchange(connection, method, target, body, headers)
        except BaseException as e:
            connection.close()
            with suppress(IndexError):  # each of the others could take a whole timeout to fail
                while isinstance(e, Unreachable):
                    idle.pop().close()
            raise
        # Without a socket, it would reconnect without our checks.
        if connection.sock is not None and self._idle.get(node.netloc) is idle:
            idle.append(connection)
        else:
            connection.close()
        return answer

    def close(self) -> None:
        """Close the connections of transfers: the idle ones now, and the others after use."""
        lists, self._idle = self._idle, {}
        for idle in lists.values():
            while idle:
                idle.pop().close()

    def wait(self, path: str, **query: Any) -> Any:
        """Return the JSON of a GET that may find the node restarting."""
        return self.read(path, query).json

    def outlast(self, path: str, **query: Any) -> Any:
        """Return the JSON of a GET, and silently try again for as long as no node can serve it."""
        while True:
            try:
                self._meet()
                return self.request("GET", path, query=query).json
            except (Unreachable, Refused) as e:
                if isinstance(e, Refused) and e.code not in _NOT_NOW and e.status < 500:
                    raise
            self._pause()

    def read(self, path: str, query: dict[str, Any]) -> Answer:
        """Return the answer of a GET that may find the node restarting."""
        if self._reached or "wait" in query:  # a long poll is too slow to show that a node is there
            self._meet()
        answer = self._patiently(lambda: self.request("GET", path, query=query))
        if "wait" in query and self._is_cut_off(answer.headers):
            self._next_node()
        return answer

    def _is_cut_off(self, headers: http.client.HTTPMessage) -> bool:
        """Return whether the node that has answered hears no majority, and say so once."""
        is_cut_off = "X-JobD-Stale" in headers
        if not is_cut_off:
            self._cut_off.discard(self.url)
        elif self.url not in self._cut_off:
            self._cut_off.add(self.url)
            note(f"jobctl: the node at {self.url} {_CUT_OFF}, so its responses may be out of date")
        return is_cut_off

    def stream(
        self,
        path: str,
        query: dict[str, Any],
        after: str = "",
        *,
        parse: Parse = json.loads,
        heartbeats: bool = False,
    ) -> Iterator[Event]:
        """Yield the events of a stream, across reconnections, until the caller stops.

        Resumes after the last id, so nothing is repeated or left out that the server does not tell
        as a gap. Raises Unreachable when no node has it any more.
        """
        with suppress(Unreachable):
            self._meet()
        since, failures = time.monotonic(), 0
        while True:
            try:
                for event in self._stream_once(path, query, after, parse):
                    since, failures = time.monotonic(), 0
                    after = event[1] or after
                    if heartbeats or event[0] != "heartbeat":
                        yield event
                lost = self._lost("the stream ended")
            except Unreachable as e:
                lost = e
            except (OSError, http.client.HTTPException) as e:
                lost = self._lost(transport.why(e))
            except Refused as e:
                if e.code not in _NOT_NOW and not e.is_from_proxy:
                    raise
                lost = Unreachable(self.url, e.cause)
            self._next_node()
            failures += 1
            if failures < len(self._nodes):
                continue
            is_early = time.monotonic() - since <= PATIENCE_S
            if not (self._reached and (self.outage.is_waited_out(lost.cause) or is_early)):
                raise lost
            self._pause()

    def _stream_once(
        self, path: str, query: dict[str, Any], after: str, parse: Parse
    ) -> Iterator[Event]:
        connection = self._connect(STREAM_TIMEOUT_S)
        try:
            headers = {"Last-Event-ID": after} if after else {}
            response = self._send(connection, "GET", target_of(path, query), None, headers)
            if response.status != 200:
                raise refusal_of(response.status, response.read())
            self._reached = True
            is_cut_off = self._is_cut_off(response.headers)
            if not is_cut_off:
                self.outage.end()
            yield from read_events(response, parse)
            if is_cut_off:
                raise Unreachable(self.url, f"it {_CUT_OFF}")
        finally:
            connection.close()

    def _patiently(self, send: Callable[[], Answer], at_most_s: float = math.inf) -> Answer:
        """Repeat a request for PATIENCE_S after its first failure, or throughout an outage."""
        last_s = time.time() + at_most_s  # unlike monotonic time, this passes while a laptop sleeps
        since_s: float | None = None
        unknown: Unreachable | Refused | None = None  # it may hold, whatever is said later
        told = False
        while True:
            try:
                return send()
            except (Unreachable, Refused) as e:
                if not (self._reached and (isinstance(e, Unreachable) or e.code in _NOT_NOW)):
                    raise
                error = e
            if error.may_hold and not isinstance(unknown, Refused):
                unknown = error
            if isinstance(error, Unreachable) and self.outage.is_waited_out(error.cause):
                since_s = None
            else:
                since_s = since_s or time.monotonic()
                waited_s = time.monotonic() - since_s
                if waited_s >= PATIENCE_S or not self.outage.left_s:
                    break
                if not told and waited_s >= QUIET_S:
                    note(f"{error.cause}; trying again for up to {PATIENCE_S:.0f} s")
                    told = True
            self._pause()
            if time.time() > last_s:
                break
        error.may_hold = unknown is not None
        raise unknown if isinstance(unknown, Refused) else error

    def _connect(self, timeout_s: float) -> http.client.HTTPConnection:
        node = self._nodes[0]
        connection = transport.connection_to(node, self.ca, timeout_s)
        try:
            connection.connect()
            is_exposed = transport.is_readable_on_the_way(connection)
        except OSError as e:
            connection.close()
            is_network = self._reached and not isinstance(e, ssl.SSLCertVerificationError)
            remedy = _CHECK_NETWORK if is_network else transport.remedy(e, node, self.ca)
            raise Unreachable(self.url, transport.why(e), may_hold=False, remedy=remedy) from None
        try:
            self.check_listener(node)
        except Unreachable:
            connection.close()
            raise
        if is_exposed and self._token and not self._has_warned:
            self._has_warned = True
            note(
                f"jobctl: warning: your token travels unencrypted to {self.url}",
                "  Set http.public on the node, and use `jobctl invite` and `jobctl login`.",
            )
        return connection

    def _send(
        self,
        connection: http.client.HTTPConnection,
        method: str,
        target: str,
        body: bytes | None,
        headers: dict[str, str],
    ) -> http.client.HTTPResponse:
        if body and len(body) > _PIECE_BYTES:  # on a slow link, each piece gets the whole timeout
            pieces = (body[i : i + _PIECE_BYTES] for i in range(0, len(body), _PIECE_BYTES))
            length = {"Content-Length": str(len(body))}
            connection.request(method, target, pieces, self.headers | headers | length)
        else:
            connection.request(method, target, body, self.headers | headers)
        return connection.getresponse()


class Refused(Failure):
    """The node answered with a problem."""

    def __init__(self, status: int, problem: dict[str, Any]) -> None:
        self.code = str(problem.get("type", "")).rpartition(":")[2]
        self.own_remedy: str = problem.get("remedy", "")  # as the node wrote it
        # A failed health check is not a problem document, and has a `reason` instead.
        cause = problem.get("detail") or problem.get("title") or problem.get("reason")
        super().__init__(
            cause or f"status {status}",
            remedy=_REMEDIES.get(self.code) or self.own_remedy,
            exit_code=failure.of_problem(status, self.code),
        )
        self.status = status
        self.may_hold = self.code in ("outcome_unknown", "timeout")
        self.is_from_proxy = status in (502, 503, 504) and not cause
        self.problems: list[dict[str, Any]] = problem.get("errors", [])
        self.file: str | None = None  # that the places of the problems are in


def new_key() -> str:
    """Return a new idempotency key in the form of an id."""
    return make_id(time.time_ns() // 1_000_000, int.from_bytes(os.urandom(10), "big"))


def refusal_of(status: int, body: bytes) -> Refused:
    """Return the error for a response that is not a success."""
    try:
        problem = json.loads(body)
    except ValueError:
        problem = {}
    return Refused(status, problem if isinstance(problem, dict) else {})


def _split(url: str) -> SplitResult:
    try:
        parts = urlsplit(url if "://" in url else f"http://{url}")
        usable = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    except ValueError:  # its port, or the brackets of an address
        usable = False
    if not usable:
        raise Failure(
            f"{url!r} is not a valid node URL",
            remedy=f"Use a URL such as {DEFAULT_URL}.",
            exit_code=failure.USAGE,
        )
    return parts


def other_urls(node: SplitResult, shown: list[dict[str, Any]]) -> Iterator[SplitResult]:
    """Yield where the nodes that a node shows serve HTTP, as far as they can be reached from here.

    Another machine's loopback is not ours, and an address of all interfaces names none.
    """
    here = is_loopback(node.hostname or "")
    for other in shown:
        host, _, port = other["addresses"].get("http", "").rpartition(":")
        reachable = host.strip("[]") not in ("", "0.0.0.0", "::")  # noqa: S104 - it is refused
        if other["state"] == "up" and reachable and (here or not is_loopback(host.strip("[]"))):
            yield _split(f"{node.scheme}://{host}:{port}")


def _checked(token: str | None) -> str | None:
    """Return a token without what a file or a shell left around it; never shown in an error."""
    if token and token != token.strip():
        token = token.strip()
    if token and not (token.isascii() and token.isprintable()):
        raise Failure(
            "this is not a JobD token: it contains invalid characters",
            remedy="Use the token exactly as `jobctl token create` printed it.",
            exit_code=failure.CREDENTIAL,
        )
    return token


def target_of(path: str, query: dict[str, Any] | None) -> str:
    """Return the full path of a request, with its query."""
    root = path in ("/healthz", "/readyz")
    full = path if root or path.startswith(PREFIX) else PREFIX + path
    wanted = {name: value for name, value in (query or {}).items() if value not in (None, ())}
    return f"{full}?{urlencode(wanted, doseq=True)}" if wanted else full


def path_of(noun: str, name: str) -> str:
    """Return the path of what has a name: a schedule, trigger, hook, pipeline, secret or stream."""
    return f"/{noun}s/{quote(name, safe='')}"
