"""The legs of a tunnel as aiohttp's WebSockets, accepted by a node or dialled.

Each side pings, and gives up only after it has waited in vain for any message. A side that isn't
reading, because its own reader is slow, waits for nothing and still pings. A stalled reader thus
keeps its tunnel, while a machine that has fallen asleep loses it.

The side that receives `done` or `failure` closes the WebSocket. If the sender closed it, a late
ping would provoke a TCP reset, which discards the data that a slow reader hasn't fetched yet.
"""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import aiohttp
import msgspec
from aiohttp import WSMsgType

from actors import limits
from actors.errors import InvalidInput, JobdError, Unavailable
from jobd.tls import FIXED_NAME
from jobd.tls.pinned import abort
from jobd.tunnel.messages import Done, Failure, Message, Note

if TYPE_CHECKING:
    from aiohttp.web import WebSocketResponse

_CLOSE_S: Final = 0.5
_PROBLEM_BYTES: Final = 64 * 1024
_NOTES: Final[msgspec.json.Decoder[Note]] = msgspec.json.Decoder(Note)


def socket_options() -> dict[str, Any]:
    """Return the options that both sides give to aiohttp, whose size limit is exclusive."""
    return {"autoping": False, "compress": False, "max_msg_size": limits.TUNNEL_PIECE_BYTES + 1}


class WebSocketLeg:
    """Implements `Leg`. `who` names the other side in errors. `async with` closes it."""

    def __init__(
        self,
        websocket: WebSocketResponse | aiohttp.ClientWebSocketResponse,
        transport: asyncio.Transport,
        who: str,
    ) -> None:
        self._websocket = websocket
        self._transport = transport
        self.who = who
        self._pings: asyncio.Queue[bytes] = asyncio.Queue(1)  # to respond to
        self._has_ended = False  # the other side has sent its last note, or is gone
        self._is_in_order = False

    async def __aenter__(self) -> WebSocketLeg:
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            if self._is_in_order:
                with suppress(TimeoutError):
                    await asyncio.wait_for(self._websocket.close(), _CLOSE_S)
        finally:
            abort(self._transport)

    async def receive(self) -> Message | None:
        """Return the next message, or None after `Done`. Raises JobdError."""
        try:
            message = await self._next()
        except JobdError:
            self._has_ended = True
            raise
        if not isinstance(message, Done | Failure):
            return message
        self._has_ended = self._is_in_order = True
        if isinstance(message, Failure):
            raise message.as_error()
        return None

    async def _next(self) -> Message:
        while True:
            try:
                async with asyncio.timeout(limits.TUNNEL_SILENCE_S):
                    kind, data, _ = await self._websocket.receive()
            except TimeoutError:
                raise Unavailable(
                    f"{self.who} has been silent for {limits.TUNNEL_SILENCE_S:g} s",
                    remedy="Check that its machine is awake and online.",
                ) from None
            if kind is WSMsgType.BINARY:
                return bytes(data)
            if kind is WSMsgType.TEXT:
                return self._note(data)
            if kind is WSMsgType.PING:
                with suppress(asyncio.QueueFull):
                    self._pings.put_nowait(data)
            elif kind is not WSMsgType.PONG:
                raise self._lost()

    def _note(self, text: str) -> Note:
        try:
            return _NOTES.decode(text)
        except (msgspec.DecodeError, RecursionError) as error:
            raise InvalidInput(f"{self.who} has sent an invalid note: {error}") from None

    async def send(self, message: Message) -> None:
        """Send bytes or a note. Raises Unavailable."""
        if not isinstance(message, bytes):
            await self._send_frame(msgspec.json.encode(message), WSMsgType.TEXT)
            return
        for start in range(0, len(message), limits.TUNNEL_PIECE_BYTES):
            piece = message[start : start + limits.TUNNEL_PIECE_BYTES]
            await self._send_frame(piece, WSMsgType.BINARY)

    async def _send_frame(self, data: bytes, kind: WSMsgType) -> None:
        try:
            await self._websocket.send_frame(data, kind)
        except OSError:
            raise self._lost() from None

    def _lost(self) -> JobdError:
        return Unavailable(f"the connection to {self.who} was lost")

    async def keep_alive(self) -> JobdError:
        """Send pings and pongs until the connection is lost, and return that error."""
        loop = asyncio.get_running_loop()
        try:
            while True:
                due_s = loop.time() + limits.TUNNEL_PING_S
                with suppress(TimeoutError):
                    while True:
                        async with asyncio.timeout_at(due_s):
                            ping = await self._pings.get()
                        # Cancelling one send that waits for room would cancel all others.
                        await self._send_frame(ping, WSMsgType.PONG)
                await self._send_frame(b"", WSMsgType.PING)
        except JobdError as error:
            return error

    async def finish(self, error: JobdError | None = None) -> None:
        """Send the last note, and wait for the other side to close or to fall silent."""
        if self._has_ended and not isinstance(error, InvalidInput):
            return
        last = Done() if error is None else Failure.of(error)
        # Sending may wait for a machine that is asleep, which only receiving notices.
        await asyncio.gather(self.send(last), self._skip_rest(), return_exceptions=True)

    async def _skip_rest(self) -> None:
        try:
            while await self.receive() is not None:
                await asyncio.sleep(0)
        finally:
            if not self._is_in_order:
                abort(self._transport)


