"""Runs the calls of a class with `async` methods as tasks on the actor event loop.

Thousands of these actors share one thread, so their methods must never block it. Code that computes
for long or waits without `await` belongs in a class with plain methods. Invariants:
- At most `max_concurrency` calls run at once. With 1, a call starts only after the previous one has
  finished, even if that one is awaiting something.
- A task runs calls until none are waiting, so an idle actor has no task and a busy one doesn't
  create a task per call. One spare task takes over if a call awaits. A task yields to others
  after `MESSAGES_PER_TURN` calls.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Generator
from functools import partial
from typing import Any, cast

from actors.errors import Cancelled
from actors.limits import MESSAGES_PER_TURN
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.outlet import Outlet
from actors.user.host.workers import Fate, Workers, packed_item
from actors.user.values.packing import pack


class LoopWorkers(Workers):
    """Up to `max_concurrency` tasks, started as calls come."""

    def __post_init__(self) -> None:
        super().__post_init__()
        self._running: dict[asyncio.Task[None], Letter | None] = {}
        self._cancelled: set[Letter] = set()
        self._has_spare = False  # a task that hasn't begun

    @property
    def is_busy(self) -> bool:
        """Whether a call is running."""
        return bool(self._running)

    def start(self) -> None:
        """Make the instance, then run what waits."""
        try:
            self._instance.build()
        except BaseException as error:
            self._loop.post(partial(self._employer.not_made, error))
            return
        self._is_made = True
        self._employer.made()
        self.wake()

    def wake(self) -> None:
        """Start a task for a call that has come, unless all are at work."""
        if self._has_spare or not self._is_made or self._is_ended or not self._calls:
            return
        if len(self._running) < self._description.max_concurrency:
            task = asyncio.get_running_loop().create_task(self._serve())
            self._running[task], self._has_spare = None, True

    def cancel(self, number: int) -> Fate:
        """Cancel the coroutine of a call."""
        for task, letter in self._running.items():
            if letter is not None and letter.message.number == number:
                self._cancelled.add(letter)
                task.cancel()
                return "cancelling"
        return "unknown"

    def end(self) -> list[Letter]:
        """Begin no further call, cancel and return those under way."""
        self._is_ended = True
        under_way = [letter for letter in self._running.values() if letter is not None]
        for task in list(self._running):
            if task is not asyncio.current_task():
                task.cancel()
        self._running.clear()
        return under_way

    async def _serve(self) -> None:
        task = cast("asyncio.Task[None]", asyncio.current_task())
        calls, running = self._calls, self._running
        left, self._has_spare = MESSAGES_PER_TURN, False
        try:
            while calls and not self._is_ended:
                letter = running[task] = calls.popleft()
                if calls and not self._has_spare:
                    self.wake()
                await self._run(letter)
                if self._is_ended:
                    return
                running[task] = None
                left -= 1
                if not left:
                    left = MESSAGES_PER_TURN
                    await asyncio.sleep(0)
        except asyncio.CancelledError:
            if not self._is_ended:
                raise
        except BaseException as error:
            # Told first, so that the call under way is still known to be under way.
            self._employer.crashed(error)
        finally:
            running.pop(task, None)
            if not self._is_ended:
                self.wake()

    async def _run(self, letter: Letter) -> None:
        """Run one call. Raises what is not an Exception."""
        method = self._begin(letter)
        if method is None:
            return
        try:
            value = self._instance.call(method.name, letter.message.arguments)
            if method.streams:
                value = await self._stream(value, cast(Outlet, letter.reply_to))
            elif asyncio.iscoroutine(value):
                value = await value
            result = pack(value, "the result")
        except Exception as error:
            letter.fail(self._failure(letter, error))
        except asyncio.CancelledError as error:
            if self._is_ended:
                raise
            if letter in self._cancelled:
                letter.fail(Cancelled(f"{self._description.title}.{method.name} was cancelled"))
            else:  # of something that the method awaited
                letter.fail(self._failure(letter, error))
        else:
            self._answer(letter, result)
        if letter in self._cancelled:  # also when the method took no notice
            self._cancelled.discard(letter)
            cast("asyncio.Task[None]", asyncio.current_task()).uncancel()

    async def _stream(self, items: Any, outlet: Outlet) -> Any:
        """Send what a generator yields; return what it returns."""
        if isinstance(items, Generator):
            return await self._stream_plain(items, outlet)
        generator = cast("AsyncGenerator[Any, None]", items)
        try:
            async for item in generator:
                packed = packed_item(item)
                if not outlet.has_room and not await outlet.room():
                    break
                outlet.item(packed)
        finally:
            await generator.aclose()
        return None

    async def _stream_plain(self, items: Generator[Any, None, Any], outlet: Outlet) -> Any:
        try:
            while outlet.has_room or await outlet.room():
                try:
                    outlet.item(packed_item(next(items)))
                except StopIteration as end:
                    return end.value
        finally:
            items.close()
        return None
