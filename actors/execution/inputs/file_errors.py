"""Decide what an error with an attempt's files means.

A failure that is final becomes part of the result. A passing failure is raised, and the slot asks
again. At a limit that frees itself, the attempt waits for `FILE_BUSY_WAIT_S`, or until its job is
stopped.
"""

from __future__ import annotations

import asyncio
import logging
import traceback
from collections.abc import Awaitable, Callable
from typing import Final, TypeVar

from actors import limits
from actors.errors import Busy, Corrupt, JobdError, NodeUnreachable, ReadOnly

T = TypeVar("T")
_log: Final = logging.getLogger(__name__)
_BUSY_PAUSE_S: Final = 5.0


async def patiently(
    attempt: str, work: Callable[[], Awaitable[T]], is_stopping: Callable[[], bool] = lambda: False
) -> T:
    """Repeat work while it raises Busy, as it does until unused file sets have expired."""
    now_s, since_s = asyncio.get_running_loop().time, None
    while True:
        try:
            return await work()
        except Busy as error:
            if is_stopping():
                raise
            if since_s is None:
                since_s = now_s()
                _log.warning("%s waits to store its files: %s", attempt, error.message)
            if now_s() - since_s >= limits.FILE_BUSY_WAIT_S:
                waited = f"even after {limits.FILE_BUSY_WAIT_S} s (FILE_BUSY_WAIT_S)"
                raise Busy(f"{error.message}, {waited}") from None
        await asyncio.sleep(_BUSY_PAUSE_S)


def final_cause(error: Exception) -> str:
    """Describe an error that fails an attempt. One that may pass, such as NoQuorum, is raised."""
    if not isinstance(error, JobdError):  # asking again would meet the same bug
        # The error's message is left out, because a file's name in it may contain a secret.
        frames = "".join(traceback.format_tb(error.__traceback__))
        kind = type(error).__name__
        _log.error("the files of an attempt could not be handled: %s\n%s", kind, frames)
        return "an internal error; the node's log has the cause"
    if error.retryable and not isinstance(error, Busy | NodeUnreachable | ReadOnly):
        raise error
    has_remedy = isinstance(error, Corrupt) and error.remedy
    return f"{error.message}. {error.remedy}" if has_remedy else error.message
