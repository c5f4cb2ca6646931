"""Transfers that several callers share, so that a set travels once for all waiting jobs."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from typing import Any, Final, TypeVar

Progress = Callable[[int, int], object]  # receives the bytes done and the total

T = TypeVar("T")
_PROGRESS_S: Final = 0.5


async def together(streams: Iterable[Awaitable[T]]) -> list[T]:
    """Run the streams of a transfer. The first error is raised once all of them have stopped."""
    tasks = [asyncio.ensure_future(each) for each in streams]
    try:
        return await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


class Transfer:
    """One transfer of a set. Its work updates the two counts."""

    def __init__(self, work: Work) -> None:
        self.done_bytes = 0
        self.total_bytes = 0
        self.waiters = 0
        self.is_kept = False  # it continues even if nobody waits for it
        self.task = asyncio.ensure_future(work(self))


Work = Callable[[Transfer], Coroutine[Any, Any, object]]


class Transfers:
    """The running transfers of one kind, by the digests of their sets."""

    def __init__(self) -> None:
        self._running: dict[str, Transfer] = {}

    def __len__(self) -> int:
        return len(self._running)

    async def finish(self, digest: str, work: Work, progress: Progress | None = None) -> None:
        """Start or join a transfer and wait for it. It is cancelled with its last waiter."""
        transfer = self._join(digest, work)
        transfer.waiters += 1
        try:
            while not transfer.task.done():
                await asyncio.wait([transfer.task], timeout=_PROGRESS_S)
                if progress is not None:
                    progress(transfer.done_bytes, transfer.total_bytes)
            transfer.task.result()
        finally:
            transfer.waiters -= 1
            if not transfer.waiters and not transfer.is_kept and transfer.task.cancel():
                del self._running[digest]

    async def advance(self, digest: str, work: Work, wait_s: float) -> Transfer:
        """Start or join a transfer that continues by itself, and wait for it at most this long."""
        transfer = self._join(digest, work)
        transfer.is_kept = True
        await asyncio.wait([transfer.task], timeout=wait_s)
        if transfer.task.done():
            transfer.task.result()
        return transfer

    async def close(self) -> None:
        """Cancel all transfers, and wait until they have stopped."""
        tasks = [transfer.task for transfer in self._running.values()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _join(self, digest: str, work: Work) -> Transfer:
        known = self._running.get(digest)
        if known is not None and not known.task.done():
            return known
        transfer = self._running[digest] = Transfer(work)

        def forget(task: asyncio.Future[object]) -> None:
            if self._running.get(digest) is transfer:
                del self._running[digest]
            if not task.cancelled():
                task.exception()  # whoever asks next starts again, and meets the same error

        transfer.task.add_done_callback(forget)
        return transfer
