"""The calls of a durable function in a test, so that its retries repeat no child and no step."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final, NamedTuple, Self, TypeVar

from actors.core.python.failures import Fatal

T = TypeVar("T")


class _Step(NamedTuple):
    number: int
    state: str
    output_json: str


class InlineRecord:
    """Takes the place of both the attempt and its `Calls` for a `RecordedStep`."""

    def __init__(self, job_id: str) -> None:
        self.job_id = job_id
        self._calls: list[tuple[str, Any]] = []
        self._made = 0

    def rewound(self) -> Self:
        """Begin an attempt."""
        self._made = 0
        return self

    def once(self, name: str, run: Callable[[], T]) -> T:
        """Return the outcome of the function's next call, which runs unless it has before."""
        if self._made == len(self._calls):
            with recording(None):
                self._calls.append((name, run()))
        outcome: T
        before, outcome = self._calls[self._made]
        self._made += 1
        if before != name:
            raise Fatal(f"call {self._made} was {before}, but is {name} on this replay")
        return outcome

    def step(self, name: str, _arguments: object, run: Callable[[], tuple[str, bool]]) -> _Step:
        """Return the record of a step."""
        text, has_raised = self.once(name, run)
        return _Step(self._made, "failed" if has_raised else "succeeded", text)

    def sleep(self, _time_ms: int) -> None:
        """Skip a delay."""

    def masked(self, text: str) -> str:
        """Return a text as it is, because the call has no secrets."""
        return text


current_record: Final[ContextVar[InlineRecord | None]] = ContextVar("record", default=None)


@contextmanager
def recording(record: InlineRecord | None) -> Iterator[None]:
    """Choose the record that gets the calls of a block, if any."""
    token = current_record.set(record)
    try:
        yield
    finally:
        current_record.reset(token)
