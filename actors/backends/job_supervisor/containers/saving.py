"""List the processes of a container with a checkpoint, and follow their `stop_plan`.

Both happen in a shell inside the container, because a node without privileges can't signal these
processes. The turns run in the background there, so a paused process continues even if the job
supervisor or the engine dies. An image without a shell gets the engine's own signal.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

from actors.backends.job_supervisor.containers.shell import sending
from actors.backends.job_supervisor.process_tree import row_of
from actors.core.supervisor.stop_plan import LINGER_S, ProcessRow, StopPlan, StopRequest, stop_plan

# Runs a command in a container, and returns its output, or None if it fails.
RunInside = Callable[[list[str]], bytes | None]

NO_TRAP: Final = "-"  # the `SHELL_LABEL` of a container that has a checkpoint but runs no shell
# Prints FLAGS:WRITERS:STAT for each process.
_LIST: Final = r"""
[ "$JOBD_CHECKPOINT" ] || exit 1
cd /proc && for p in [0-9]*; do
    [ $p != 1 ] && [ $p != $$ ] && read -r stat <$p/stat || continue
    flags= writers=
    for shell in $$/exe /bin/sh /bin/bash; do [ $p/exe -ef $shell ] && flags=S; done
    for file in $p/task/*/wchan; do
        place=; read -r place <$file; [ "$place" = do_wait ] && flags=${flags}W
    done
    [ -p $p/fd/0 ] && for w in [0-9]*; do
        [ $p/fd/0 -ef $w/fd/1 ] || [ $p/fd/0 -ef $w/fd/2 ] && writers="$writers $w"
    done
    printf '%s\n' "$flags:$writers:$stat"
done 2>/dev/null
exit 0
"""
_TURN: Final = r"""
exec </dev/null >/dev/null 2>&1
lives() {
    for p; do read -r stat </proc/$p/stat && case ${stat##*) } in [!Z]*) return ;; esac; done
    return 1
}
turn() { # PIDS TENTHS AFTER
    left=$2
    while [ $left -gt 0 ] && lives $1; do
        [ -z "$3" ] || lives $3 || [ $left -le $linger ] || left=$linger
        if sleep 0.1; then left=$((left - 1)); else sleep 1; left=$((left - 10)); fi
    done
    kill -$number $1
    kill -CONT $1
}
"""


class ContainerStop(NamedTuple):
    """How a container is to be stopped."""

    label: str  # its `SHELL_LABEL`
    number: int
    grace_s: float
    parent: int = 1  # of its first process: the init process, or 0 if that is outside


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
    for is_last_try in (False, True):
        table = _table(run([shell, "-c", _LIST]) or b"")
        first = min((row for row in table if row.parent == stop.parent), default=None)
        if first is None or (is_first_told and not first.is_shell):
            return False
        request = StopRequest(
            stop.number, stop.grace_s, first.pid, is_container=True, has_trap=has_trap
        )
        if (plan := stop_plan(table, request)) is None:
            return False
        told = first.pid if is_first_told and first.pid not in plan.paused else None
        # If a process has exited since the listing, its shell may have started the next program.
        pids = _words(row.pid for row in table)
        check = "" if is_last_try else f"for p in {pids}; do [ -e /proc/$p ] || exit 1; done"
        if run([shell, "-c", check + _script(plan, stop.number, told)]) is not None:
            return True
    return False


def _table(listing: bytes) -> list[ProcessRow]:
    table = []
    for line in listing.split(b"\n"):
        flags, _, rest = line.partition(b":")
        writers, _, stat = rest.partition(b":")
        if row := row_of(stat):
            table.append(
                row._replace(
                    is_shell=row.is_shell or b"S" in flags,
                    awaits_child=b"W" in flags,
                    writers=tuple(int(pid) for pid in writers.split() if pid.isdigit()),
                )
            )
    return table


def _script(plan: StopPlan, number: int, told: int | None) -> str:
    lines = [_TURN, f"number={number} linger={_tenths(LINGER_S)}"]
    if plan.paused:
        lines.append(f"kill -STOP {_words(plan.paused)}")
    for pids, at_s, after in sorted(plan.turns, key=lambda turn: turn.at_s):
        untold = _words(pid for pid in pids if pid != told)
        lines.append(f"turn '{untold}' {_tenths(at_s)} '{_words(after)}' {'&' if at_s else ''}")
    return "\n".join([*lines, "exit 0"])


def _tenths(seconds: float) -> int:
    return math.ceil(seconds * 10)


def _words(pids: Iterable[int]) -> str:
    return " ".join(map(str, pids))
