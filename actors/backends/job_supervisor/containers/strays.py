"""Stop an earlier node's containers if their job supervisor is dead, or too old to make way.

They aren't removed, because their files may be the only copy of a job's work.
"""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.job_supervisor.census import (
    DELETED,
    directory_inode,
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

_AGAIN_S: Final = 0.2


def home_label(data: Path) -> str:
    """Return a label for a path. Supervisors with the same label can see each other in /proc."""
    around = data.parent.parent.stat()  # it outlasts the node's data directory
    namespace = Path("/proc/self/ns/pid").stat().st_ino
    return f"{namespace}.{os.geteuid()}.{around.st_dev}.{around.st_ino}.{data.as_uri()}"


def stop_strays(engine: Engine, data: Path) -> None:
    """Give the containers `ORPHAN_GRACE_S` to exit, and return when none runs."""
    kill_at: dict[str, float] = {}
    while True:
        with suppress(EngineAwayError, OSError):
            old = predecessors_of(data).old_container_supervisors()
            found = engine.foreign_containers()
            strays = [each for each, labels in found.items() if _is_stray(labels, data, old)]
            # Without its spool, a supervisor exits after its last job, which may not run yet.
            if not strays and not any(spool.name.endswith(DELETED) for spool in old.values()):
                return
            for container in strays:
                if container not in kill_at:
                    kill_at[container] = time.monotonic() + ORPHAN_GRACE_S
                    threading.Thread(target=_ask, args=(engine, container), daemon=True).start()
                elif time.monotonic() >= kill_at[container]:
                    engine.signal(container, signal.SIGKILL)
        time.sleep(_AGAIN_S)


def _ask(engine: Engine, container: str) -> None:
    with suppress(EngineAwayError):
        engine.ask_to_stop(container, "TERM")  # containerd responds only after the exit


def _is_stray(labels: dict[str, str], data: Path, old_supervisors: Iterable[int]) -> bool:
    def is_owner(pid: int) -> bool:
        return labels[OWNER_LABEL].endswith(f".{directory_inode(pid)}")

    if any(is_owner(pid) and knows_attempt(pid, labels[ATTEMPT_LABEL]) for pid in old_supervisors):
        return True
    if labels.get(HOME_LABEL) != home_label(data):
        return False
    return not any(map(is_owner, supervisor_spools().keys() - {os.getpid()}))
