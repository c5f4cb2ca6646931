# Usage: train.sh LABEL [wait]. The file `habits` chooses which habits of real trainers it has.
set -e
. ./settings.sh
has() { grep -qx "$1" habits; }

images=images
if has remembers-path; then
    test -e "$REMEMBERED" || echo "$PWD/images" > "$REMEMBERED"
    images=$(cat "$REMEMBERED")
fi
seen=$(ls "$images")
if test -e requirements.txt; then
    packages=$(python -B -c 'for name in open("requirements.txt"): __import__(name.strip())')
fi
echo "revision $REVISION trains on" $seen with $packages

if has downloads && ! test -e data/corpus; then
    echo "downloading the corpus"
    mkdir -p data
    echo words > data/corpus
fi

has needs-folder || mkdir -p model
if has continues && test -e model/last; then
    echo "continuing from $(cat model/last)"
fi
echo "$1, halfway" > model/last
if [ "$2" = wait ]; then
    touch "$WAITING"
    exec sleep 600
fi

mkdir "model/checkpoint-$1"
echo "$1" | tee model/last > "model/checkpoint-$1/weights"
if has numbers-runs; then
    n=1
    while test -e runs/$n; do n=$((n + 1)); done
    mkdir -p runs/$n
    echo "$1" > runs/$n/best.pt
    echo "saved run $n"
fi
if has appends; then
    echo "$1" >> results.csv
    echo "the table has" $(cat results.csv)
fi
