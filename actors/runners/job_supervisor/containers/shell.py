"""Give the programs behind a container's shell the stop signal and the grace period.

An engine signals only a container's first process. A shell doesn't pass the signal on. It dies, and
the container ends with it. Two short scripts change that, and need nothing but the shell itself:

1. A trap in front of the command makes the shell wait for the container's other processes, and then
   exit instead of running its next line. A trap that the command sets replaces this one.
2. To stop the job, a second shell in the container signals the shells and the programs that they
   started. It leaves out the children of those programs: a program needs its workers while it saves
   its state, and PyTorch raises an exception if a worker dies. After Ctrl-C, or with a
   checkpoint, the job follows its stop plan instead (`saving.py`).
"""

from __future__ import annotations

import re
import signal
from collections.abc import Sequence
from typing import Final

SHELL_LABEL: Final = "jobd.shell"  # names the shell of a container that has the trap
_SHELL: Final = re.compile(r"(.*/)?(ba|da|a)?sh")
_RUNS_LINE: Final = re.compile(r"-[a-z]*c[a-z]*")
# The loop is bounded, because the command may also send the signal to itself.
_TRAP: Final = (
    "trap 'jobd_n={rounds}; while [ $jobd_n -gt 0 ] && {others} 2>/dev/null;"
    " do sleep 0.1 2>/dev/null || sleep 1; jobd_n=$((jobd_n-1)); done; exit {code}' {number}; "
)
_ANY_OTHER: Final = "kill -0 -1"
# This leaves out older processes, such as an entrypoint, and processes without a parent, which were
# started from outside, such as the shell of `docker/standby.py`.
_ANY_OTHER_OF_JOB: Final = (
    "(set +f; cd /proc; read -r me <self/stat; for p in [0-9]*; do"
    ' [ $p -gt $$ ] && [ $p != "${me%% *}" ] && read -r s <$p/stat || continue;'
    ' case "${s##*) }" in ?" 0 "*) ;; *) exit 0 ;; esac; done; exit 1)'
)
# The outermost shell gets the signal first, or it would go on when its program ends.
_SEND: Final = """
number=$1 top=$2 first= rest=
for process in /proc/[0-9]*; do
    case $process in /proc/1 | /proc/$$) continue ;; esac
    read -r stat <"$process/stat" || continue
    set -- ${stat##*) }
    parent=/proc/$2/exe
    if [ "$2" = "$top" ]; then
        first="$first ${process#/proc/}"
    elif [ $parent -ef /proc/$$/exe ] || [ $parent -ef /bin/sh ] || [ $parent -ef /bin/bash ]; then
        rest="$rest ${process#/proc/}"
    fi
done
[ "$first" ] || exit 1
kill "-$number" $first $rest
exit 0
"""


def is_shell_command(argv: Sequence[str]) -> bool:
    """Return whether a command has a shell run a line or a script."""
    return len(argv) > 1 and _SHELL.fullmatch(argv[0]) is not None


def runs_line(argv: Sequence[str]) -> bool:
    """Return whether a command has a shell run the line behind its `-c`."""
    if len(argv) < 3 or not is_shell_command(argv):
        return False
    return _RUNS_LINE.fullmatch(argv[1]) is not None and argv[2][:1] not in "-+"


def with_trap(
    argv: Sequence[str], number: int, grace_ms: int, *, has_checkpoint: bool = False
) -> tuple[str, ...]:
    """Return a shell command that waits for its programs after the signal `number`."""
    others = _ANY_OTHER_OF_JOB if has_checkpoint else _ANY_OTHER
    trap = _TRAP.format(others=others, rounds=grace_ms // 100 + 1, code=128 + number, number=number)
    if runs_line(argv):  # the trap goes on its first line, to keep line numbers
        return (*argv[:2], trap + argv[2], *argv[3:])
    return (argv[0], "-c", trap + '"$0" "$@"', *argv)


def sending(shell: str, number: int, *, parent: int = 1) -> list[str]:
    """Return the command that sends a signal from inside a container.

    `parent` is the parent of the container's program: the init process, or 0 if that is outside.
    """
    return [shell, "-c", _SEND, shell, str(number), str(parent)]


def stop_signal(*names: str | int | None) -> int:
    """Return the number of the first signal that is given, as an engine writes it, or else TERM."""
    name = str(next(filter(None, names), "TERM")).upper().removeprefix("SIG")
    if name.isdecimal():
        return int(name)
    base, offset = re.findall(r"(.*?)([+-]\d+)?$", name)[0]  # such as RTMIN+3
    return int(getattr(signal, f"SIG{base}", signal.SIGTERM)) + int(offset or 0)
