# Usage: nightly.sh LABEL [wait]. It shows every file, trains, and tidies up. A restart doesn't wait.
set -e
find . -path './.jobd-replaced' -prune -o -type f -exec cksum {} + -o -print | LC_ALL=C sort
test "${JOBD_ATTEMPT:-1}" = 1 || set -- "$1"
if [ "$2" = wait ]; then
    exec sh train.sh "$@"
fi
sh train.sh "$1"
echo "tuned by run $1" > tuning.cfg
ls -d model/checkpoint-* | head -n -2 | xargs rm -rf
