"""Let coroutines call blocking functions without the loop's default executor.

That executor is small, and the whole program shares it. If calls that wait for an absent node
filled it, a web server would stall requests that have nothing to do with JobD.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final, TypeVar, TypeVarTuple
from weakref import WeakValueDictionary

from actors import limits
from jobd.files.transfer import in_thread

T = TypeVar("T")
Arguments = TypeVarTuple("Arguments")


class OwnThreads:
    """The threads for one purpose. Each loop runs a limited number, and further calls wait."""

    def __init__(self) -> None:
        # Only calls in progress keep an entry, so a loop that nobody closes can be collected.
        self._turns = WeakValueDictionary[asyncio.AbstractEventLoop, asyncio.Semaphore]()

    async def run(self, function: Callable[[*Arguments], T], *arguments: *Arguments) -> T:
        """Return the result of a function, which gets the caller's context variables."""
        unused = asyncio.Semaphore(limits.CLIENT_HTTP_CALLS)
        turns = self._turns.setdefault(asyncio.get_running_loop(), unused)
        async with turns:
            return await asyncio.wrap_future(in_thread(function, *arguments))


requests: Final = OwnThreads()  # for whole requests, with their retries
connections: Final = OwnThreads()  # for the short steps that open and close connections
