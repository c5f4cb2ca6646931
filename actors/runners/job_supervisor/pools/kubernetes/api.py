"""A client for the API server of one cluster, with bounds on its connections.

Every method raises PoolError if the cluster can't be used, and RejectedError if the server rejects
the one request. A request is repeated only if the server hasn't acted on it: once with a fresh
credential after status 401, and a few times after status 429.
"""

from __future__ import annotations

import asyncio
import re
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, suppress
from email.utils import parsedate_to_datetime
from functools import cached_property, partial
from typing import Any, Final, TypeVar

import aiohttp
import msgspec

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.limits import KUBERNETES_LOG_STREAMS, KUBERNETES_REQUESTS, KUBERNETES_TRANSFERS
from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.kubernetes.access import Access, read_access
from actors.runners.ray_gateway.wire import until_first

_T = TypeVar("_T")

RESPONSE_S: Final = 40.0  # more than an admission webhook may take
_CONNECT_S: Final = 10.0
_REREAD_S: Final = 10.0  # between two readings of the kubeconfig file, at least
_EXPIRY_MARGIN_S: Final = 30.0
_THROTTLED_PAUSES: Final = 3
_LONGEST_PAUSE_S: Final = 10.0  # all pauses together are shorter than `RESPONSE_S`
_ERROR_BYTES: Final = 16 * 1024
_FORBIDDEN: Final = re.compile(r'is forbidden: User ".*" cannot \w+ resource')
_STDIN, _STDOUT, _STDERR, _STATUS = range(4)  # the channels of `exec`
ROLE_REMEDY: Final = "bind the role from JobD's Kubernetes guide to the pool's user"

Take = Callable[[bytes], object]  # receives the next piece of an output


class _Cause(msgspec.Struct):
    reason: str = ""
    message: str = ""


class _Details(msgspec.Struct):
    causes: list[_Cause] = []


class _Status(msgspec.Struct):
    status: str = ""
    message: str = ""
    details: _Details = msgspec.field(default_factory=_Details)


class Api:
    """The connections to one API server. In a path, `{}` stands for the pool's namespace."""

    def __init__(self, settings: KubernetesSettings) -> None:
        self.server = ""
        self.namespace = ""
        self.was_forbidden = False  # whether a request has lacked a permission
        self.log_streams = asyncio.Semaphore(KUBERNETES_LOG_STREAMS)
        self.log_polls = asyncio.Semaphore(KUBERNETES_TRANSFERS)
        self._settings = settings
        self._requests = asyncio.Semaphore(KUBERNETES_REQUESTS)
        self._reading = asyncio.Lock()
        self._access: tuple[Access, ssl.SSLContext] | PoolError | None = None
        self._read_at = 0.0
        self._is_doubted = False
        self._clock_offset = 0.0

    @cached_property
    def _session(self) -> aiohttp.ClientSession:
        connector = aiohttp.TCPConnector(limit=0)  # each kind of connection has its own bound
        return aiohttp.ClientSession(connector=connector, cookie_jar=aiohttp.DummyCookieJar())

    async def close(self) -> None:
        """Close all connections."""
        await self._session.close()

    def now(self) -> float:
        """Return the server's time in Unix seconds. It may be up to a second behind."""
        return time.time() + self._clock_offset

    def doubt_access(self) -> None:
        """Read the kubeconfig file again soon, because its user may have corrected it."""
        self._is_doubted = True

    async def call(
        self,
        method: str,
        path: str,
        result: type[_T],
        body: object = None,
        query: Mapping[str, str] | None = None,
    ) -> _T:
        """Send a request, and return the decoded response. A PATCH is a strategic merge."""
        async with self._requests, self._response(method, path, query, body, RESPONSE_S) as got:
            data = await got.read()
        try:
            return msgspec.json.decode(data, type=result)
        except msgspec.DecodeError as error:
            raise PoolError(
                "unusable",
                f"{self.server} doesn't respond like a Kubernetes API server ({error}); check the "
                "`server` in the kubeconfig file",
            ) from None

    async def find(self, path: str, result: type[_T]) -> _T | None:
        """Return an object, or None if it doesn't exist."""
        try:
            return await self.call("GET", path, result)
        except RejectedError as error:
            # A proxy in front of the server may respond with 404 for other reasons.
            if error.status == 404 and f'"{path.rpartition("/")[2]}" not found' in str(error):
                return None
            raise

    async def stream(
        self, path: str, query: Mapping[str, str], silent_s: float, take: Take
    ) -> None:
        """Pass on the body of a response as it arrives. The caller bounds the number of streams."""
        async with self._response("GET", path, query, None, silent_s) as response:
            async for piece in response.content.iter_any():
                take(piece)

    async def execute(
        self,
        path: str,
        query: list[tuple[str, str]],
        stdin: Iterable[bytes],
        take: Take,
        silent_s: float,
    ) -> tuple[int, str]:
        """Run a command in a Pod, pass on its stdout, and return its exit code and stderr."""

        async def connect(url: str, options: dict[str, Any]) -> aiohttp.ClientWebSocketResponse:
            try:
                socket: aiohttp.ClientWebSocketResponse = await self._session.ws_connect(
                    url, params=query, protocols=["v4.channel.k8s.io"], **options
                )
            except aiohttp.WSServerHandshakeError as error:
                self.was_forbidden |= error.status == 403
                raise RejectedError(
                    error.status, f"`exec` got HTTP status {error.status}"
                ) from None
            return socket

        with self._translated():
            async with asyncio.timeout(RESPONSE_S):
                socket = await self._authorized(f"{path}/exec", connect)
            async with socket, asyncio.timeout(silent_s) as silence:
                return await _converse(socket, stdin, take, silence, silent_s)

    @asynccontextmanager
    async def _response(
        self, method: str, path: str, query: Mapping[str, str] | None, body: object, silent_s: float
    ) -> AsyncIterator[aiohttp.ClientResponse]:
        async def send(url: str, options: dict[str, Any]) -> aiohttp.ClientResponse:
            kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
            options["headers"]["Content-Type"] = f"application/{kind}"
            response = await self._session.request(
                method,
                url,
                params=query,
                data=None if body is None else msgspec.json.encode(body),
                timeout=aiohttp.ClientTimeout(connect=_CONNECT_S, sock_read=silent_s),
                allow_redirects=False,
                **options,
            )
            with suppress(KeyError, ValueError):
                sent_at = parsedate_to_datetime(response.headers["Date"]).timestamp()
                self._clock_offset = sent_at - time.time()
            if response.status < 300:
                return response
            async with response:
                text = await response.read()
            retry_after = response.headers.get("Retry-After", "")
            raise RejectedError(response.status, _status_of(text).message, retry_after)

        with self._translated():
            async with await self._authorized(path, send) as response:
                yield response

    async def _authorized(
        self, path: str, send: Callable[[str, dict[str, Any]], Awaitable[_T]]
    ) -> _T:
        for _ in range(2):
            access, tls = await self._current_access()
            options = {
                "headers": {"Authorization": access.authorization} if access.authorization else {},
                "ssl": tls,
                "server_hostname": access.server_name,
                "proxy": access.proxy,
            }
            url = access.server + path.replace("{}", access.namespace)
            try:
                return await _patiently(partial(send, url, options))
            except RejectedError as error:
                if error.status == 403 and _FORBIDDEN.search(str(error)):
                    self.was_forbidden = True
                    raise PoolError("credential", f"{error}; {ROLE_REMEDY}") from None
                if error.status != 401:
                    raise
                self.doubt_access()
        raise PoolError(
            "credential",
            f"{self.server} has rejected the pool's credential, which is wrong or has expired; "
            "renew it in the kubeconfig file",
        )

    async def _current_access(self) -> tuple[Access, ssl.SSLContext]:
        async with self._reading:
            known = self._access
            is_good = (
                isinstance(known, tuple)
                and not self._is_doubted
                and time.time() < known[0].expires_at - _EXPIRY_MARGIN_S
            )
            if known is None or not (is_good or time.monotonic() < self._read_at + _REREAD_S):
                try:
                    access = await read_access(self._settings)
                    known = access, access.tls()
                    self.server, self.namespace = access.server, access.namespace
                except PoolError as error:
                    known = error
                self._access, self._read_at, self._is_doubted = known, time.monotonic(), False
        if isinstance(known, PoolError):
            raise PoolError(known.problem, str(known))
        return known

    @contextmanager
    def _translated(self) -> Iterator[None]:
        try:
            yield
        except aiohttp.ClientConnectorCertificateError as error:
            why = getattr(error.certificate_error, "verify_message", error.certificate_error)
            raise PoolError(
                "credential",
                f"the certificate of {self.server} can't be verified ({why}); check the "
                "`certificate-authority` in the kubeconfig file",
            ) from None
        except (aiohttp.ClientError, TimeoutError, ConnectionError) as error:
            why = str(getattr(error, "strerror", None) or error) or "no response"
            raise PoolError(
                "unreachable",
                f"the API server {self.server} can't be reached ({why}); check that the cluster is "
                "running, and that this node can connect to it",
            ) from None


