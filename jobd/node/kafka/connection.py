"""Serve one connection: read its requests, have them handled, and respond in the same order.

Rules of this file:
- Until it has logged in, a client may send only a few small requests, for a short time.
- A request's size is checked and taken from the budgets before its bytes are read.
- Requests are handled one at a time. Only appends, commits and heartbeats overlap, up to
  `KAFKA_PIPELINE` requests. Only a heartbeat can take effect before an earlier commit.
- The token is checked before each request, each response, and each item of a long request, so
  revoking it ends the connection.
- The protocol has no response for a request that is malformed or unknown. Like Kafka, the node
  closes the connection, and logs the reason.
- A message with many items is decoded or encoded in a thread.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any, Final, NamedTuple, TypeVar

from actors import limits
from actors.core.upgrade import gate
from actors.errors import InvalidInput, JobdError, TooLarge, Unauthenticated
from jobd.api.base.catch_up import CatchUp
from jobd.node.kafka.budget import Budget
from jobd.node.kafka.commits import Committing
from jobd.node.kafka.login import Login
from jobd.node.kafka.session import Session, explained
from jobd.node.kafka.table import API_VERSIONS, APIS, RANGES, handlers_of
from jobd.node.kafka.wire.cluster import ApiVersionsResponse, RequestHeader
from jobd.node.kafka.wire.codec import Message, Reader, encode
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.groups import HeartbeatRequest, MemberResponse, OffsetCommitRequest

_log: Final = logging.getLogger(__name__)
_SIZE_BYTES: Final = 4
_PIPELINE_BYTES: Final = limits.PARTITION_PENDING_BYTES // 2
_THROTTLE_S: Final = 0.01
_TLS_RECORD: Final = b"\x16\x03"
_ON_LOOP_ITEMS: Final = 1_000
_thread: Final = ThreadPoolExecutor(1, "kafka")  # a connection waits for two messages at most

T = TypeVar("T")


class _Due(NamedTuple):
    """A response that is ready or on its way. Its request took this many bytes of the budgets."""

    correlation_id: int
    version: int
    response: Message | asyncio.Future[Any]
    size_bytes: int


class Connection:
    """`admit` is called once the client has logged in. It raises Busy to turn the client away."""

    def __init__(
        self,
        session: Session,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        admit: Callable[[], None],
    ) -> None:
        self._session = session
        self._reader = reader
        self._writer = writer
        self._admit = admit
        self._login = Login(session)
        self._commits = Committing(session)
        self._handlers = handlers_of(session, self._login, self._commits)
        self._due: asyncio.Queue[_Due] = asyncio.Queue(limits.KAFKA_PIPELINE)
        self._pipeline = Budget(_PIPELINE_BYTES)
        self._taken_bytes = 0  # of the listener's budget

    async def serve(self) -> None:
        """Serve the client until the connection is to be closed."""
        parts = self._receive, self._respond, self._commits.run
        tasks = [asyncio.create_task(part()) for part in parts]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                self._report(task.exception())
        finally:
            for task in tasks:
                task.cancel()
            self._session.service.pending.give_back(self._taken_bytes)
            self._taken_bytes = 0

    def _report(self, error: BaseException | None) -> None:
        remote = self._session.remote
        if isinstance(error, JobdError):
            _log.warning("closed the Kafka connection of %s: %s", remote, explained(error))
        elif isinstance(error, OSError):  # includes a timeout
            _log.debug("the Kafka connection of %s has ended: %r", remote, error)
        elif error is not None:
            _log.error("a Kafka request of %s failed", remote, exc_info=error)

    # -- requests

    async def _receive(self) -> None:
        session = self._session
        with suppress(asyncio.IncompleteReadError):
            async with asyncio.timeout(limits.KAFKA_LOGIN_S):
                await self._log_in()
            if session.is_logged_in:
                self._admit()
            while session.is_logged_in and not session.is_closing:
                await self._next(limits.KAFKA_REQUEST_BYTES)
        await self._due.join()

    async def _log_in(self) -> None:
        session = self._session
        for _ in range(limits.KAFKA_LOGIN_REQUESTS):
            if session.is_logged_in or session.is_closing:
                return
            await self._next(limits.KAFKA_LOGIN_BYTES)
        if not session.is_logged_in:
            raise Unauthenticated("it sent too many requests without logging in")

    async def _next(self, most_bytes: int) -> None:
        """Read a request and handle it."""
        session = self._session
        async with asyncio.timeout(limits.KAFKA_IDLE_S):
            size = _size(await self._reader.readexactly(_SIZE_BYTES), most_bytes)
        taken = size if size > limits.KAFKA_LOGIN_BYTES else 0  # a heartbeat never waits for bulk
        if taken:
            await self._pipeline.take(taken)
            await session.service.pending.take(taken)
            self._taken_bytes += taken
        async with asyncio.timeout(limits.BODY_TIMEOUT_S):
            frame = await self._reader.readexactly(size)
        await asyncio.sleep(0)  # reading buffered requests never yields to other connections
        if self._login.expects_bare_credentials:
            await self._login.check(frame)
            await self._due.join()
            self._writer.write(bytes(_SIZE_BYTES))
            self._give_back(taken)
            return
        if session.is_logged_in:
            session.check_token()
            while session.service.requests.take(session.principal.token_id) is None:
                await asyncio.sleep(_THROTTLE_S)
        version, response = await self._handle(frame)
        await self._due.put(_Due(session.header.correlation_id, version, response, taken))
        if isinstance(response, Message) and not isinstance(response, MemberResponse):
            await self._due.join()  # a client that doesn't read holds one large response at most

    async def _handle(self, frame: bytes) -> tuple[int, Message | asyncio.Future[Any]]:
        """Return a request's response, and the version in which to send it."""
        session = self._session
        header = session.header = Reader(frame).message(RequestHeader, 0)
        api = APIS.get(header.key)
        if api is None or not api.versions.first <= header.version <= api.versions.last:
            if header.key == API_VERSIONS:  # the client then asks again, in a version of the list
                return 0, ApiVersionsResponse(error=Code.UNSUPPORTED_VERSION, apis=RANGES)
            raise InvalidInput(f"request {header.key} is not supported in version {header.version}")
        if api.needs_login and not session.is_logged_in:
            session.deny("credential", "login")
            raise Unauthenticated(
                "the client has not logged in",
                remedy="set its SASL mechanism to PLAIN, with a JobD token as the password",
            )
        if api.needs_login and not gate.is_open(session.view):
            raise gate.refusal(session.view, [])
        if api.request not in (HeartbeatRequest, OffsetCommitRequest):
            await self._commits.finish()
        request = await _coded(partial(_request, frame, api.request))
        with CatchUp(lambda: session.principal.credentials(session.view)):
            return header.version, await self._handlers[api.request](request)

    # -- responses

    async def _respond(self) -> None:
        session = self._session
        while True:
            due = await self._due.get()
            response = due.response if isinstance(due.response, Message) else await due.response
            self._give_back(due.size_bytes)
            if response is not None:
                body = await _coded(partial(encode, response, due.version))
                if session.is_logged_in:
                    session.check_token()
                await self._send(due.correlation_id, body)
                del body  # an idle connection must not hold it
            self._due.task_done()
            if session.is_closing and self._due.empty():
                return

    async def _send(self, correlation_id: int, body: bytes) -> None:
        if self._writer.is_closing():
            raise ConnectionResetError("the client has gone")
        head = correlation_id.to_bytes(4, signed=True)
        self._writer.write((len(head) + len(body)).to_bytes(_SIZE_BYTES) + head + body)
        async with asyncio.timeout(limits.STALLED_S):
            await self._writer.drain()

    def _give_back(self, size_bytes: int) -> None:
        self._taken_bytes -= size_bytes
        self._pipeline.give_back(size_bytes)
        self._session.service.pending.give_back(size_bytes)


def _request(frame: bytes, kind: type[Message], most_items: float) -> Message:
    reader = Reader(frame, most_items)
    return reader.message(kind, reader.message(RequestHeader, 0).version)


async def _coded(code: Callable[[float], T]) -> T:
    """Decode or encode a message, with a function that takes the most items to allow."""
    with suppress(TooLarge):
        return code(_ON_LOOP_ITEMS)
    return await asyncio.get_running_loop().run_in_executor(_thread, code, math.inf)


def _size(prefix: bytes, most_bytes: int) -> int:
    """Return the size of the request that follows. Raises InvalidInput."""
    if prefix.startswith(_TLS_RECORD):
        raise InvalidInput(
            "the client speaks TLS, but a listener on loopback doesn't",
            remedy="set its security protocol to SASL_PLAINTEXT",
        )
    size = int.from_bytes(prefix)
    if size > most_bytes:
        is_logged_in = most_bytes == limits.KAFKA_REQUEST_BYTES
        raise TooLarge(
            f"a request has {size} bytes, and at most {most_bytes} are allowed",
            remedy="lower the client's max.request.size" if is_logged_in else "",
        )
    return size