class Address(NamedTuple):
    """A node's listener. `origin` is its base URL, and `pinned` trusts the cluster's CA."""

    origin: str
    pinned: ssl.SSLContext | None = None


class RejectedError(Exception):
    """The server has responded with something other than a WebSocket."""

    def __init__(self, status: int, body: bytes) -> None:
        super().__init__(f"status {status}")
        self.status = status
        self.body = body


class _Connector(aiohttp.TCPConnector):
    """Lets its owner check each connection before aiohttp uses it."""

    def __init__(self, check: Callable[[tuple[str, str]], None]) -> None:
        super().__init__()
        self._check = check

    async def connect(self, *args: Any, **kwargs: Any) -> aiohttp.connector.Connection:
        connection = await super().connect(*args, **kwargs)
        try:
            transport = connection.transport
            if transport is None or not (there := transport.get_extra_info("peername")):
                raise ConnectionResetError("it closed the connection")
            self._check((transport.get_extra_info("sockname")[0], there[0]))
        except BaseException:
            connection.close()
            raise
        return connection


@asynccontextmanager
async def dial(
    address: Address,
    path: str,
    headers: Mapping[str, str],
    *,
    who: str,
    timeout_s: float,
    connect_s: float | None = None,
    on_connected: Callable[[tuple[str, str]], None] = lambda _peers: None,
) -> AsyncIterator[WebSocketLeg]:
    """Give a new leg. `on_connected` gets both IP addresses before any request, and may raise.

    Raises RejectedError, and OSError for a server that can't be reached or doesn't speak HTTP.
    """
    transports: list[asyncio.Transport] = []

    async def look(
        request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType
    ) -> aiohttp.ClientResponse:
        response = await send(request)  # aiohttp itself would follow it, or drop its body
        stack.callback(response.close)  # nor does it close the response of a broken WebSocket
        if response.status != 101:
            raise RejectedError(response.status, await response.content.read(_PROBLEM_BYTES))
        if response.connection is None or response.connection.transport is None:
            raise ConnectionResetError("it closed the connection")
        transports.append(response.connection.transport)
        return response

    timeout = aiohttp.ClientTimeout(connect=connect_s)
    options = socket_options()
    if address.pinned is not None:
        options |= {"ssl": address.pinned, "server_hostname": FIXED_NAME}
        headers = {**headers, "Host": FIXED_NAME}
    async with (
        aiohttp.ClientSession(
            middlewares=[look], connector=_Connector(on_connected), timeout=timeout
        ) as session,
        AsyncExitStack() as stack,
    ):
        try:
            async with asyncio.timeout(timeout_s):
                url = address.origin + path
                websocket = await session.ws_connect(url, headers=headers, **options)
        except aiohttp.ClientConnectorCertificateError as error:
            raise error.certificate_error from None
        except aiohttp.ClientConnectorError as error:
            raise error.os_error from None
        except aiohttp.ClientError as error:
            raise ConnectionError(str(error) or type(error).__name__) from None
        async with WebSocketLeg(websocket, transports[-1], who) as leg:
            yield leg
