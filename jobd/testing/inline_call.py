"""A call that runs in this process, with its retries."""

from __future__ import annotations

import asyncio
import copy
import os
import threading
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final, Self

from actors.core.job.waiting.retry import may_retry
from actors.core.python.conversion import Annotations, Conversion
from actors.core.python.durable import refuse
from actors.core.python.failures import exit_code_in, failure_message
from actors.core.python.plain_json import NotJson
from actors.errors import Conflict
from actors.model.job import JobState
from actors.model.spec import JobSpec
from jobd.client import Accepted
from jobd.client.flow import WaitTimeout
from jobd.functions.call import Call
from jobd.functions.failure import JobFailed
from jobd.testing.crossing import as_failure, carried, completed, summary_of
from jobd.testing.inline_record import InlineRecord, current_record, recording

_VARIABLES: Final = ("JOBD_JOB_ID", "JOBD_ATTEMPT", "JOBD_TASK_INDEX", "JOBD_TASK_COUNT")


@contextmanager
def restoring_job_variables() -> Iterator[None]:
    """Undo a block's changes of the variables that describe an attempt."""
    before = {name: os.environ[name] for name in _VARIABLES if name in os.environ}
    try:
        yield
    finally:
        for name in _VARIABLES:
            os.environ.pop(name, None)
        os.environ.update(before)


class InlineCall(Call[Any]):
    """A call that has finished once `run` returns. `failures` has each failed attempt."""

    def __init__(self, function: Callable[..., Any], spec: JobSpec, named: dict[str, Any]) -> None:
        self._accepted = Accepted(uuid.uuid4().hex, "", spec.name if spec.trigger.defines else "")
        self.function = function
        self._spec = spec
        self._annotated = Annotations(function)
        self._conversion = self._annotated.result
        self.arguments = self._carried(named)
        self.failures: list[JobFailed] = []
        self._results: list[Any] = []
        self._thread = threading.get_ident()
        self._ended = threading.Event()  # others can get a running call by its key or its id

    def run(self) -> InlineCall:
        """Run the call's tasks in order. A schedule or a trigger runs nothing."""
        try:
            for task in range(0 if self._accepted.defined else self._spec.tasks):
                with restoring_job_variables():
                    self._run_task(task)
        finally:
            self._ended.set()
        return self

    def _carried(self, named: dict[str, Any]) -> dict[str, Any]:
        return self._annotated.converted(carried, (), named)[1]

    def _run_task(self, task: int) -> None:
        spec, record = self._spec, InlineRecord(self.id) if self._spec.durable else None
        for attempt in range(1, spec.retry.max_attempts + 1):
            values = map(str, (self.id, attempt, task, spec.tasks))
            os.environ.update(zip(_VARIABLES, values, strict=True))
            try:
                with recording(record and record.rewound()):
                    result = completed(self.function(**self._carried(self.arguments)))
            except (Exception, SystemExit) as error:
                failure = as_failure(error, spec.name, self.id, spec.backend.get("retry_for", ()))
                self.failures.append(failure)
                if may_retry(spec.retry, attempt, failure.reason, exit_code_in(summary_of(error))):
                    continue
            else:
                self._keep(result)
            return

    def _keep(self, result: Any) -> None:
        try:
            self._results.append(carried(self._annotated.result, result, "the result"))
        except NotJson as error:
            message = failure_message(self._spec.name, f"ResultError: {error}", "output")
            self.failures.append(JobFailed(message, job_id=self.id, reason="output"))

    def result(self, timeout_s: float | None = None, *, logs: bool = False) -> Any:
        """Return the function's result. Raises JobFailed."""
        if timeout_s is not None and current_record.get():
            refuse("result(timeout_s=…)", "set `total_timeout` on the child")
        self._await_end(timeout_s)
        name = f"the result of job {self.id}"
        if len(self._results) < self._spec.tasks:
            raise self.failures[-1]
        copies = [
            carried(self._annotated.result, each, name, self._conversion) for each in self._results
        ]
        return copies if self._spec.tasks > 1 else copies[0]

    async def result_async(self, timeout_s: float | None = None, *, logs: bool = False) -> Any:
        """Do the same as `result`."""
        if not self._ended.is_set() and self._thread != threading.get_ident():
            await asyncio.to_thread(self._await_end, timeout_s)
        return self.result()

    def _await_end(self, timeout_s: float | None) -> None:
        if not self._ended.is_set() and self._thread == threading.get_ident():
            raise Conflict(f"job {self.id} waits for itself, so the wait could never end")
        if not self._ended.wait(timeout_s):
            raise WaitTimeout(f"job {self.id} is still running")

    def done(self) -> bool:
        """Return whether the call has finished."""
        if current_record.get():
            refuse("done()", "call result()")
        return self._ended.is_set()

    def state(self) -> JobState:
        """Return the call's state."""
        if not self.done():
            return "running"
        return "succeeded" if len(self._results) == self._spec.tasks else "failed"

    def latest(self) -> Self:
        """Return this call, because nobody else can retry it."""
        return self

    def read_with(self, conversion: Conversion) -> Self:
        """Return the same call for a caller that has its own idea of the result's type."""
        other = copy.copy(self)
        other._conversion = conversion
        return other

    def progress(self) -> None:
        """Return None, because the call has no log."""

    def cancel(self) -> None:
        """Do nothing, because the call has finished."""
