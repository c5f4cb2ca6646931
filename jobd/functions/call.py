"""A call of a function that was submitted as a job."""

from __future__ import annotations

import math
import time
from collections import deque
from contextlib import suppress
from functools import partial
from typing import Any, Final, Generic, TypeVar

from actors.errors import InvalidInput, JobdError
from jobd.client import Accepted, Client, JobDetail, LogLine
from jobd.functions.awaited import cancelling_kept_calls, kept
from jobd.functions.definition import Definition
from jobd.functions.failure import JobFailed
from jobd.functions.patience import patiently

R = TypeVar("R", covariant=True)
_TRACEBACK_LINES: Final = 500
_BEGINNINGS: Final = ("Traceback (most recent call last):", "  + Exception Group Traceback")


class Call(Generic[R]):
    """A submitted job. `id` is its id, and the client's methods accept the call in place of it."""

    def __init__(self, client: Client, accepted: Accepted) -> None:
        self._client = client
        self._accepted = accepted

    def __repr__(self) -> str:
        return f"<jobd.Call {self._accepted.id or self._accepted.defined}>"

    @property
    def id(self) -> str:
        """The job's id. Raises InvalidInput if the spec has created a schedule or a trigger."""
        if self._accepted.defined:
            raise InvalidInput(
                f"{self._accepted.defined} was created instead of a job, so there is no result"
            )
        return self._accepted.id

    def result(self, timeout_s: float | None = None) -> R:
        """Wait for the job, and return the function's result, or a list of them for `tasks`.

        Raises JobFailed, and AskTimeout on timeout. The job continues if you stop waiting. Without
        a timeout, this method also waits for as long as the cluster can't be reached.
        """
        with cancelling_kept_calls():
            return self._result(timeout_s)

    def _result(self, timeout_s: float | None) -> R:
        deadline = math.inf if timeout_s is None else time.monotonic() + timeout_s

        def wait() -> JobDetail:
            left_s = None if timeout_s is None else round(max(0, deadline - time.monotonic()), 3)
            return self._client.wait(self.id, timeout_s=left_s)

        job = patiently(wait, deadline - 0.001)  # allows for the rounding
        kept.pop(job.id, None)
        if job.state != "succeeded":
            raise failure_of(self._client, job)
        outputs = (partial(self._client.output, job, task=task) for task in range(job.tasks))
        results: Any = [patiently(output, deadline) for output in outputs]
        result: R = results if job.tasks > 1 else results[0]
        return result

    def cancel(self) -> None:
        """Cancel the job. This has no effect if it has already finished."""
        self._client.cancel(self.id)


def submit(definition: Definition, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Call[Any]:
    """Submit a call. Raises TypeError for its arguments, and the errors of `Client.submit`."""
    spec = definition.call_spec(definition.signature.input_of(args, kwargs))
    owner = definition.owner_label(of_attempt=False)
    if owner and definition.is_attached:
        spec["labels"] = {**(spec.get("labels") or {}), **owner}
    call: Call[Any] = Call(definition.client, definition.client.submit(spec))
    if owner and not definition.is_attached:
        kept[call.id] = call
    return call


def failure_of(client: Client, job: JobDetail) -> JobFailed:
    """Return the error for a job that has finished without success."""
    reason = job.reason or job.state
    if job.state != "failed":
        message = f"{job.name} was cancelled" if job.state == "cancelled" else f"{job.name} expired"
    elif reason == "exit":
        message = f"{job.name} failed: {job.detail or f'it exited with code {job.exit_code}'}"
    else:
        message = f"{job.name} failed ({reason})" + (f": {job.detail}" if job.detail else "")
    traceback = _traceback_of(client, job) if job.state == "failed" and job.exit_code else ""
    return JobFailed(message, job_id=job.id, reason=reason, remote_traceback=traceback)


def _traceback_of(client: Client, job: JobDetail) -> str:
    """Return the last traceback in a job's log, with the tracebacks of its causes."""
    lines: deque[str] = deque(maxlen=_TRACEBACK_LINES)
    with suppress(JobdError):  # its node may be gone
        for record in client.logs(job, task=job.failed_task, stream="stderr"):
            if isinstance(record, LogLine) and record.text:
                lines.extend(record.text.splitlines(keepends=True))
    kept = list(lines)
    beginnings = [i for i, line in enumerate(kept) if line.startswith(_BEGINNINGS)]
    first = next((i for i in reversed(beginnings) if not _follows_cause(kept, i)), 0)
    return "".join(kept[first:])


def _follows_cause(lines: list[str], i: int) -> bool:
    return i >= 2 and "above exception" in lines[i - 2]
