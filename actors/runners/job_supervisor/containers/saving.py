"""List the processes of a container, and follow their `stop_plan`.

Both happen in a shell inside the container, because a node without privileges can't signal these
processes. The turns run in the background there, so a paused process continues even if the job
supervisor or the engine dies. An image without a shell gets the engine's own signal.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from actors.core.supervisor.stop_plan import StopRequest, stop_plan
from actors.runners.job_supervisor.containers.shell import sending
from actors.runners.job_supervisor.stop_scripts import LISTING, script_of, table_of

# Runs a command in a container, and returns its output, or None if it fails.
RunInside = Callable[[list[str]], bytes | None]

NO_TRAP: Final = "-"  # the `SHELL_LABEL` of a container with an init process but without a shell
_NEEDS_CHECKPOINT: Final = '[ "$JOBD_CHECKPOINT" ] || exit 1'
_LIST: Final = f"""
is_listed() {{ [ $1 != 1 ] && [ $1 != $$ ]; }}
is_shell() {{ [ $1/exe -ef $$/exe ] || [ $1/exe -ef /bin/sh ] || [ $1/exe -ef /bin/bash ]; }}
{LISTING}"""


class ContainerStop(NamedTuple):
    """How a container is to be stopped."""

    label: str  # its `SHELL_LABEL`
    number: int
    grace_s: float
    parent: int = 1  # of its first process: the init process, or 0 if that is outside
    is_ctrl_c: bool = False


def stop_inside(run: RunInside, stop: ContainerStop) -> bool:
    """Signal a container's processes. Return False if the engine has to send the signal."""
    if not stop.label:
        return False
    if follow_plan(run, stop):
        return True
    usual = sending(stop.label, stop.number, parent=stop.parent)
    return stop.label != NO_TRAP and run(usual) is not None


def follow_plan(run: RunInside, stop: ContainerStop, *, is_first_told: bool = False) -> bool:
    """Start the plan of a container, and return whether it has one.

    `is_first_told` says that the engine has signalled the first process. Unless that process is a
    shell, it may have forwarded the signal already, so nothing more is sent.
    """
    has_trap = stop.label != NO_TRAP
    shell = stop.label if has_trap else "sh"
    listing = _LIST if stop.is_ctrl_c else _NEEDS_CHECKPOINT + _LIST
    for is_last_try in (False, True):
        table = table_of(run([shell, "-c", listing]) or b"")
        first = min((row for row in table if row.parent == stop.parent), default=None)
        if first is None or (is_first_told and not first.is_shell):
            return False
        request = StopRequest(
            stop.number,
            stop.grace_s,
            first.pid,
            is_container=True,
            has_trap=has_trap,
            is_ctrl_c=stop.is_ctrl_c,
        )
        if (plan := stop_plan(table, request)) is None:
            return False
        told = first.pid if is_first_told and first.pid not in plan.paused else None
        # If a process has exited since the listing, its shell may have started the next program.
        pids = " ".join(str(row.pid) for row in table)
        check = "" if is_last_try else f"for p in {pids}; do [ -e /proc/$p ] || exit 1; done"
        if run([shell, "-c", check + script_of(plan, stop.number, told)]) is not None:
            return True
    return False
