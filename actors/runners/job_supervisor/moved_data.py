"""Continue after a data directory has moved while its node was stopped.

A job supervisor follows a directory that was renamed. A move to another file system makes a copy
instead, so the supervisor stays behind, with jobs that the node is about to start again.
"""

from __future__ import annotations

import signal
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from actors.backends.spool.endpoint import pool_directory
from actors.backends.spool.spool import directory_name
from actors.core.supervisor.supervisor_protocol import Held
from actors.runners.job_supervisor.census import DELETED, has_live_node, supervisor_spools
from actors.runners.job_supervisor.predecessors import MAKE_WAY, home_of, sees_path, send_signal


def stop_supervisors_left_behind(data: Path) -> list[int]:
    """Ask the supervisors of a directory's original to end their jobs, and return their ids."""
    home = home_of(data)
    if not home.is_absolute():  # no node has used the directory yet
        return []
    left_behind = []
    for pid, spool in supervisor_spools().items():
        is_of_original = _is_in_original(spool, data, home) and sees_path(pid, home)
        if is_of_original and not has_live_node(spool):
            left_behind.append(pid)
    # The jobs of a pool run elsewhere, and the next supervisor adopts them.
    is_of_pool = data == pool_directory(data.parent.parent, data.name)
    for pid in left_behind:
        send_signal(pid, signal.SIGKILL if is_of_pool else MAKE_WAY)
    return left_behind


def _is_in_original(spool: Path, data: Path, home: Path) -> bool:
    """Return whether a spool is in another directory that was last used at the same path."""
    if spool.name.endswith(DELETED):
        return spool.parent == home
    with suppress(OSError):
        return home_of(spool.parent) == home and not spool.parent.samefile(data)
    return False


def with_present_paths(held: Held, data: Path) -> Held:
    """Correct the paths in an exit record, which may be older than a move."""
    if (exit_ := held.exit) is None:
        return held
    directory = f"/spool/{directory_name(held.attempt)}/"

    def present(path: str) -> str:
        _, is_in_spool, name = path.rpartition(directory)
        return f"{data.absolute()}{directory}{name}" if is_in_spool else path

    output_path = exit_.output_path and present(exit_.output_path)
    exit_ = replace(exit_, left_in=present(exit_.left_in), output_path=output_path)
    return replace(held, exit=exit_)
