"""A connection of the asyncio client: one ZeroMQ socket that carries many concurrent requests.

1. Everything runs on the event loop, with no background task. Only on Windows does a thread help
   (see `readable`).
2. Requests made in the same iteration of the loop are batched into one message.
3. `ZMQ_FD` is edge-triggered, so the socket is read until `EAGAIN`, and again after each send.
4. A timer pings the node, and treats it as lost if it is silent or the connection breaks. All
   pending requests then fail, and the connection is never used again.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from threading import get_ident
from typing import Any, Final

import zmq

from actors import addresses, limits
from actors.errors import AskTimeout, JobdError
from actors.runtime.codec.envelope import BadFrame
from jobd.api.base.exchange import ClientRequest
from jobd.transport.connection import (
    HELLO_S,
    SLICE_S,
    broken,
    probe,
    socket_of,
    wrong_port,
)
from jobd.transport.failures import unreachable
from jobd.transport.origin import Origin
from jobd.transport.own_threads import connections
from jobd.transport.readable import when_readable
from jobd.transport.session import Answer, Reading, Session, message_of

_PARTS: Final = 256  # of one message


class AsyncConnection:
    """A link to the node at an address; `open` says hello. `error`: why it is used no more."""

    def __init__(self, context: zmq.Context[zmq.Socket[bytes]], address: str, token: str) -> None:
        self.address = address
        self.session = Session(token)
        self.error: JobdError | None = None
        self._loop = asyncio.get_running_loop()
        self.origin, self._thread = Origin("client"), get_ident()
        self._dealer, self._monitor = socket_of(context, address)
        descriptor = int(self._dealer.getsockopt(zmq.FD))
        self._outbox: list[bytes] = []
        self._is_due = False
        self._sent_s = self._heard_s = self._loop.time()
        self._stop_reading = when_readable(self._loop, descriptor, self._pump)
        self._timer = self._loop.call_later(SLICE_S, self._tick)

    @classmethod
    async def open(
        cls, context: zmq.Context[zmq.Socket[bytes]], address: str, token: str
    ) -> AsyncConnection:
        """Connect and say hello. Raises ActorUnavailable, and what the node refuses it with."""
        await connections.run(probe, address, token)
        made = cls(context, address, token)
        try:
            made._send(made.session.hello())
            await made._arrival(made.session.welcome, HELLO_S)
            made.session.welcome.result()
        except TimeoutError:
            made.close()
            raise unreachable(address, "the handshake timed out") from None
        except BadFrame:
            made.close()
            raise wrong_port(address) from None
        except BaseException:
            made.close()
            raise
        return made

    async def ask(self, message: Any, timeout_s: float, to: str = addresses.API) -> Any:
        """Return the answer of an actor. Raises AskTimeout, and what the answer says."""
        self._check()
        return await self._settled(*self.session.ask(message, timeout_s, to), timeout_s)

    async def watch(self, actor: str, timeout_s: float | None) -> str:
        """Wait until an actor has ended for good and return the reason. Raises AskTimeout."""
        self._check()
        reason: str = await self._settled(*self.session.watch(actor), timeout_s)
        return reason

    async def _settled(self, answer: Answer, part: bytes, timeout_s: float | None) -> Any:
        self._send(part)
        try:
            await self._arrival(answer, timeout_s)
        except TimeoutError:
            raise AskTimeout(f"no response from {self.address} before the deadline") from None
        finally:
            self.session.forget(answer)
        return answer.result()

    def read(self, request: ClientRequest) -> Reading:
        """Begin to read a stream."""
        self._check()
        reading, part = self.session.read(request)
        self._send(part)
        return reading

    async def has_next(self, reading: Reading) -> bool:
        """Wait until a stream has an item (True) or has ended."""
        self.origin.check()
        while not (reading.is_ready or reading.done):
            await self._arrival(reading, None)
        return reading.is_ready

    def take(self, reading: Reading) -> Any:
        """Return an item that is there, and let the node send more."""
        item = reading.take()
        part = self.session.grant(reading)
        if part is not None:
            self._send(part)
        return item

    def cancel(self, reading: Reading) -> None:
        """Read no more of a stream."""
        part = self.session.cancel(reading)
        if part is not None and not self.origin.is_inherited:
            self._send(part)

    async def fetch(self, request: ClientRequest, write: Callable[[bytes], None]) -> Any:
        """Write what comes in pieces and return the answer behind them."""
        reading = self.read(request)
        while await self.has_next(reading):
            write(self.take(reading))
        return reading.result()

    @property
    def is_open(self) -> bool:
        """Whether it takes calls: the loop of an earlier `asyncio.run` reads no answer."""
        return self.error is None and not self._loop.is_closed()

    def close(self, error: JobdError | None = None) -> None:
        """Say good-bye, unless the node is lost by this error, and close.

        A fork has the memory, not the connection: there it does nothing.
        """
        if self.error is not None or self.origin.is_inherited:
            return
        self.error = error or unreachable(self.address, "closed here", maybe_executed=True)
        if not self._loop.is_closed():
            self._timer.cancel()
            self._stop_reading()
            self.session.fail(self.error)
        if self._dealer.closed:
            return  # the garbage collector came to it first
        linger_ms: int | None = 0
        with suppress(zmq.ZMQError):  # its context has ended before it
            self._dealer.disable_monitor()
            if error is None:
                self._outbox.append(self.session.goodbye())
                self._flush()
                linger_ms = None
        self._monitor.close(0)
        self._dealer.close(linger_ms)

    def abandon(self) -> None:
        """Close for a client that nobody has any more, in whatever thread that comes to light."""
        if self._loop.is_running() and self._thread != get_ident():
            with suppress(RuntimeError):  # it has ended meanwhile
                self._loop.call_soon_threadsafe(self.close)
        else:
            self.close()

    def _check(self) -> None:
        if self.error is not None:
            raise unreachable(self.address, self.error.message)

    @staticmethod
    async def _arrival(answer: Answer, timeout_s: float | None) -> None:
        """Wait until something has come for an answer. Raises TimeoutError."""
        if answer.done:
            return
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[bool] = loop.create_future()

        def wake(has_come: bool = True) -> None:
            if not waiter.done():
                waiter.set_result(has_come)

        answer.wake = wake
        timer = None if timeout_s is None else loop.call_later(timeout_s, wake, False)
        try:
            if not await waiter:
                raise TimeoutError
        finally:
            answer.wake = None
            if timer is not None:
                timer.cancel()

    # -- the socket

    def _send(self, part: bytes) -> None:
        self._outbox.append(part)
        if not self._is_due and self.error is None:
            self._is_due = True
            self._loop.call_soon(self._pump)

    def _pump(self) -> None:
        self._is_due = False
        if self.error is not None:
            return
        self._flush()
        try:
            while True:
                self.session.receive(self._dealer.recv_multipart(zmq.NOBLOCK))
                self._heard_s = self._loop.time()
        except zmq.Again:
            return
        except JobdError as error:
            self.close(error)
        except Exception as error:  # nobody awaits this: who waits for an answer is to hear of it
            self.close(JobdError(f"the connection to {self.address} broke: {error!r}"))
            raise

    def _flush(self) -> None:
        """Send what the socket takes; the rest goes with the next tick."""
        try:
            while self._outbox:
                self._dealer.send_multipart(message_of(self._outbox[:_PARTS]), zmq.NOBLOCK)
                del self._outbox[:_PARTS]
                self._sent_s = self._loop.time()
        except zmq.Again:
            return

    def _tick(self) -> None:
        self._pump()
        if self.error is not None:
            return
        now = self._loop.time()
        if self._monitor.poll(0):
            self.close(broken(self.address, self._monitor, self.session))
        elif now - self._heard_s > limits.PEER_TIMEOUT_S:
            self.close(unreachable(self.address, "it is silent", maybe_executed=True))
        else:
            if now - self._sent_s > limits.HEARTBEAT_S / 2:
                self._send(self.session.ping())
            pause_s = SLICE_S if self.session.is_waiting else limits.HEARTBEAT_S
            self._timer = self._loop.call_later(pause_s, self._tick)
