"""The arguments with which each benchmark finishes soon. The figures of such a run mean nothing.

They need these packages of Debian, besides those that `.ci/requirements` installs:

    etcd-client etcd-server nats-server nghttp2-client openssh-server redis-server rsync
"""

TINY_RUNS = {
    "actors": "--rounds 1 --seconds 0.1 --without-ray",
    "chain": "chain many cached --rounds 1 --runs 20",
    "charts": "--rounds 1",
    "cli": "--rounds 1",
    "client": "--calls 500",
    "consensus": "writes failover --rounds 1 --clients 1",
    "containers": "--rounds 1",
    "curves": "--hours 0.1",
    "events": "10",
    "files": "--gib 0.02 --files 20 --dataset-files 20",
    "gpu": "",
    "gpu_queue": "--queued 5 --jobs 10",
    "headline": "start --rounds 1",
    "idle": "--minutes 0.1",
    "inputs": "20",
    "isolation": "--jobs 3",
    "jobs": "latency queued --rounds 1 --queued 500",
    "js": "latency commands --rounds 1 --jobs 32",
    "listeners": "10",
    "logs": "--mb-per-s 1 --seconds 1",
    "mesh": "0.05",
    "move": "--mib 4 --rounds 2",
    "nodes": "3",
    "pools": "--jobs 500 --kills 0",
    "python": "calls modules map --rounds 1 --calls 32 --items 100",
    "rates": "--max 2 --per 1 --windows 2",
    "reads": "--jobs 300 --rounds 1",
    "restart": "--rounds 1 --queued 500",
    "retention": "jobs",
    "runtime": "",
    "schedules": "2000 5",
    "send": "--mib 1 --files 100 --rounds 1",
    "servers": "10",
    "store": "--rounds 1",
    "store_disk": "{folder} 0.02",
    "streams": "publish consume --rounds 1 --scale 0.05",
    "supervisor": "--rounds 1 --jobs 16",
    "tunnel": "1",
    "wasm": "--jobs 3",
    "wire": "1000",
}
