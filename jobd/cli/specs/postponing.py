"""Let `apply` go on to its next spec while the files of this one are still being uploaded."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar, copy_context
from functools import partial
from typing import Final

Step = Callable[[], None]
_STEPS: Final[ContextVar[list[Step] | None]] = ContextVar("postponed", default=None)


def is_postponing() -> bool:
    """Return whether `after_uploads` waits, so that an upload may run in the background."""
    return _STEPS.get() is not None


def after_uploads(step: Step) -> None:
    """Perform a step that waits for uploads, or postpone it with its present context."""
    steps = _STEPS.get()
    if steps is None:
        step()
    else:
        steps.append(partial(copy_context().run, step))


@contextmanager
def postponing() -> Iterator[list[Step]]:
    """Collect those steps. You must perform them in order before you send the spec."""
    steps: list[Step] = []
    token = _STEPS.set(steps)
    try:
        yield steps
    finally:
        _STEPS.reset(token)
