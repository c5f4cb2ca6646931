"""The errors that functions and warm classes raise in the program that calls them."""

from __future__ import annotations

from actors.errors import JobdError, Unavailable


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
        super().__init__(message)
        self.job_id = job_id
        self.reason = reason
        self.remote_traceback = remote_traceback
        self.index = index
        if remote_traceback:
            self.add_note(f"\nIn job {job_id}:\n{remote_traceback.rstrip()}")

    def of_item(self, index: int) -> JobFailed:
        """Return this failure as the failure of an item of a `map`."""
        return JobFailed(
            f"item {index}: {self.message}",
            job_id=self.job_id,
            reason=self.reason,
            remote_traceback=self.remote_traceback,
            index=index,
        )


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
