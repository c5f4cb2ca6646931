"""Pass values and exceptions between a test and a function, as if they went through a node."""

from __future__ import annotations

import asyncio
import inspect
import traceback
from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from actors.core.python.conversion import Conversion, received
from actors.core.python.failures import failure_message, reason_for
from actors.values.tagging import to_tagged_json
from jobd.functions.failure import JobFailed
from jobd.functions.results import read_result


def carried(conversion: Conversion, value: Any, name: str, reader: Conversion | None = None) -> Any:
    """Return a value as the other side gets it, which may have its own `reader`. Raises NotJson."""
    text = to_tagged_json(conversion.encode(value, name, "marked"), name)
    return received(reader or conversion, read_result(text.encode(), name), name)


def completed(result: Any) -> Any:
    """Return a function's result, after running it if it is a coroutine."""
    if not inspect.iscoroutine(result):
        return result
    with ThreadPoolExecutor(1) as thread:  # this thread may have a loop already
        return thread.submit(asyncio.run, result).result()


def summary_of(error: BaseException) -> str:
    """Return a line such as `ValueError: too large`."""
    lines = traceback.format_exception_only(error)
    return next(line for line in lines if not line.startswith(" ")).strip()


def as_failure(
    error: BaseException, name: str, job_id: str, retry_for: Collection[str] = ()
) -> JobFailed:
    """Return the error that a caller gets for a function's exception."""
    failure = JobFailed(
        failure_message(name, summary_of(error)),
        job_id=job_id,
        reason=reason_for(error, retry_for),
        remote_traceback="".join(traceback.format_exception(error)),
    )
    failure.__cause__ = error  # for debuggers
    return failure
