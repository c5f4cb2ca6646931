"""The shell scripts that list the processes of a container or a Pod, and follow their plan."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import Final

from actors.core.supervisor.stop_plan import LINGER_S, ProcessRow, StopPlan
from actors.runners.job_supervisor.process_tree import row_of

# Prints FLAGS:WRITERS:STAT for each process. The caller defines `is_listed` and `is_shell`.
LISTING: Final = r"""
cd /proc && for p in [0-9]*; do
    is_listed $p && read -r stat <$p/stat || continue
    flags= writers=
    is_shell $p && flags=S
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
    for p in $1; do
        case " $interrupted " in *" $p "*) kill -INT $p ;; *) kill -$number $p ;; esac
    done
    kill -CONT $1
}
"""


def table_of(listing: bytes) -> list[ProcessRow]:
    """Parse the output of `LISTING`."""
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


def script_of(plan: StopPlan, number: int, told: int | None = None) -> str:
    """Return the script that carries out a plan. The process `told` has had its signal."""
    interrupted = _words(sorted(plan.interrupted))
    lines = [_TURN, f"number={number} linger={_tenths(LINGER_S)} interrupted='{interrupted}'"]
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
