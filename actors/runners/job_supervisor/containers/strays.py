"""Stop an earlier node's containers if their job supervisor is dead.

They aren't removed, because their files may be the only copy of a job's work. They are marked
first, because a program that saves its state on SIGTERM often exits with 0, and the earlier node
may return.
"""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import name_of
from actors.runners.job_supervisor.census import (
    directory_inode,
    supervisor_spools,
)
from actors.runners.job_supervisor.containers.engine import (
    ATTEMPT_LABEL,
    HOME_LABEL,
    OWNER_LABEL,
    Engine,
    EngineAwayError,
)
from actors.runners.job_supervisor.predecessors import ORPHAN_GRACE_S

_AGAIN_S: Final = 0.2


def home_label(data: Path) -> str:
    """Return a label for a path. Supervisors with the same label can see each other in /proc."""
    around = data.parent.parent.stat()  # it outlasts the node's data directory
    namespace = Path("/proc/self/ns/pid").stat().st_ino
    return f"{namespace}.{os.geteuid()}.{around.st_dev}.{around.st_ino}.{data.as_uri()}"


class Strays:
    """The containers that earlier nodes have left running. Any thread may use it."""

    def __init__(self, engine: Engine, data: Path) -> None:
        self._engine = engine
        self._data = data
        self._kill_at: dict[str, float] = {}
        self._lock = threading.Lock()
        self._are_gone = False

    def stop(self, is_given_up: Callable[[], bool] = lambda: False) -> None:
        """Return when no stray is left. Raises EngineAwayError, OSError."""
        while not (self._are_gone or is_given_up()):
            found = self._engine.foreign_containers()
            if not (strays := [each for each in found if self._is_stray(found[each])]):
                self._are_gone = True
                return
            for container in strays:
                self._terminate(container, found[container])
            time.sleep(_AGAIN_S)

    def _terminate(self, container: str, labels: dict[str, str]) -> None:
        with self._lock:
            if container not in self._kill_at:
                self._engine.mark_stray(container, labels)
                self._kill_at[container] = time.monotonic() + ORPHAN_GRACE_S
                threading.Thread(target=self._ask, args=(container,), daemon=True).start()
        if time.monotonic() >= self._kill_at[container]:
            self._engine.signal(container, signal.SIGKILL)

    def _ask(self, container: str) -> None:
        with suppress(EngineAwayError):
            # containerd responds only after the exit.
            self._engine.ask_to_stop(container, "TERM", ORPHAN_GRACE_S)

    def _is_stray(self, labels: dict[str, str]) -> bool:
        if ATTEMPT_LABEL not in labels or labels.get(HOME_LABEL) != home_label(self._data):
            return False
        return not any(
            labels[OWNER_LABEL].endswith(f".{directory_inode(pid)}")
            for pid in supervisor_spools()
            if pid != os.getpid() and name_of(pid).startswith("jobd: container")
        )
