"""The removal of containers and images, which outlasts an engine that doesn't respond."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from actors.backends.job_supervisor.containers.engine import Engine, EngineAwayError
from actors.backends.job_supervisor.containers.images import Images
from actors.backends.job_supervisor.containers.problems import CannotStartError

_AGAIN_S: Final = 1.0
_TIDY_S: Final = 3600.0


def remove(engine: Engine, attempt: str) -> None:
    """End and remove the container of an attempt, however long that takes.

    While the engine is away the container may run, so nobody may take it for ended.
    """
    _insist(lambda: engine.clear(attempt))


def remove_but(engine: Engine, is_kept: Callable[[str], bool]) -> None:
    """End and remove all of our containers, except those of some attempts."""

    def clear() -> None:
        for attempt in engine.attempts():
            if not is_kept(attempt):
                engine.clear(attempt)

    _insist(clear)


def tidy(images: Images) -> None:
    """Remove the images that no job uses any more, from time to time."""
    while True:
        with suppress(EngineAwayError, CannotStartError, OSError):
            images.remove_unused()
        time.sleep(_TIDY_S)


def _insist(action: Callable[[], None]) -> None:
    while True:
        with suppress(EngineAwayError, OSError):
            return action()
        time.sleep(_AGAIN_S)
