# Usage: nightly.sh LABEL [wait|look|block]. It shows every file, trains, and tidies up.
# `wait` stops halfway, except after a restart. `look` ends before the training, and `block` stops there.
set -e
find . -path './.jobd-replaced' -prune -o -type f -exec md5sum {} + -o -print | LC_ALL=C sort
# Python would run the old bytecode of a file with the same size and second. Nobody types that fast.
if [ -n "$JOBD_JOB_ID" ]; then
    compiled="$REMEMBERED-$(stat -c %s-%Y settings.sh)"
    test -e "$compiled" || cp settings.sh "$compiled"
    cmp settings.sh "$compiled"
fi
test "$2" != look || exit 0
if [ "$2" = block ]; then
    touch "$WAITING"
    exec sleep 600
fi
test "${JOBD_ATTEMPT:-1}" = 1 || set -- "$1"
if [ "$2" = wait ]; then
    exec sh train.sh "$@"
fi
sh train.sh "$1"
echo "tuned by run $1" > tuning.cfg
ls -d model/checkpoint-* | head -n -2 | xargs rm -rf
