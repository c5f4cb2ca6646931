"""Run the coroutines of a job's calls."""

from __future__ import annotations

import contextvars
from typing import Any


class EventLoop:
    """One event loop for all calls of a job, because cached clients belong to their first loop."""

    _runner: Any = None

    def run(self, coroutine: Any) -> Any:
        """Return the result of a coroutine, which starts with the current context variables."""
        if self._runner is None:
            import asyncio

            if not hasattr(asyncio, "Runner"):  # Ray may run Python 3.10
                return asyncio.get_event_loop().run_until_complete(coroutine)
            self._runner = asyncio.Runner()
        return self._runner.run(coroutine, context=contextvars.copy_context())

    def __enter__(self) -> EventLoop:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Cancel the tasks that are left, and wait for them."""
        if self._runner is not None:
            self._runner.close()
