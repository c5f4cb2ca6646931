"""Build the image of a job from the folder that was sent, unless the engine has that image."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final
from weakref import WeakValueDictionary

from actors.backends.job_supervisor.containers.build_files import build_files
from actors.backends.job_supervisor.containers.engine import (
    NO_IMAGE,
    BuildEngine,
    Engine,
    Image,
    Log,
)
from actors.backends.job_supervisor.containers.problems import CannotStartError
from actors.core.files.work_port import Check
from actors.core.supervisor.container_rules import PUSH_INSTEAD
from actors.core.supervisor.launch import Container
from actors.errors import JobdError

_LOOK_S: Final = 0.2  # between two looks at whether a waiting attempt was cancelled


class _GivenUpError(Exception):
    """The attempt must not start any more."""


class Builds:
    """The builds of one job supervisor. Attempts with the same inputs take turns, so one builds."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._turns: WeakValueDictionary[str, threading.Lock] = WeakValueDictionary()  # by image
        self._turns_lock = threading.Lock()

    def get(self, container: Container, log: Log, is_given_up: Callable[[], bool]) -> Image:
        """Return a job's image, or NO_IMAGE if the job was given up.

        Raises CannotStartError, EngineAwayError.
        """

        def check() -> None:
            if is_given_up():
                raise _GivenUpError

        with suppress(_GivenUpError), self._turn(container.image, log, check):
            image = self._engine.find_image(container.image)
            if image is None or container.pull == "always":
                return self._build(container, log, check)
            log.note(f"{container.image} is already built from these files")
            return image
        return NO_IMAGE

    @contextmanager
    def _turn(self, name: str, log: Log, check: Check) -> Iterator[None]:
        with self._turns_lock:
            turn = self._turns.setdefault(name, threading.Lock())
        if not turn.acquire(timeout=_LOOK_S):
            log.progress(f"waiting for another job or task that is building {name}")
            while not turn.acquire(timeout=_LOOK_S):
                check()
        try:
            yield
        finally:
            turn.release()

    def _build(self, container: Container, log: Log, check: Check) -> Image:
        if not isinstance(self._engine, BuildEngine):
            raise CannotStartError(
                f"this node's containerd can't build images; {PUSH_INSTEAD}", "image"
            )
        began = time.monotonic()
        log.progress(f"building {container.image}")
        try:
            with build_files(container, check) as files:
                self._engine.build(container, files, log, check)
        except JobdError as error:
            raise CannotStartError(f"the image can't be built: {error.message}", "files") from None
        except OSError as error:
            raise CannotStartError(f"the image can't be built: {error}", "files") from None
        image = self._engine.find_image(container.image)
        if image is None:
            raise CannotStartError("the built image was removed outside JobD; run the job again")
        log.note(f"built {container.image} in {time.monotonic() - began:.1f} s")
        return image
