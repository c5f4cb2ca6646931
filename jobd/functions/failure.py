"""The errors of functions and warm classes."""

from __future__ import annotations

import re
import sys
from datetime import timedelta
from typing import Final

from actors.core.python.failures import FATAL, HAS_PYTHON, RetryRequest, error_type_in, split_reason
from actors.errors import JobdError, Unavailable
from jobd.functions.pause import pause_ms

_OF_EXCEPTIONS: Final = ("exit", FATAL, "input", "output")


def _about_own_python(message: str) -> str:
    """Return the advice for a syntax error in a job that has another Python than this program."""
    own = "{}.{}".format(*sys.version_info)
    found = re.search(rf"{HAS_PYTHON}([\d.]+)$", message)
    if found is None or found[1] == own:
        return ""
    return f', but you have {own}, so give the function python="{own}"'


class JobFailed(JobdError):
    """A function raised an exception, or its job ended without a result.

    `reason` is the job's reason, such as `exit`, `timeout` or `install`. `index` is the position of
    the item in a `map`, and None otherwise. Python shows `remote_traceback` below the message.
    """

    __module__ = "jobd"
    code = "job_failed"

    def __init__(
        self,
        message: str,
        *,
        job_id: str = "",
        reason: str = "exit",
        remote_traceback: str = "",
        index: int | None = None,
    ) -> None:
        super().__init__(message + _about_own_python(message))
        self.job_id = job_id
        self.reason = split_reason(reason)[0]
        self.remote_traceback = remote_traceback
        self.index = index
        if remote_traceback:
            self.add_note(f"\nIn job {job_id}:\n{remote_traceback.rstrip()}")

    @property
    def error_type(self) -> str | None:
        """The exception's class as a traceback names it, or None if no exception was raised."""
        return error_type_in(self.message) if self.reason in _OF_EXCEPTIONS else None

    def of_item(self, index: int) -> JobFailed:
        """Return this failure as the failure of an item of a `map`."""
        return JobFailed(
            f"item {index}: {self.message}",
            job_id=self.job_id,
            reason=self.reason,
            remote_traceback=self.remote_traceback,
            index=index,
        )


class Retry(RetryRequest):
    """Raise this in a function to fail the attempt, and to ask for another despite `retry_for`.

    `after`, such as `"30s"` or a number of seconds, replaces the delay of `retry`. The attempt
    counts towards `retry.max_attempts`.
    """

    __module__ = "jobd"

    def __init__(
        self,
        message: object = "another attempt is wanted, if retry.max_attempts allows it",
        *,
        after: str | float | timedelta | None = None,
    ) -> None:
        super().__init__(message)
        if after is not None:
            self.after_ms = round(pause_ms(after))


class ServerUnavailable(Unavailable):
    """A warm class gave no response. `maybe_executed` says whether the call may have run.

    `was_reached` is true if a connection to the server broke, and false if none could be opened.
    """

    __module__ = "jobd"

    def __init__(
        self,
        message: str,
        *,
        remedy: str = "",
        maybe_executed: bool = False,
        was_reached: bool = False,
    ) -> None:
        super().__init__(message, remedy=remedy)
        self.maybe_executed = maybe_executed
        self.was_reached = was_reached