async def _patiently(send: Callable[[], Awaitable[_T]]) -> _T:
    for _ in range(_THROTTLED_PAUSES):
        try:
            return await send()
        except RejectedError as error:
            if error.status != 429:
                raise
            asked_s = float(error.retry_after) if error.retry_after.isdecimal() else 1
        await asyncio.sleep(min(asked_s, _LONGEST_PAUSE_S))
    return await send()


async def _converse(
    socket: aiohttp.ClientWebSocketResponse,
    stdin: Iterable[bytes],
    take: Take,
    silence: asyncio.Timeout,
    silent_s: float,
) -> tuple[int, str]:
    def progressed() -> None:
        if not silence.expired():
            silence.reschedule(asyncio.get_running_loop().time() + silent_s)

    async def send() -> tuple[int, str]:
        with suppress(aiohttp.ClientError, ConnectionError):  # the command's status says why
            for piece in stdin:
                await socket.send_bytes(bytes([_STDIN]) + piece)
                await asyncio.sleep(0)
                progressed()
        return await asyncio.Future()  # only an unreadable `stdin` ends the command early

    async def receive() -> tuple[int, str]:
        errors = b""
        async for message in socket:
            if message.type != aiohttp.WSMsgType.BINARY or len(message.data) < 2:
                continue
            progressed()
            channel, data = message.data[0], message.data[1:]
            if channel == _STDOUT:
                take(data)
            elif channel == _STDERR:
                errors = (errors + data)[:_ERROR_BYTES]
            elif channel == _STATUS:
                return _exit_code(_status_of(data)), errors.decode(errors="replace")
        raise RejectedError(502, "`exec` was disconnected before its command ended")

    return await until_first(send(), receive())


def _status_of(data: bytes) -> _Status:
    try:
        return msgspec.json.decode(data, type=_Status)
    except (msgspec.DecodeError, UnicodeDecodeError):
        return _Status(message=data[:200].decode(errors="replace"))


def _exit_code(status: _Status) -> int:
    if status.status == "Success":
        return 0
    for cause in status.details.causes:
        if cause.reason == "ExitCode" and cause.message.isdecimal():
            return int(cause.message)
    raise RejectedError(500, status.message)
