# shellcheck shell=sh disable=SC2015,SC2046,SC2086,SC2231 # sh has no arrays, so lists are split
# The commands of a Pod's init container and sidecar, for BusyBox's sh. The first argument names one.
# script.py adds the variables LAUNCHERS and NO_HANDLERS.
# The Pod's containers share a process namespace, and the job sees $ROOT/jobd as /jobd.

TOP=/carried ROOT=/carried/root LOG=/carried/log
# From $TOP, this path leads into the job's container. The job's kept folder has the same name.
CONTAINER=./work/jobd-container

# -- the init containers

# The other containers mount these copies over the folders of the job's image.
lend_tools() {
    umask 022
    mkdir -p $TOP/tools/bin $TOP/tools/lib && cp "$(which busybox)" $TOP/tools/bin/busybox || exit
    $TOP/tools/bin/busybox --install -s $TOP/tools/bin || exit
    [ ! -d /lib ] || cp -R /lib/. $TOP/tools/lib
}

# The runtime takes HOME from this file, unless the image or the job sets that variable.
name_user() {
    mkdir -p $ROOT/jobd/home
    own="^[^:]*:[^:]*:$(id -u):"
    grep -s . /etc/passwd | sed "/$own/s|:/nonexistent:|:/jobd/home:|" >$TOP/passwd
    grep -q "$own" $TOP/passwd || echo "jobd:x:$(id -u):$(id -g)::/jobd/home:/bin/sh" >>$TOP/passwd
    [ "$(id -u)" = 0 ] || cmp -s /etc/passwd $TOP/passwd || ln -sf /etc/passwd $ROOT/jobd/.passwd
}

prepare() { # WAITS TAKES_CODE REDIRECT_SCRIPT
    umask 0
    mkdir -p $ROOT/jobd/work && : >$ROOT/jobd/output || exit
    [ -z "$3" ] || printf '%s\n' "$3" >$ROOT/jobd/.redirect.sh || exit
    name_user
    mkdir -p $LOG && mkfifo $TOP/pipe && ln $TOP/pipe $ROOT/jobd/.log
    while [ "$1" ] && [ ! -e $TOP/ready ]; do sleep 0.1; done
    [ -z "$2" ] || [ "$2 $PWD" = "unless-root /" ] || take_code
    cd $ROOT/jobd && stamps work >$TOP/sent
}

# Completes the job's folder with the files of the image's directory, in which this container runs.
take_code() {
    pwd >$TOP/start
    (cd $ROOT/jobd && stamps work >$TOP/sent)
    system='bin|boot|carried|dev|etc|home|jobd|lib.*|media|mnt|opt|proc|root|run|sbin|srv|sys|tmp|usr|var'
    [ "$PWD" = / ] || system=
    # shellcheck disable=SC2010 # only the names at the top of an image
    ls -A | grep -vxE "$system" | while IFS= read -r name; do cp -an "./$name" $ROOT/jobd/work; done
    cd $ROOT/jobd && stamps work | pick '!($0 in listed)' $TOP/sent >$TOP/image
}

stamps() { # FIND_ARGUMENT...: two slashes end each name, which may have line breaks
    find "$@" \( -type f -o -type l \) -exec stat -c "$CHANGED%s %Y %n//" {} + 2>/dev/null || :
}

