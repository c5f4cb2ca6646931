"""The asyncio client. It has the methods of `Client`, and runs on any event loop."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import AsyncGenerator, Callable, Iterable
from contextlib import aclosing, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Literal, Self, TypeVar, overload

import msgspec

from actors.errors import JobdError
from actors.runtime.transport.zmq_context import ZmqContext
from jobd.api.base.exchange import ApiItem, ApiReply
from jobd.api.views.job_views import Accepted, JobDetail
from jobd.client.api import Api
from jobd.client.failover import Nodes
from jobd.client.flow import Flow, Items, Work
from jobd.client.handles import NAMESPACE, connect_actors, find_actor
from jobd.client.http_threads import HttpThreads
from jobd.client.jobs import submit
from jobd.client.operation import ItemStream, Operation, Spec
from jobd.client.retry import Patience, Retry, nodes_and_patience
from jobd.client.runner import Runner, StreamPosition
from jobd.client.silence import Silence
from jobd.client.verb import Awaited
from jobd.discovery.places import is_url
from jobd.files.answers import Use
from jobd.files.transfer import in_thread
from jobd.transport.async_connection import AsyncConnection
from jobd.transport.failures import unreachable
from jobd.transport.own_threads import connections, requests

if TYPE_CHECKING:
    from actors import ActorHandle


T = TypeVar("T")
_TRANSFERS: Final = 8  # uploads and downloads of files at once; further ones wait


class AsyncClient(Api[Awaited]):
    """As `Client`, with awaits. Calls to a cluster port share one connection. Make it on the loop.

    Use it as an async context manager, or `await close()`. What yields begins with its first item,
    and is to be closed when it is not read to its end:
    `async with contextlib.aclosing(client.events()) as events`.
    """

    _is_awaited = True
    _connection: AsyncConnection | None = None
    _token = ""  # of that connection

    def __init__(
        self,
        address: str | Iterable[str] | None = None,
        *,
        token: str | None = None,
        timeout_s: float | None = None,
    ) -> None:
        self._prepare(*nodes_and_patience(address, token, timeout_s))

    @classmethod
    def _beside(cls, other: Api[Any]) -> Self:
        """Return a client that shares another's nodes, token and timeout, but no connection."""
        made = cls.__new__(cls)
        made._prepare(other._runner.nodes, other._runner.patience)
        return made

    def _prepare(self, nodes: Nodes, patience: Patience) -> None:
        self._nodes = nodes
        self._runner = Runner(nodes, patience)
        self._http = HttpThreads(self._runner)
        self._context = ZmqContext()
        self._opening = asyncio.Lock()
        self._silence = Silence()
        self._transfers = asyncio.Semaphore(_TRANSFERS)
        self._is_closed = False

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        # Once the interpreter is finalizing, the modules have lost their globals.
        if self._connection is not None and not is_finalizing():
            self._connection.abandon()  # else the loop would keep it

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @overload
    async def submit(
        self,
        spec: Spec,
        *,
        idempotency_key: str | None = None,
        wait: Literal[False] = False,
        use: Use = None,
    ) -> Accepted: ...

    @overload
    async def submit(
        self,
        spec: Spec,
        *,
        idempotency_key: str | None = None,
        wait: Literal[True],
        use: Use = None,
    ) -> JobDetail: ...

    async def submit(
        self, spec: Spec, *, idempotency_key: str | None = None, wait: bool = False, use: Use = None
    ) -> Accepted | JobDetail:
        """Submit a job from a dict, YAML or JSON text, or a path. With `wait`, wait for it.

        The job is stored durably when this method returns. Retries reuse the idempotency key, which
        is generated if you don't pass one, so the job is created only once. Raises InvalidSpec with
        a list of all problems.

        Local paths in the spec's `files` are uploaded first. They are relative to the folder of a
        spec file, and otherwise to the current directory.

        If only you can know whose version of a file a workspace should use, this raises Conflict.
        `use` is the answer: `"mine"`, `"theirs"`, or a dict with one of those for each local path.
        """
        return await self.run(submit(spec, idempotency_key, wait=wait, use=use))

    async def watch(self, address: str, timeout_s: float | None = None) -> str:
        """Wait until one of the node's actors has stopped permanently, and return the reason.

        Raises AskTimeout on timeout, and ActorUnavailable if the connection breaks.
        """
        connection = await self._connect()
        return await connection.watch(address, timeout_s)

    async def connect_actors(self) -> None:
        """Call `actors.connect` with this client's address and token.

        Other processes can then find this process's named actors. A process has only one such
        connection, so an existing one is kept. Raises ActorUnavailable, Unauthenticated, Forbidden,
        Conflict.
        """
        await requests.run(connect_actors, self)

    async def get_actor(self, name: str, *, namespace: str = NAMESPACE) -> ActorHandle:
        """Return a handle to a named user actor on any node. Raises NotFound.

        Calls use the process's own connection, which is opened on first use.
        """
        return await requests.run(find_actor, self, name, namespace)

    async def close(self) -> None:
        """Part with the nodes; what still waits fails."""
        self._is_closed = True
        self._http.close()
        async with self._opening:
            if self._connection is not None:
                self._connection.close()
        await connections.run(self._context.term)

    # -- what the verbs are made of

    async def call(self, asked: Operation[T]) -> T:
        """Perform an operation; see `jobd.client.retry` for when it is sent again."""
        retry = Retry(asked, self._nodes, self._runner.patience)
        while True:
            routed, place = await retry.route_async(asked)
            send = self._http.send if is_url(place) else self._send
            try:
                answer = await send(routed, place, retry)
                if question := self._nodes.question(asked, answer, place):
                    with suppress(JobdError):
                        self._nodes.old.read(await send(question, place, retry))
                return self._nodes.answered(asked, answer, place)
            except JobdError as error:
                await asyncio.sleep(retry.after(error, place))

    async def run(self, asked: Operation[T] | Flow[T]) -> T:
        """Perform one operation or several."""
        if isinstance(asked, Operation):
            result: T = await self.call(asked)
            return result
        try:
            step = next(asked)
            while True:
                try:
                    answer = await (self._work(step) if isinstance(step, Work) else self.call(step))
                except BaseException as error:
                    step = asked.throw(error)
                else:
                    step = asked.send(answer)
        except StopIteration as done:
            value: T = done.value
            return value

    async def _work(self, work: Work) -> Any:
        """Run blocking work in a thread. After a cancellation, the work ends at its next call.

        The thread is not one of the loop's executor: the work waits for calls, which may need those
        threads to connect.
        """
        loop, is_over = asyncio.get_running_loop(), False

        def call(asked: Operation[Any]) -> Any:
            if is_over:
                raise asyncio.CancelledError
            return asyncio.run_coroutine_threadsafe(self.call(asked), loop).result()

        try:
            async with self._transfers:
                return await asyncio.wrap_future(in_thread(work.run, call))
        finally:
            is_over = True

    async def items(self, asked: Items[T]) -> AsyncGenerator[T, None]:
        """Yield what a list or a stream has."""
        answer: Any = None
        while True:
            try:
                step = asked.throw(answer) if isinstance(answer, JobdError) else asked.send(answer)
            except StopIteration:
                return
            answer = None
            try:
                if isinstance(step, Operation):
                    answer = await self.call(step)
                elif isinstance(step, ItemStream):
                    async with aclosing(self.follow(step)) as items:
                        async for item in items:
                            yield item
                else:
                    for item in step:
                        yield item
            except JobdError as error:
                answer = error

    async def follow(self, stream: ItemStream) -> AsyncGenerator[Any, None]:
        """Yield a stream's items, across broken links."""
        retry = Retry(stream.operation, self._nodes, self._runner.patience)
        position = StreamPosition(stream.operation, stream.after, self._nodes, retry)
        while True:
            rest, place = await retry.route_async(position.rest)
            listen = self._http.listen if is_url(place) else self._listen
            try:
                async with aclosing(listen(rest, place, retry)) as parts:
                    async for part in parts:
                        for item in position.advance(part, place):
                            for told in stream.read(item):
                                yield told
                            if stream.is_over:
                                return
            except JobdError as error:
                await asyncio.sleep(retry.after(error, place))

    # -- the connection to a cluster port

    async def _send(self, asked: Operation[Any], place: str, retry: Retry) -> Any:
        connection, request = await self._connect(), self._nodes.request_of(asked)
        if asked.writer is None:
            return await connection.ask(request, retry.try_s(place), asked.to)
        return await connection.fetch(request, partial(retry.receive, asked.writer))

    async def _listen(
        self, asked: Operation[Any], place: str, retry: Retry
    ) -> AsyncGenerator[ApiReply | list[ApiItem], None]:
        connection = await self._connect()
        reading = connection.read(asked.request)
        try:
            with retry.paused():
                while await connection.has_next(reading):
                    yield msgspec.convert(connection.take(reading), list[ApiItem])
        finally:
            connection.cancel(reading)
        yield ApiReply.of(reading.result())

    async def _connect(self) -> AsyncConnection:
        """Return the connection to the node in use, a new one when there is none.

        Raises ActorUnavailable when the node can't be reached, or as the node refuses.
        """
        connection = self._connection
        if connection is not None and self._is_good(connection):
            return connection
        was_port, known = not is_url(self.address), self._silence.latest
        async with self._opening:
            if self._is_closed:
                raise RuntimeError("the client is closed")
            if was_port and is_url(self.address):  # or each queued call would wait for it again
                raise unreachable(self._nodes.cluster_port, "it has failed another call")
            connection = self._connection
            if connection is None or not self._is_good(connection):
                if connection is not None:
                    connection.close()
                address = self._nodes.cluster_port
                self._silence.check(address, known)
                with self._silence.noting(address):
                    connection = await AsyncConnection.open(self._context, address, self.token)
                self._connection, self._token = connection, self.token
                self._nodes.met(address)
                if (greeting := self._nodes.greeting(address)) is not None:
                    timeout_s = self._runner.patience.timeout_s
                    answer = await connection.ask(greeting, timeout_s)
                    self._nodes.greeted(address, greeting, answer)
        return connection

    def _is_good(self, connection: AsyncConnection) -> bool:
        connection.origin.check()
        wanted = self._nodes.cluster_port, self.token
        return connection.is_open and (connection.address, self._token) == wanted
