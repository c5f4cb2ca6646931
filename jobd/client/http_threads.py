"""Give the asyncio client the blocking HTTP transport, with a thread for each open request."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import AsyncGenerator, Iterator
from contextlib import contextmanager, suppress
from typing import Any

from actors import limits
from jobd.api.base.exchange import ApiItem, ApiReply
from jobd.client.operation import Operation
from jobd.client.retry import Retry
from jobd.client.runner import Runner
from jobd.client.silence import Silence
from jobd.files.transfer import in_thread


class HttpThreads:
    """Single tries of requests. Long polls have their own threads, so they delay no other call."""

    def __init__(self, runner: Runner) -> None:
        self._runner = runner
        self._calls = asyncio.Semaphore(limits.CLIENT_HTTP_CALLS)
        self._polls = asyncio.Semaphore(limits.CLIENT_HTTP_POLLS)
        self._tries: set[_Try] = set()
        self._silence = Silence()

    async def send(self, asked: Operation[Any], place: str, retry: Retry) -> Any:
        """Return the node's response."""
        known = self._silence.latest
        with retry.paused():
            asked, turn = await self._turn(asked)
        try:
            if retry.is_overdue:
                self._silence.check(place, known)
            with self._silence.noting(place), self._try() as once:
                return await asyncio.wrap_future(in_thread(once.send, asked, place, retry))
        finally:
            turn.release()

    async def _turn(self, asked: Operation[Any]) -> tuple[Operation[Any], asyncio.Semaphore]:
        """Wait for a thread. The time that a long poll spends here counts as part of its wait."""
        if asked.takes_s and "wait" in dict(asked.request.query):
            end_s = time.monotonic() + asked.takes_s
            asked = asked.with_query(wait=None)
            with suppress(TimeoutError):
                async with asyncio.timeout(asked.takes_s):
                    await self._polls.acquire()
                return asked.waiting(max(0.001, end_s - time.monotonic())), self._polls
        await self._calls.acquire()
        return asked, self._calls

    async def listen(
        self, asked: Operation[Any], place: str, retry: Retry
    ) -> AsyncGenerator[ApiReply | list[ApiItem], None]:
        """Yield a stream's response and its batches of items."""
        with self._try() as once:
            parts = once.listen(asked, place, retry)
            reading = in_thread(next, parts, None)
            try:
                while (part := await asyncio.wrap_future(reading)) is not None:
                    yield part
                    reading = in_thread(next, parts, None)
            finally:
                reading.add_done_callback(lambda _: parts.close())

    def close(self) -> None:
        """Close the connections, also those of open requests."""
        self._runner.pool.close()
        for once in self._tries:
            once.interrupt()

    @contextmanager
    def _try(self) -> Iterator[_Try]:
        self._tries.add(once := _Try(self._runner))
        try:
            yield once
        finally:
            self._tries.discard(once)
            once.interrupt()


class _Try(Runner):
    """One request, whose thread ends as soon as its caller has gone."""

    def __init__(self, shared: Runner) -> None:
        super().__init__(shared.nodes, shared.patience, shared.pool)
        self._lock = threading.RLock()
        self._is_over = False
        self._open: Any = None

    def interrupt(self) -> None:
        with self._lock:
            self._is_over = True
            if self._open is not None:
                self._open.interrupt()

    @contextmanager
    def _connection(self, place: str, retry: Retry) -> Iterator[Any]:
        with super()._connection(place, retry) as self._open:
            try:
                if self._is_over:
                    raise RuntimeError("the client is closed")
                yield self._open
            finally:
                with self._lock:
                    self._open = None
