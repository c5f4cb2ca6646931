"""Stop a container that has a checkpoint without ending the helpers that its program needs to save.

`commands/saving.py` describes those helpers. They get the signal after the programs that handle it
have exited. The signal also reaches the children of a wrapper that would die of it. If the
container would end with that wrapper, the wrapper is paused while they save.

If the script fails, or the image has no shell, the engine signals the first process as usual.
"""

from __future__ import annotations

from typing import Final

from actors.backends.job_supervisor.containers.shell import sending

NO_TRAP: Final = "-"  # the `SHELL_LABEL` of a container that has a checkpoint but runs no shell
_SEND: Final = r"""
number=$1 top=$2 has_trap=$3 family= now= later= programs= paused=
inspect() {
    read -r stat <"/proc/$1/stat" || return
    name=${stat#*\(} && name=${name%\)*}
    set -- ${stat##*) }
    parent=$2 catches=$((${32} >> (number - 1) & 1))
    [ "$1" != Z ]
}
children() { for pair in $family; do [ ${pair%:*} != $1 ] || echo ${pair#*:}; done; }
is_launcher() ( # PID
    inspect $1 && case $name in
    pt_elastic | accelerate | accelerate-laun) exit 0 ;;
    uv) for child in $(children $1); do is_launcher $child && exit 0; done ;;
    esac
    exit 1
)
is_shell() {
    exe=/proc/$1/exe
    [ $exe -ef /proc/$$/exe ] || [ $exe -ef /bin/sh ] || [ $exe -ef /bin/bash ]
}
is_later() { case " $later " in *" $1 "*) ;; *) return 1 ;; esac; }
visit() {
    inspect $1 || return
    if is_launcher $1; then
        later="$later $1"
    elif [ $catches = 0 ] || { [ "$has_trap" ] && is_shell $1; }; then
        now="$now $1"
    else
        now="$now $1" programs="$programs $1"
        [ -z "$has_trap" ] || find_shells $1
        return
    fi
    for child in $(children $1); do visit $child; done
}
find_shells() {
    inspect $1 && [ "$name" != pt_data_worker ] || return
    for child in $(children $1); do
        if is_shell $1; then visit $child; else find_shells $child; fi
    done
}
spare_readers() {
    for pid in $now; do
        input=/proc/$pid/fd/0
        [ $input -ef /proc/$1/fd/1 ] || [ $input -ef /proc/$1/fd/2 ] || continue
        [ -p $input ] && ! is_later $pid && inspect $pid && [ $catches = 0 ] || continue
        later="$later $pid"
        spare_readers $pid
    done
}
for process in /proc/[0-9]*; do
    pid=${process#/proc/}
    [ $pid != 1 ] && [ $pid != $$ ] && inspect $pid && family="$family $parent:$pid"
done
set -- $(children $top)
for pid; do visit $pid; done
for pid in $programs $later; do spare_readers $pid; done
if [ $# = 1 ] && [ "$programs" ] && inspect $1 && [ $catches = 0 ]; then
    kill -STOP $1 && paused=$1 later="$1 $later"
fi
[ "$now" ] || exit 1
[ "$has_trap" ] || { [ $# = 1 ] && [ "$later" ]; } || exit 1
kill -$number $(for pid in $now; do is_later $pid || echo $pid; done)
[ -z "$later" ] || (
    exec </dev/null >/dev/null 2>&1
    {
        for pid in $programs; do while inspect $pid; do sleep 0.1 || sleep 1; done; done
        sleep 0.2
        kill -$number $later
        [ -z "$paused" ] || kill -CONT $paused
    } &
)
exit 0
"""


def stopping(label: str, number: int, *, parent: int = 1) -> list[str]:
    """Return the command that stops a container from inside, given its `SHELL_LABEL`."""
    has_trap = label != NO_TRAP
    shell, option, plain, *arguments = sending(label if has_trap else "sh", number, parent=parent)
    # /proc/PID/stat doesn't show the handlers of real-time signals.
    script = f'if [ "$JOBD_CHECKPOINT" ] && [ $1 -lt 32 ]; then {_SEND} fi; [ "$3" ] || exit 1'
    return [shell, option, script + plain, *arguments, "yes" if has_trap else ""]
