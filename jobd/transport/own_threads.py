"""Let coroutines call blocking functions without the loop's default executor.

That executor is small, and the whole program shares it. If calls that wait for an absent node
filled it, a web server would stall requests that have nothing to do with JobD.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final, TypeVar, TypeVarTuple

from actors import limits
from jobd.files.transfer import in_thread

T = TypeVar("T")
Arguments = TypeVarTuple("Arguments")


class OwnThreads:
    """The threads for one purpose. Each loop runs a limited number, and further calls wait."""

    def __init__(self) -> None:
        self._turns: dict[asyncio.AbstractEventLoop, asyncio.Semaphore] = {}

    async def run(self, function: Callable[[*Arguments], T], *arguments: *Arguments) -> T:
        """Return the result of a function, which gets the caller's context variables."""
        if (loop := asyncio.get_running_loop()) not in self._turns:
            for closed in [each for each in list(self._turns) if each.is_closed()]:
                self._turns.pop(closed, None)
            self._turns[loop] = asyncio.Semaphore(limits.CLIENT_HTTP_CALLS)
        async with self._turns[loop]:
            return await asyncio.wrap_future(in_thread(function, *arguments))


requests: Final = OwnThreads()  # for whole requests, with their retries
connections: Final = OwnThreads()  # for the short steps that open and close connections
