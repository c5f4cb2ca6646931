"""Work budgets for validation, counted in steps of about ten microseconds.

A few kilobytes of schema can demand years of work through nested references and branches, so the
caller of a check limits its steps. Budgets nest: a step also counts against every enclosing
`Effort`, so all checks of a document can share the document's budget.
"""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from typing import Final, Self, TypeVar

T = TypeVar("T")


class TooManyStepsError(Exception):
    """A check has exceeded its budget."""


class Effort:
    """A budget of steps. They also count against the budget in effect when it was created."""

    def __init__(self, steps: int) -> None:
        self.left = self.most = steps
        self._enclosing = _current.get()

    def __enter__(self) -> Self:
        """Make the checks in the `with` block share this budget."""
        self._before = _current.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        _current.reset(self._before)

    def take(self, steps: int) -> None:
        """Charge steps to this budget and to the enclosing ones. Raises TooManyStepsError."""
        self.left -= steps
        if self.left < 0:
            raise TooManyStepsError(f"takes more than {self.most} steps to check")
        if self._enclosing is not None:
            self._enclosing.take(steps)


_current: Final[ContextVar[Effort | None]] = ContextVar("effort", default=None)


def take(steps: int) -> None:
    """Charge steps to the current budget, if there is one. Raises TooManyStepsError."""
    current = _current.get()
    if current is not None:
        current.take(steps)


def within(steps: int, read: Callable[[], T]) -> T:
    """Call `read` with a budget of `steps`, and return its result.

    Raises TooManyStepsError if it exceeds the budget, even if `read` has caught that error.
    """
    with Effort(steps) as own:
        try:
            return read()
        finally:
            if own.left < 0:
                own.take(0)  # raises