pick() { # AWK_PROGRAM [FILE_OF_STAMPS]
    [ -e "$2" ] && file=$2 || file=/dev/null
    awk -v RS='//\n' -v ORS='//\n' "FILENAME == ARGV[1] { listed[\$0]; next } $1" "$file" -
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

has_begun() { # PID: whether the runtime has replaced itself with the job's program
    read -r stat <"/proc/$1/stat" && set -- ${stat##*) } && [ $(($7 & 64)) = 0 ]
} 2>/dev/null

is_listed() { # PID: whether it runs in the job's container
    grep -qs ' /jobd ' "/proc/$1/mountinfo"
}

first_process() {
    for pid in $(children 0 | sort -n); do
        is_listed "$pid" && echo "$pid" && return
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

is_named() { # PID NAMES
    read -r name <"/proc/$1/comm" && case " $2 " in *" $name "*) ;; *) false ;; esac
}

# Bash catches every fatal signal, even number 26, if it has a trap on EXIT.
handles() { # PID SIGNAL
    catches "$1" "$2" && ! is_named "$1" "$NO_HANDLERS" && ! { is_shell "$1" && catches "$1" 26; }
}

savers() ( # PID SIGNAL: prints the children that handle the signal, or have a handler below them
    for child in $(children "$1"); do
        if handles "$child" "$2" || [ "$(savers "$child" "$2")" ]; then echo "$child"; fi
    done
)

# A shell doesn't pass a signal on, and the death of any wrapper would end the container. So the
# programs below get the signal, and the wrapper waits for them.
signal_tree() { # PID SIGNAL
    below=
    if ! handles "$1" "$2" && { below=$(savers "$1" "$2"); [ "$below" ] || is_shell "$1"; }; then
        if is_named "$1" "$LAUNCHERS"; then kill -CONT "$1"; else kill -STOP "$1"; fi
        waiting="$waiting $1" below=${below:-$(children "$1")}
    elif is_shell "$1"; then
        below=$(children "$1") signalled="$signalled $1"
        # If its trap forwards the signal, the kernel merges that with ours while they are paused.
        kill -STOP $below; sleep 0.1; kill "-$2" "$1"; kill -CONT "$1"; sleep 0.5
    else
        kill "-$2" "$1" && signalled="$signalled $1"
        kill -CONT "$1"
    fi
    for child in $below; do signal_tree "$child" "$2"; done
}

stop_without_plan() { # PID SIGNAL
    signal_tree "$@"
    for pid in $signalled; do
        while runs "$pid"; do sleep 0.1; done
    done
    [ -z "$waiting" ] || { sleep 0.2; kill "-$2" $waiting; kill -CONT $waiting; }
}

# The first cause stands, and only it sends the signal. A later call can shorten the grace period.
stop() { # CAUSE SIGNAL GRACE_S [AWAITS_PLAN]
    is_undisturbed || return
    job=$(first_process) || return 0
    stop_job "$@"
}

stop_job() { # CAUSE SIGNAL GRACE_S [AWAITS_PLAN]: for the process $job
    kill -0 "$job" || return
    { sleep "$3"; kill -KILL "$job"; } </dev/null >/dev/null 2>&1 &
    (set -C && printf '%s\n' "$1" >$TOP/cause) 2>/dev/null || return 0
    {
        [ ! -e $TOP/unsaved ] && [ -z "$4" ] || await_plan "${3%.*}"
        [ ! -s $TOP/plan ] || exec sh $TOP/plan
        stop_without_plan "$job" "$2"
    } </dev/null >/dev/null 2>&1 &
}

# JobD may be away, so a job waits for its plan for a fifth of its grace period, or 5 s at most.
await_plan() { # GRACE_S
    for _ in $(seq $(($1 < 25 ? $1 * 2 : 50))); do
        [ -e $TOP/plan ] || sleep 0.1
    done
}

processes() { # LISTING: once the job is being stopped, prints its first process and then all
    [ -e $TOP/cause ] && first_process || return 0
    eval "$1"
}

plan() { # SCRIPT: it is empty if the job has no plan
    printf %s "$1" >$TOP/plan.part && mv $TOP/plan.part $TOP/plan
}

# -- the log

# The log is kept in parts. A part's name is its position plus ZERO, so that the names sort.
ZERO=1000000000000000

# Copies stdin to the parts and to stdout. Unlike `head`, `dd` holds nothing back.
record() { # KEPT_BYTES
    part=$ZERO size=0
    while dd bs=16k count=256 | tee -a $LOG/$part; do
        before=$size size=$(stat -c %s $LOG/$part) || break
        [ "$size" != "$before" ] || { echo $((part - ZERO + size)) >$TOP/ended; return; }
        [ "$size" -ge $(($1 / 16)) ] || continue
        for old in $LOG/*; do
            [ "${old##*/}" = $part ] || [ $((part + size - ${old##*/})) -le "$1" ] || rm "$old"
        done
        part=$((part + size)) size=0
    done
    cat # a full disk must not end the job
}

# Waits until the log of an ended job is recorded. `record` may still be waiting for a writer.
drain() {
    for _ in $(seq 100); do
        [ ! -s $TOP/ended ] || return 0
        true <>$TOP/pipe
        sleep 0.1
    done
    return 1
}

send_parts() { # from the position $at, which it advances
    # shellcheck disable=SC2035 # the names are numbers
    set -- $(cd $LOG && stat -c '%n %s' *)
    while [ "$2" ]; do
        start=$(($1 - ZERO)) end=$(($1 - ZERO + $2))
        [ $end -le "$at" ] || [ "$2" = 0 ] || {
            [ "$at" -ge $start ] || at=$start
            echo "data $at $((end - at))"
            dd bs=64k iflag=skip_bytes skip=$((at - start)) | head -c $((end - at)) || exit
            at=$end
        } <"$LOG/$1"
        shift 2
    done
} 2>/dev/null

