"""Scripts as people write them for cron and CI, each with whether it works."""

# The database is down if `$1` is `down`.
DUMP = 'dump() { [ "$1" != down ] || { echo refused >&2; return 1; }; seq 100; }\n'
SERVER = "sleep 600 &\n"

WORKING = {
    "compressed dump": DUMP + "dump shop | gzip -n > shop.sql.gz",
    "strict header": "set -euo pipefail\nIFS=$'\\n\\t'\necho ${NAME:-world} > greeting",
    "double brackets": "m=prod\nif [[ $m == prod ]]; then echo live; else echo test; fi > mode",
    "braces": "mkdir -p out/{a,b}\nfor i in {1..3}; do echo $i > out/a/$i; done",
    "both streams": "{ echo out; echo err >&2; } &> all.log",
    "arrays": 'dbs=(shop "my blog")\nfor db in "${dbs[@]}"; do echo "$db" > "$db.sql"; done',
    "source": "echo 'export REGION=eu' > .env\nsource .env\nprintenv REGION > region",
    "echo": "echo -e 'a\\tb' > tabs\necho 'a\\tb' > slashes",
    "process substitution": "diff <(seq 3) <(seq 3) > same\nread -r a <<< hello\necho $a > word",
    "here-document": "cat > conf <<EOF\nport=$((8000 + 80))\nEOF\ncat <<'EOF' > raw\n$HOME\nEOF",
    "published site": "mkdir public www\necho new > public/index.html\ncp -a public/. www/",
    "private key": "(umask 077; echo key > id)\necho pub > id.pub\ninstall -m 750 id tool",
    "generated script": "printf '#!/bin/sh\\ntouch ran\\n' > run\nchmod +x run\n./run",
    "rotation": "seq 3 > log\nmv log log.1\n: > log\ngzip -n log.1\nln -s log.1.gz latest",
    "tolerated failure": "grep -c x /dev/null > count || true\nrm -f absent\ntouch done",
    "own status": "set +e\n(exit 3)\ncode=$?\nset -e\necho $code > code",
    "retry loop": "n=0\nuntil [ $n = 3 ]; do n=$((n + 1)); done\necho $n > tries",
    "parallel dumps": DUMP + "for db in shop blog; do dump $db > $db.sql & done\nwait",
    "stopped server": SERVER + "trap 'kill $!' EXIT\necho tested > report",
    "own log": "exec >> job.log 2>&1\necho start\nx=$(false; echo kept 2>&1)\necho $x",
    "log through tee": "exec > >(tee job.log)\necho start\necho end",
    "cleanup": "t=$(mktemp -d ./tXXXX)\ntrap 'rm -r $t' EXIT\nseq 3 > $t/a\nmv $t/a result",
    "lock": "exec 9> lock\nflock -n 9 || exit 0\ntouch ran",
    "exec": "echo $# > arguments\nexec touch replaced\ntouch never",
    "empty input": "cat > input\nwhile read -r line; do touch never; done",
    "closed pipe allowed": "{ seq 1000000 || [ $? = 141 ]; } | head -1 > first",
}
FAILING = {
    "database is down": DUMP + "dump down | gzip -n > shop.sql.gz\ntouch uploaded",
    "sorted export": "cat absent.csv | sort > all.csv",
    "missing folder": "touch precious\ncd missing; rm precious",
    "missing program": "no-such-program --all > out\ntouch done",
    "tests through tee": "(echo failed; exit 2) | tee report\ntouch deployed",
    "grep without a match": "seq 3 | grep x > found\ntouch done",
    "head": "seq 1000000 | head -1 > first\ntouch done",
    "failed substitution": "version=$(cat VERSION)\ntouch app-$version",
    "failure in a function": "main() {\n  touch a\n  false\n  touch b\n}\nmain\ntouch c",
    "failure in a loop": "for n in 1 2 3; do test $n != 2; touch $n; done",
    "failed child": "(exit 4) &\nwait $!\ntouch done",
    "cleanup after a failure": "trap 'echo $? > status' EXIT\n(exit 5)\ntouch done",
    "own trap": "trap 'echo $LINENO >> alerts' ERR\nf() { false; }\nf || :\n(false)\ntouch done",
    "syntax error": "touch before\nif then\ntouch after",
}
