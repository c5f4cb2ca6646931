"""Stop an earlier node's containers if their job supervisor is dead, or too old to make way.

They aren't removed, because their files may be the only copy of a job's work. They are marked
first, because a program that saves its state on SIGTERM often exits with 0, and the earlier node
may return.

Release 0.3.0 recorded no path in a container's labels. If its supervisor doesn't reveal the path,
such a container is stopped only when it has no node, and this node is about to run the same task.
"""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.job_supervisor.census import (
    DELETED,
    directory_inode,
    has_live_node,
    knows_attempt,
    supervisor_spools,
)
from actors.backends.job_supervisor.containers.engine import (
    ATTEMPT_LABEL,
    HOME_LABEL,
    OWNER_LABEL,
    Engine,
    EngineAwayError,
)
from actors.backends.job_supervisor.predecessors import ORPHAN_GRACE_S, predecessors_of
from actors.backends.machine.proc import name_of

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
        self._suspects: set[str] | None = None  # tasks whose containers have no recorded path

    def stop(self, attempt: str = "", is_given_up: Callable[[], bool] = lambda: False) -> None:
        """Return when no stray is in an attempt's way. Raises EngineAwayError, OSError."""
        task = _task_of(attempt)
        while (self._suspects is None or task in self._suspects) and not is_given_up():
            old = predecessors_of(self._data).old_container_supervisors()
            found = self._engine.foreign_containers()
            strays = [each for each in found if self._is_stray(found[each], old, task)]
            # Without its spool, a supervisor exits after its last job, which may not run yet.
            if not strays and not any(spool.name.endswith(DELETED) for spool in old.values()):
                pathless = (labels for labels in found.values() if HOME_LABEL not in labels)
                self._suspects = {_task_of(labels.get(ATTEMPT_LABEL, "")) for labels in pathless}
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

    def _is_stray(self, labels: dict[str, str], old_supervisors: Iterable[int], task: str) -> bool:
        if (attempt := labels.get(ATTEMPT_LABEL)) is None:
            return False
        owners = {
            pid: spool
            for pid, spool in supervisor_spools().items()
            if pid != os.getpid() and name_of(pid).startswith("jobd: container")
            if labels[OWNER_LABEL].endswith(f".{directory_inode(pid)}")
        }
        if any(pid in owners and knows_attempt(pid, attempt) for pid in old_supervisors):
            return True
        if HOME_LABEL in labels:
            return labels[HOME_LABEL] == home_label(self._data) and not owners
        return _task_of(attempt) == task and not any(map(has_live_node, owners.values()))


def _task_of(attempt: str) -> str:
    return attempt.rpartition("/")[0]