# Follows for a minute at most, because a command outlives a connection that breaks.
log() { # POSITION follow|poll|rest
    at=$1
    [ "$2" != rest ] || drain
    for _ in $(seq 240); do
        before=$at state=open
        [ ! -s $TOP/ended ] || state=ended
        send_parts
        [ $state = open ] && [ "$2" = follow ] || break
        [ "$at" = "$before" ] || echo open
        sleep 0.25
    done
    echo $state
}

# Succeeds if the kubelet's copy will do: it is too short for a rotation, and has no CR LF to lose.
leave_log() { # SHORT_BYTES
    drain && read -r size <$TOP/ended || return
    digest=
    [ "$size" -gt "$1" ] || digest=$(cat $LOG/* | sha256sum)
    echo "log $size $digest" >/dev/termination-log || return
    [ "$digest" ] && [ $((size + 50 * $(cat $LOG/* | wc -l))) -le "$1" ] || return
    ! cat $LOG/* | grep -q "$(printf '\r')\$"
}

# -- the sidecar

# Exit code 0 says that there is nothing to fetch, and frees the Pod's resources without JobD.
guard() { # ENTER_BY_S STAYS COSTLY_S TIMEOUT_S SIGNAL GRACE_S [KEPT_BYTES SHORT_BYTES]
    enter_by_s=$1 costly_s=$3 poll_s=1 refusals=0 && shift
    [ "$enter_by_s" != 0 ] || poll_s=0.02
    # shellcheck disable=SC2064 # the trap needs this function's arguments
    trap "outlast_job $4 $5 $7" TERM
    job=$(first_process) && enter # a shell waits for `record`, so it can't end before this
    if [ "$6" ]; then
        exec 2>/dev/null
        { trap '' TERM; record "$6" <$TOP/pipe; } &
    fi
    until [ "$job" ] || job=$(first_process); do pause $poll_s; done
    until [ -e $TOP/entered ] || enter || ! runs "$job"; do
        has_begun "$job" && refusals=$((refusals + 1)) # `gosu` closes it for a moment
        [ $refusals -lt 100 ] && sleep 0.01 && continue
        [ -z "$enter_by_s" ] || { sleep "$enter_by_s"; stop unreadable "$4" "$5"; } &
        break
    done
    [ -e $TOP/entered ] || [ $refusals -lt 5 ] || echo >$TOP/start
    [ -z "$3" ] || { sleep "$3"; stop timeout "$4" "$5"; } &
    while runs "$job"; do pause 1; done
    if [ -z "$6" ] || leave_log "$7"; then
        [ "$1" ] || has_costly_files || [ -e $TOP/cause ] || [ "$(output_size)" != 0 ] || exit 0
    fi
    while :; do pause 3600; done
}

# The open files keep the job's container and its mounts readable after the job has ended. Of those
# mounts, a search enters only sent folders and the image's volumes.
enter() {
    opener=$$
    open_container "$job" || opener=$(follow_user) || return
    awk -v top=$CONTAINER '$5 == "/" || $4 ~ /\/volumes\/[0-9a-f]+$/ { next }
        $4 !~ /dir\/jobd\/root\// || $4 ~ /root\/jobd(\/|$)/ { print "-o -path " top $5 }
    ' "/proc/$job/mountinfo" | sed 's/\\040/?/g' >$TOP/mounts
    [ -s $TOP/mounts ] || return
    [ -e $TOP/start ] || (as_job readlink "/proc/$job/cwd") >$TOP/start
    mkdir $TOP/work && ln -s "/proc/$opener/fd/4" $TOP/$CONTAINER
    (as_job stat -c %Z $TOP/$CONTAINER/dev) >$TOP/entered # when the container was created
} 2>/dev/null

open_container() { # PID
    command exec 4<"/proc/$1/root" 5<"/proc/$1/ns/mnt"
}

# Even root may look only into its own processes, so a process of the job's new user opens the
# container. The job can reach $TOP through that process, and must not plant a script there for root.
follow_user() {
    chmod go-w $TOP && stat -c '-S %u -G %g' "/proc/$job" >$TOP/user || return
    pid=$(as_job stay_inside "$job" &)
    [ "$pid" ] && echo "$pid" || { rm $TOP/user; false; }
}

stay_inside() { # PID
    open_container "$1" && echo $$ && exec sleep 2147483647 >/dev/null
}

as_job() { # COMMAND...: it ends the calling shell
    [ -s $TOP/user ] || { "$@"; exit; }
    exec nsenter $(cat $TOP/user) sh -c 'eval "$JOBD_SIDECAR"' jobd "$@"
}

is_costly() {
    [ "$costly_s" ] && [ $(($(date +%s) - $(stat -c %Y $TOP/sent))) -ge "$costly_s" ]
}

has_costly_files() { # or a closed container
    is_costly && [ "$(written | grep -cE '(^|//)$')" != 0 ]
}

pause() { # SECONDS: unlike a plain `sleep`, it lets a trap run
    sleep "$1" &
    wait $!
}

# Kubernetes is stopping the Pod. If the job's hook holds the kubelet back, the job is stopped as by
# JobD. JobD then needs a moment to read the log, and more to fetch the files of costly work.
outlast_job() { # SIGNAL GRACE_S [SHORT_BYTES]
    true >$TOP/disturbed
    if [ "$job" ] && runs "$job"; then
        { sleep "$2"; kill -KILL "$job"; } &
        while runs "$job"; do
            if [ -e $ROOT/jobd/.stopping ] && stop_job evicted "$1" "$2"; then
                rm $ROOT/jobd/.stopping
            fi
            sleep 0.2
        done
        [ -z "$3" ] || sleep 2
    fi
    ! is_costly || true >$TOP/unsaved
    true >$TOP/stopped
    while [ -e $TOP/unsaved ]; do sleep 0.2; done
    [ -z "$3" ] || leave_log "$3"
    exit 143
}

is_undisturbed() {
    [ ! -e $TOP/disturbed ] || { echo "the sidecar is being stopped" >&2; false; }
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
    is_undisturbed || return
    size=$(output_size)
    printf '%s\n%s\n' "$size" "$(cat $TOP/cause 2>/dev/null)" >&2
    [ "$size" -le 0 ] || [ "$size" -gt "$1" ] || cat $ROOT/jobd/output || exit 3
}

list() { # MOUNT_POINT...
    cd $ROOT/jobd/work 2>/dev/null || return 0
    rm -f -- "$@" 2>/dev/null
    chmod -R u+rX . 2>/dev/null
    find . -mindepth 1 -print0 2>/dev/null || :
}

# `tar` leaves out the files that it can't read, and names them on stderr.
archive() { # PATH...
    { errors=$(tar -c "$@" 2>&1 >&3) && return; } 3>&1
    printf '%s\n' "$errors" | grep -v ': Permission denied$\|error exit delayed' >&2 && exit 3
    printf '%s\n' "$errors" >&2
}

look_at_copy() { # PATH: of a volume's copy
    cd $ROOT || exit 3
    chmod -R u+rX "$1" 2>/dev/null
    stamps "$1"
    echo end
}

pack() { # BYTES FOLDER [OPTION]: the size of the names on stdin, one a line, and where they are
    IFS=$(printf '\n.') && IFS=${IFS%.} && set -f
    cd "$ROOT$2" || exit 3
    archive $3 $(head -c "$1")
}

# Begins with the job's first directory, or with an empty line if its container is closed to JobD.
# shellcheck disable=SC2120 # JobD calls it with the argument
written() { # [HAS_ENDED]
    grep -qsx unreadable $TOP/cause || cat $TOP/start 2>/dev/null # such a stop has told of it
    cd $ROOT/jobd || exit 3
    [ -z "$1" ] || chmod -R u+rX work 2>/dev/null
    stamps work | pick '!($0 in listed)' $TOP/sent
    [ ! -s $TOP/entered ] || (as_job written_outside)
    echo end
}

written_outside() {
    cd $TOP && read -r since <entered
    set -f -- -name site-packages -o -name dist-packages -o -name node_modules
    CHANGED='%Z ' stamps $CONTAINER/ $CONTAINER/jobd/home \( "$@" $(cat mounts) \) -prune -o |
        pick "\$1 > $since || \$1 == $since && \$3 >= $since { sub(/[0-9]+ /, x); print }"
}

look_outside() { # PATH: in the job's container, and without a link in it
    cd $TOP && set -f && stamps "$CONTAINER$1" \( -name '' $(cat mounts) \) -prune -o
    echo end
}

# -- the job's saved state. The file `unsaved` arrives with it. The image's code is no part of it.

look() { # FOLDER...
    cd $ROOT/jobd && stamps "$@" | pick '!($0 in listed)' $TOP/image | sed 's|//$||'
    echo end
}

save() { # FOLDER...
    cd $ROOT/jobd || exit 3
    chmod -R u+rX "$@" 2>/dev/null
    if [ -s $TOP/image ] && [ "$2" ]; then
        stamps work | pick '$0 in listed' $TOP/image | sed 's|^[^ ]* [^ ]* ||; s|//$||' |
            tr '\n' '\0' | xargs -0 rm -f
    fi
    archive "$@"
}

folders() { # FOLDER...
    cd $ROOT/jobd && find "$@" -type d 2>/dev/null
    echo end
}

save_named() { # BYTES
    pack "$1" /jobd --no-recursion
}

has_stopped() {
    [ ! -e $TOP/stopped ] || echo yes >&2
}

saved() {
    rm -f $TOP/unsaved
}

"$@"
