"""The threads that hash, read and write chunks, so that the event loop never does."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, Final, Literal, TypeVar

from actors import limits
from actors.errors import Cancelled

T = TypeVar("T")
# What long work waits for: this node's disk, a client that sends an archive, a server that sends or
# receives files, or a check of S3 or of a volume before a job starts.
Lane = Literal["disk", "archive", "download", "upload", "check"]

_SHORT_THREADS: Final = 4
_LOOK_S: Final = 0.1


class Worker:
    """Lets long work in a thread notice that it was cancelled, and call back into the loop."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._is_cancelled = threading.Event()

    def cancel(self) -> None:
        """Make the next `check` or `call` raise."""
        self._is_cancelled.set()

    def check(self, *_: object) -> None:
        """Raise Cancelled if the work is no longer wanted."""
        if self._is_cancelled.is_set():
            raise Cancelled("the transfer of files was cancelled")

    def call(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the loop and return its result. Raises Cancelled."""
        future = asyncio.run_coroutine_threadsafe(work, self._loop)
        is_done = threading.Event()
        future.add_done_callback(lambda _: is_done.set())
        try:
            while not is_done.wait(_LOOK_S):
                self.check()
            return future.result()
        finally:
            future.cancel()


class FileThreads:
    """A pool for short work, and one for each lane, so that no kind of work delays another.

    A cancelled call returns only when its thread has stopped, so the caller may then clean up.
    """

    def __init__(self) -> None:
        self._short = ThreadPoolExecutor(_SHORT_THREADS, "jobd-chunks")
        sizes: dict[Lane, int] = {
            "disk": limits.FILE_THREADS,
            "archive": limits.FILE_ARCHIVES,
            "download": limits.FILE_DOWNLOADS,
            "upload": limits.FILE_UPLOADS,
            "check": limits.FILE_UPLOADS,
        }
        self._long = {lane: ThreadPoolExecutor(n, f"jobd-{lane}") for lane, n in sizes.items()}

    async def run(self, work: Callable[..., T], *args: object) -> T:
        """Run work that takes a moment."""
        return await _run(self._short, lambda: work(*args), None)

    async def run_long(self, lane: Lane, work: Callable[[Worker], T]) -> T:
        """Run work that may take hours. It must call `Worker.check` regularly."""
        worker = Worker()
        return await _run(self._long[lane], lambda: work(worker), worker)

    def close(self) -> None:
        """Let the threads end."""
        for pool in (self._short, *self._long.values()):
            pool.shutdown(wait=False)


async def _run(pool: ThreadPoolExecutor, work: Callable[[], T], worker: Worker | None) -> T:
    loop, has_stopped = asyncio.get_running_loop(), asyncio.Event()

    def wake(_: object) -> None:
        with suppress(RuntimeError):  # the loop has been closed
            loop.call_soon_threadsafe(has_stopped.set)

    queued = pool.submit(work)
    queued.add_done_callback(wake)
    try:
        await has_stopped.wait()
    except asyncio.CancelledError:
        if worker is not None:
            worker.cancel()
        queued.cancel()
        while not has_stopped.is_set():
            with suppress(asyncio.CancelledError):
                await has_stopped.wait()
        raise
    return queued.result()
