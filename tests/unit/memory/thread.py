"""A node in memory on a loop of its own, for tests that ask it from outside and block."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Coroutine
from typing import Any, ParamSpec, TypeVar

from tests.unit.memory.node import LoneNode

P = ParamSpec("P")
T = TypeVar("T")


class NodeThread:
    """`do` runs something on the node's loop, `wait` a coroutine. `token` has all scopes."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever)
        self._thread.start()
        self.node = self.do(LoneNode)
        self.token = self.do(self.node.mint)

    def do(self, function: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        async def run() -> T:
            return function(*args, **kwargs)

        return self.wait(run())

    def wait(self, coroutine: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result(20)

    def close(self) -> None:
        self.wait(self.node.host.shutdown())
        self.wait(_cancel_other_tasks())
        self.node.files.threads.close()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()


async def _cancel_other_tasks() -> None:
    """End what is left: a task that is collected later logs an error during another test."""
    others = asyncio.all_tasks() - {asyncio.current_task()}
    for task in others:
        task.cancel()
    await asyncio.gather(*others, return_exceptions=True)
