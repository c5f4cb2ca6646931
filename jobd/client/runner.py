"""Perform operations in the caller's thread, over either transport.

The library's `Client`, `jobctl` and warm classes all stand on `Runner`. `jobctl` loads this module
at every start, so it loads neither msgspec nor ZeroMQ.
"""

from __future__ import annotations

import json
import time
from collections.abc import Generator, Iterator
from contextlib import AbstractContextManager, closing, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from actors.errors import ActorUnavailable, JobdError
from jobd.api.base.exchange import ApiItem, ApiReply
from jobd.api.base.failure import error_of
from jobd.client.failover import Nodes
from jobd.client.flow import Flow, Items, run_flow, run_items
from jobd.client.operation import ItemStream, Operation
from jobd.client.pool import Pool
from jobd.client.retry import Patience, Retry

if TYPE_CHECKING:
    from jobd.transport.connection import Connection
    from jobd.transport.http_connection import HttpConnection

T = TypeVar("T")


class Runner:
    """Sends each operation to a node, and again as `jobd.client.retry` allows. Thread-safe."""

    def __init__(self, nodes: Nodes, patience: Patience, pool: Pool | None = None) -> None:
        self.nodes = nodes
        self.patience = patience
        self.pool = pool or Pool(nodes)

    def call(self, asked: Operation[T]) -> T:
        """Perform an operation."""
        retry = self._retry(asked)
        while True:
            routed, place = retry.route(asked)
            try:
                answer = self.send(routed, place, retry)
                if question := self.nodes.question(asked, answer, place):
                    with suppress(JobdError):
                        self.nodes.old.read(self.send(question, place, retry))
                return self.nodes.answered(asked, answer, place)
            except JobdError as error:
                time.sleep(retry.after(error, place))

    def run(self, flow: Operation[T] | Flow[T]) -> T:
        """Perform one operation or several."""
        return run_flow(flow, self.call)

    def items(self, flow: Items[T]) -> Generator[T, None, None]:
        """Yield what a list or a stream has."""
        return run_items(flow, self.call, self.read)

    def read(self, stream: ItemStream) -> Generator[Any, None, None]:
        """Yield what a stream makes of its items, until it is over."""
        with closing(self.follow(stream.operation, stream.after)) as items:
            while not stream.is_over:
                yield from stream.read(next(items))

    def follow(self, asked: Operation[Any], after: str = "") -> Generator[ApiItem, None, None]:
        """Yield the items of a stream, across broken connections, until the caller stops."""
        position = StreamPosition(asked, after, self.nodes, self._retry(asked))
        while True:
            rest, place = position.retry.route(position.rest)
            try:
                with closing(self.listen(rest, place, position.retry)) as parts:
                    for part in parts:
                        yield from position.advance(part, place)
            except JobdError as error:
                time.sleep(position.retry.after(error, place))

    def send(self, asked: Operation[Any], place: str, retry: Retry) -> Any:
        """Try an operation once, and return the node's response."""
        self._greet(asked, place, retry)
        request = self.nodes.request_of(asked)
        with self._connection(place, retry) as connection:
            if asked.writer is None:
                return connection.ask(request, retry.try_s(place), asked.to)
            return connection.fetch(request, partial(retry.receive, asked.writer))

    def listen(
        self, asked: Operation[Any], place: str, retry: Retry
    ) -> Generator[ApiReply | list[ApiItem], None, None]:
        """Open a stream once, and yield its response and its batches of items."""
        self._greet(asked, place, retry)
        with self._connection(place, retry) as connection, retry.paused():
            yield from connection.stream(asked.request)

    def _retry(self, asked: Operation[Any]) -> Retry:
        return Retry(asked, self.nodes, self.patience)

    def _connection(
        self, place: str, retry: Retry
    ) -> AbstractContextManager[Connection | HttpConnection]:
        return self.pool.connection(place, retry.try_s(place))

    def _greet(self, asked: Operation[Any], place: str, retry: Retry) -> None:
        if (greeting := self.nodes.greeting(place)) is not None:
            try:
                with self._connection(place, retry) as connection:
                    answer = connection.ask(greeting, retry.try_s(place))
                self.nodes.greeted(place, greeting, answer)
            except ActorUnavailable as error:
                error.maybe_executed = False  # the caller's own request hasn't been sent
                self.nodes.reached |= bool(error.status)  # a proxy has a node to wait for
                raise


class StreamPosition:
    """The last item that was read from a stream, after which any node can continue it."""

    def __init__(self, asked: Operation[Any], after: str, nodes: Nodes, retry: Retry) -> None:
        self.retry = retry
        self._asked = asked
        self._after = after
        self._nodes = nodes

    @property
    def rest(self) -> Operation[Any]:
        """The operation that reads the remaining items."""
        return self._asked.with_headers({"Last-Event-ID": self._after} if self._after else {})

    def advance(self, part: ApiReply | list[ApiItem], place: str) -> Iterator[ApiItem]:
        """Yield the items that have arrived. Raises the error that ends the stream."""
        if isinstance(part, ApiReply):
            self._nodes.answered(self._asked, part, place)
            return
        for item in part:
            if item.event == "problem":
                raise error_of(json.loads(item.data)["status"], item.data)
            self.retry.reset()
            self._after = item.id or self._after
            yield item
