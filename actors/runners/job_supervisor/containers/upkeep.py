"""The removal of containers and images, which outlasts an engine that doesn't respond."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from itertools import filterfalse
from pathlib import Path
from typing import Final

from actors.backends.spool.spool import directory_name
from actors.limits import CONTAINER_UPKEEP_S
from actors.runners.job_supervisor.containers.engine import Engine, EngineAwayError
from actors.runners.job_supervisor.containers.images import Images
from actors.runners.job_supervisor.containers.keeping import keep_files, repeat_failed_copy
from actors.runners.job_supervisor.containers.problems import CannotStartError

_AGAIN_S: Final = 1.0


def remove(engine: Engine, attempt: str) -> None:
    """End and remove the container of an attempt, however long that takes.

    While the engine is away the container may run, so nobody may take it for ended.
    """
    insist(lambda: engine.clear(attempt))


def hand_over_folder(engine: Engine, attempt: str, work: Path) -> bool:
    """Keep an attempt's working directory if the node has its directory in `work`.

    Returns whether the container may be removed. Raises EngineAwayError.
    """
    directory = work / directory_name(attempt)
    return not directory.exists() or keep_files(engine, attempt, directory)


def remove_leftovers(engine: Engine, is_known: Callable[[str], bool], work: Path) -> None:
    """End and remove the containers of unknown attempts, now and from time to time.

    An attempt's working directory stays for as long as the node has its directory in `work`.
    """

    def clear() -> None:
        for attempt in filterfalse(is_known, engine.attempts()):
            directory = work / directory_name(attempt)
            if not directory.exists():
                engine.clear(attempt)
                engine.drop_folder(attempt)
                continue
            repeat_failed_copy(engine, attempt, directory)
            if keep_files(engine, attempt, directory):
                engine.clear(attempt)

    while True:
        insist(clear)
        time.sleep(CONTAINER_UPKEEP_S)


def tidy(images: Images) -> None:
    """Remove the images that no job uses any more, from time to time."""
    while True:
        with suppress(EngineAwayError, CannotStartError, OSError):
            images.remove_unused()
        time.sleep(CONTAINER_UPKEEP_S)


def insist(action: Callable[[], object]) -> None:
    """Repeat an action until the engine responds."""
    while True:
        with suppress(EngineAwayError, OSError):
            action()
            return
        time.sleep(_AGAIN_S)
