"""Tell the client library in a function's process how that process handles a request to stop."""

from __future__ import annotations

from typing import Any, Final
from weakref import WeakValueDictionary


class Stopped(SystemExit):
    """Unwinds a function whose job is stopped. asyncio lets only a SystemExit leave its loop."""


class _Stop:
    handler: Any = None  # of SIGTERM; it raises Stopped
    is_requested = False
    before_unwinding: Any = None  # a function, which the handler calls
    kept_calls: Final[WeakValueDictionary[str, object]] = WeakValueDictionary()  # unfinished, by id


stop: Final = _Stop()
