# The commands of a Pod's init container and sidecar, for BusyBox's sh. The first argument names one.
# The Pod's containers share a process namespace, and the job sees $ROOT/jobd as /jobd.

TOP=/carried ROOT=/carried/root

# -- the init container

prepare() { # WAITS
    umask 0
    mkdir -p $ROOT/jobd && : >$ROOT/jobd/output || exit
    while [ "$1" ] && [ ! -e $TOP/ready ]; do sleep 0.1; done
}

# `exec` can't close stdin, hence the size. The archive's last member proves that it is complete.
unpack() { # BYTES
    umask 0
    head -c "$1" | tar -x -o -C $TOP || exit 3
    [ -e $TOP/complete ] && : >$TOP/ready
}

# -- the job's processes

children() { # PID
    for process in /proc/[0-9]*; do
        read -r stat 2>/dev/null <"$process/stat" || continue
        set -- "$1" ${stat##*) }
        [ "$3" != "$1" ] || [ "$2" = Z ] || echo "${process#/proc/}"
    done
}

runs() { # PID
    read -r stat 2>/dev/null <"/proc/$1/stat" && set -- ${stat##*) } && [ "$1" != Z ]
}

first_process() {
    for pid in $(children 0 | sort -n); do
        grep -qs ' /jobd ' "/proc/$pid/mountinfo" && echo "$pid" && return
    done
    return 1
}

is_shell() { # PID
    tr '\0' '\n' <"/proc/$1/cmdline" | head -n 1 | grep -qxE '(.*/)?(ba|da|a)?sh'
}

catches() { # PID SIGNAL
    mask=$(sed -n 's/^SigCgt:.*\(........\)$/\1/p' "/proc/$1/status")
    [ $((0x${mask:-0} >> ($2 - 1) & 1)) = 1 ]
}

# A shell doesn't pass a signal on, and its death would end the container. So its programs get the
# signal too, and a shell without a trap is paused until they have exited.
signal_tree() { # PID SIGNAL
    below=
    if is_shell "$1" && ! catches "$1" "$2"; then
        kill -STOP "$1" && paused="$paused $1"
        below=$(children "$1")
    else
        is_shell "$1" && below=$(children "$1")
        kill "-$2" "$1" && signalled="$signalled $1"
    fi
    for child in $below; do signal_tree "$child" "$2"; done
}

# The first cause stands, and only it sends the signal. A later call can shorten the grace period.
stop() { # CAUSE SIGNAL GRACE_S
    job=$(first_process) || return 0
    kill -0 "$job" || return
    { sleep "$3"; kill -KILL "$job"; } </dev/null >/dev/null 2>&1 &
    (set -C && printf '%s\n' "$1" >$TOP/cause) 2>/dev/null || return 0
    {
        signal_tree "$job" "$2"
        for pid in $signalled; do
            while runs "$pid"; do sleep 0.1; done
        done
        [ -z "$paused" ] || { kill "-$2" $paused; kill -CONT $paused; }
    } </dev/null >/dev/null 2>&1 &
}

send() { # SIGNAL
    job=$(first_process) || return 0
    kill "-$1" "$job"
}

# -- the sidecar

# Exit code 0 says that there is nothing to fetch, and frees the Pod's resources without JobD.
guard() { # HAS_ARTIFACTS TIMEOUT_S SIGNAL GRACE_S
    until job=$(first_process); do sleep 1; done
    [ -z "$2" ] || { sleep "$2"; stop timeout "$3" "$4"; } &
    while runs "$job"; do sleep 1; done
    [ "$1" ] || [ -e $TOP/cause ] || [ "$(output_size)" != 0 ] || exit 0
    while :; do sleep 3600; done
}

output_size() { # prints -1 for anything but a regular file
    if [ ! -L $ROOT/jobd/output ] && [ ! -e $ROOT/jobd/output ]; then
        echo 0
    elif [ ! -L $ROOT/jobd/output ] && [ -f $ROOT/jobd/output ]; then
        stat -c %s $ROOT/jobd/output
    else
        echo -1
    fi
}

result() { # MOST_BYTES: prints the output, and on stderr its size and the cause of a stop
    size=$(output_size)
    printf '%s\n%s\n' "$size" "$(cat $TOP/cause 2>/dev/null)" >&2
    [ "$size" -le 0 ] || [ "$size" -gt "$1" ] || cat $ROOT/jobd/output || exit 3
}

list() {
    cd $ROOT/jobd/work 2>/dev/null || return 0
    chmod -R u+rX . 2>/dev/null # else one unreadable file would fail the whole archive
    find . -mindepth 1 -print0 2>/dev/null || :
}

pack() { # BYTES: of the names on stdin, one a line
    IFS=$(printf '\n.') && IFS=${IFS%.} && set -f
    cd $ROOT/jobd/work && tar -c $(head -c "$1") || exit 3
}

"$@"
