"""Run a durable function, and end its process when it has to wait.

The process leaves with `os._exit`. An exception would run the function's `finally` blocks, and a
bare `except` could swallow it.
"""

from __future__ import annotations

import functools
import os
import sys
import threading
import traceback
import types
from collections.abc import Callable
from typing import Any, NoReturn

from actors.backends.reports.notice_lines import report
from actors.core.python.durable import RECORDED_CALLS, REPLAY, refuse, running, suspension
from actors.model.notice import Notice
from actors.runners.fork_server.failure import report_failure
from actors.runners.python.unwinding import flush_output


class _Attempt:
    """Implements `DurableAttempt`."""

    def __init__(self, function: str, secrets: list[str]) -> None:
        self.job_id = os.environ["JOBD_JOB_ID"]
        self.n = int(os.environ["JOBD_ATTEMPT"])
        self.recorded = int(os.environ.pop(RECORDED_CALLS))
        self.made = 0
        self.repeated: list[str] = []
        self.await_children: Callable[[], None] = lambda: None
        self._function = function  # its decorators call the function itself
        self._secrets = secrets
        self._caller = (os.getpid(), threading.get_ident())

    def check_caller(self) -> None:
        if self._caller != (os.getpid(), threading.get_ident()):
            raise TypeError(
                "a durable function can't use calls in other threads or processes, because their "
                "order would vary; submit all calls first, and then collect their results"
            )
        if running.attempt is not self:
            raise TypeError("a step can't wait for a child; pass it the child's result instead")

    def warn_of_repeat(self, name: str, remedy: str) -> None:
        if name not in (self._function, *self.repeated):
            self.repeated.append(name)
            cause = "is called directly, so it runs again on every replay of this durable function"
            report(Notice("repeated_call", f"{name}() {cause}", f"to run it once, {remedy}"))

    def masked(self, text: str) -> str:
        from actors.core.security.secret_forms import masked

        return masked(text, self._secrets)

    def suspend(self, number: int) -> NoReturn:
        _leave("", suspension(number))

    def fail(self, detail: str, reason: str = "") -> NoReturn:
        frames = [
            (frame, line)
            for frame, line in traceback.walk_stack(sys._getframe())
            if not frame.f_globals.get("__name__", "").startswith(("actors.", "jobd.", "runpy"))
            and frame.f_globals.get("__package__") != __package__
        ]
        stack = "".join(traceback.StackSummary.extract(reversed(frames)).format())
        sys.stderr.write(f"Traceback (most recent call last):\n{stack}{detail}\n")
        _leave(detail, reason)

    def diverge(self, difference: str) -> NoReturn:
        remedy = "read the clock, random numbers and other systems only in children and steps"
        self.fail(f"{difference}; a durable function must repeat its calls, so {remedy}", REPLAY)


def _leave(detail: str, reason: str) -> NoReturn:
    try:
        flush_output()
        report_failure(detail, reason)
    finally:
        os._exit(1)


def durably(function: Callable[..., Any], secrets: list[str]) -> Callable[..., Any]:
    """Return the function with its calls recorded and replayed."""

    @functools.wraps(function, updated=())
    def run(*args: Any, **kwargs: Any) -> Any:
        attempt = running.attempt = _Attempt(run.__name__, secrets)
        result = function(*args, **kwargs)
        if type(result) is types.CoroutineType:
            result.close()
            refuse("async def", "define it with def")
        if attempt.made < attempt.recorded:
            attempt.diverge(f"the function returned before call {attempt.made + 1} this time")
        attempt.await_children()
        return result

    return run
