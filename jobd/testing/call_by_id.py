"""What `jobd.Call(id)` returns in an `inline` block."""

from __future__ import annotations

from typing import Any, Self

from actors.core.python.conversion import UNCHANGED
from actors.core.python.inlined import inlined
from actors.model.job import JobState
from jobd.client import Accepted
from jobd.functions.call import NO_CALL_BY_ID, Call
from jobd.testing.inline_call import InlineCall
from jobd.testing.inline_record import current_record


class CallById(Call[Any]):
    """A call of the block. As on a node, an unknown id raises NotFound only when it is used."""

    def __init__(self, job: str, client: None = None) -> None:
        if current_record.get():
            raise TypeError(NO_CALL_BY_ID)
        self._accepted = Accepted(job, "")
        self._cluster = inlined.cluster

    def _found(self) -> InlineCall:
        call: InlineCall = self._cluster.find(self.id)
        return call.read_with(UNCHANGED)

    def result(self, timeout_s: float | None = None, *, logs: bool = False) -> Any:
        """Return the function's result as plain JSON. Raises JobFailed."""
        return self._found().result(timeout_s)

    async def result_async(self, timeout_s: float | None = None, *, logs: bool = False) -> Any:
        """Do the same as `result`."""
        return await self._found().result_async(timeout_s)

    def state(self) -> JobState:
        """Return the call's state."""
        return self._found().state()

    def latest(self) -> Self:
        """Return this call, because nobody else can retry it."""
        self._found()
        return self

    def progress(self) -> None:
        """Return None, because the call has no log."""
        self._found()

    def cancel(self) -> None:
        """Do nothing, because a call can't be stopped in this process."""
        self._found()
