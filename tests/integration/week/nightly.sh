# Usage: nightly.sh LABEL [wait|look]. It shows every file, trains, and tidies up. A restart doesn't wait.
set -e
find . -path './.jobd-replaced' -prune -o -type f -exec cksum {} + -o -print | LC_ALL=C sort
# Python would run the old bytecode of a file with the same size and second. Nobody types that fast.
if [ -n "$JOBD_JOB_ID" ]; then
    compiled="$REMEMBERED-$(stat -c %s-%Y settings.sh)"
    test -e "$compiled" || cp settings.sh "$compiled"
    cmp settings.sh "$compiled"
fi
test "$2" != look || exit 0
test "${JOBD_ATTEMPT:-1}" = 1 || set -- "$1"
if [ "$2" = wait ]; then
    exec sh train.sh "$@"
fi
sh train.sh "$1"
echo "tuned by run $1" > tuning.cfg
ls -d model/checkpoint-* | head -n -2 | xargs rm -rf
