"""The parts of `scripts/bench headline`: which benchmark each runs, and which figures it shows."""

from __future__ import annotations

from typing import Final, NamedTuple


class Row(NamedTuple):
    """A row of the table. `ours` and `theirs` are names that the benchmark gives `Report.add`."""

    measurement: str
    ours: str
    peer: str = ""
    theirs: str = ""
    goal: str = ""
    is_main: bool = False  # the row stands in the first table, which users read


class Part:
    """The arguments of `scripts/bench`, and the rows that come from its report."""

    def __init__(self, command: str, *rows: Row) -> None:
        self.command = command
        self.rows = rows


_EMPTY_CALL: Final = "an empty call in a reused worker"
_SINGLE_CALL: Final = "loop: single call"
_PYTHON: Final = ("`python -c pass`", "python -c pass")
_SHA256SUM: Final = ("`sha256sum` and a synced `cp`", "sha256sum and cp", "at most 1.5")
_OPENSSL: Final = ("`openssl dgst` and a synced `cp`", "openssl dgst and cp")


def _main(row: Row) -> Row:
    return row._replace(is_main=True)


def _beside(measurement: str, title: str, peer: str, most: float | None = None) -> Row:
    goal = f"at most {most}" if most else ""
    return Row(measurement, f"{title}: JobD", peer, f"{title}: {peer}", goal)


def _best(measurement: str, title: str, most: float | None = None) -> Row:
    return _beside(measurement, title, "the best peer", most)


def _by_size(measurement: str, title: str, kib: int) -> Row:
    return Row(measurement, f"{title}: {kib} KiB", "a tiny module", f"{title}: tiny", "at most 1.2")


def _by_jobs(measurement: str, title: str) -> Row:
    figures = (f"{title}: many jobs", "2,000 jobs", f"{title}: few jobs")
    return Row(f"{measurement}, with 20,000 finished jobs", *figures, "at most 2")


PARTS: Final = {
    "orchestrators": Part(
        "orchestrators --rounds {rounds}",
        _main(_best("A shell job, from submission to end", "one job", 0.2)),
        _main(_best("CPU time of a shell job in all processes", "CPU time of a job", 0.1)),
        _main(_best("Shell jobs, eight at a time", "8 at a time")),
        _main(_best("Memory of all processes a minute after 100 shell jobs", "memory at rest")),
        _best("Peak memory of all processes during the shell jobs", "peak memory"),
    ),
    "start": Part(
        "cli --rounds {rounds}",
        Row("`jobctl --help`", "jobctl --help", *_PYTHON, "at most 5"),
        _main(Row("`jobctl run -- true`", "jobctl run -- true", *_PYTHON, "at most 9")),
        Row("`import jobd.client`", "import jobd.client", *_PYTHON, "at most 15"),
        Row("A Python program that makes one API call", "first call", *_PYTHON),
    ),
    "js": Part(
        "js rate --rounds {rounds}",
        Row(
            "Empty JavaScript jobs",
            "JobD, 8 workers: sustained",
            "Celery",
            "Celery, 8 workers: sustained",
            "at least 1.3",
        ),
    ),
    "python": Part(
        "python",
        _main(_beside(f"CPU time of {_EMPTY_CALL}, from 16 callers", "empty call", "Celery")),
        _main(_beside("The same, from a lone caller", "lone call", "Celery")),
        _beside("An empty call from 16 callers", "empty call", "Dramatiq"),
        Row(
            "An empty call in a new process",
            "empty call: JobD without reuse",
            "Celery",
            "empty call: Celery",
        ),
        Row("A lone caller's empty call", _SINGLE_CALL, "an item of a `map`", "loop: map"),
        Row("The same", _SINGLE_CALL, "a call to a warm class", "loop: warm class"),
        Row("The same", _SINGLE_CALL, "a call to an actor", "loop: actor"),
        _beside("CPU time of a Django task", "Django task", "Celery"),
        _beside("A Django task's `submit`, in the caller's process", "submit", "Celery", 1),
        _beside("A small PyTorch call", "PyTorch call", "Celery"),
        _by_size("A call from a module of 20 KiB", "module", 20),
        _by_size("The node's memory for that call", "node's memory", 20),
        _by_size("A call from a module of 40 KiB", "module", 40),
        _by_size("The node's memory for that call", "node's memory", 40),
        _beside("CPU time of an item of a `map`", "item", "Dramatiq", 0.1),
        _beside("One of 30 scikit-learn fits in a `map`", "fit", "joblib", 1.3),
        _beside("The same, in new processes", "fit in new processes", "joblib", 1.3),
        _beside("An inline step", "step", "DBOS", 1.2),
        _beside("A child in a reused worker", "child", "DBOS", 1),
        _main(_beside("CPU time of a job that runs `true`", "command", "Dramatiq", 1.5)),
    ),
    "fan_out": Part(
        "fan_out files --rounds {rounds}",
        Row(
            "CPU time of a fan-out's task with a script and a result",
            "line: files",
            "a task without files",
            "line: JobD",
        ),
    ),
    "nodes": Part(
        "consensus jobs --rounds {rounds}",
        Row(
            "CPU time of a job in each of three nodes",
            "three nodes: CPU of a job in each node",
            "one node",
            "one node: CPU of a job in each node",
        ),
        _main(
            Row(
                "One job on one node, from submission to end",
                "one node: submit to terminal, one at a time, p50",
            )
        ),
    ),
    "send": Part(
        "send large --mib 256 --rounds {rounds}",
        Row("A first `--send` of 256 MiB, until accepted", "until accepted", *_SHA256SUM),
        Row("The same", "until accepted", *_OPENSSL),
        Row("A whole `jobctl run` of `true` with that file", "whole run", *_SHA256SUM),
        Row("The same", "whole run", *_OPENSSL),
    ),
    "resend": Part(
        "send again --rounds {rounds}",
        Row(
            "`run --send .` with 50,000 small files, after one has changed",
            "again: whole run",
            "`cp -r`",
            "again: cp -r",
            "at most 3",
        ),
        Row(
            "CPU time of sending 50,000 files again, in all processes and with the cleanup",
            "again: CPU time",
            "`cp -r` and `rm -r`",
            "again: cp -r and rm -r: CPU time",
        ),
    ),
    "reads": Part(
        "reads --rounds {rounds}",
        _by_jobs("CPU time of the overview", "overview"),
        _by_jobs("CPU time of `job compare` of 20 jobs", "job compare"),
    ),
    "restart": Part(
        "restart --rounds {rounds}",
        _main(Row("A restart with 100,000 queued jobs", "ready")),
    ),
    "idle": Part(
        "idle",
        _main(Row("Memory of a used node, 15 idle minutes later", "all: PSS", goal="at most 110")),
        Row("Wake-ups of an idle node", "all: wake-ups", goal="at most 15"),
        Row("CPU time of that idle node", "all: CPU"),
    ),
    "streams": Part(
        "streams publish consume --rounds {rounds}",
        _main(
            Row(
                "Records published",
                "publish: JobD, client library",
                "Redis Streams",
                "publish: Redis Streams",
                "at least 4",
            )
        ),
        Row(
            "Records consumed and committed",
            "consume: JobD, client library",
            "Redis Streams",
            "consume: Redis Streams",
            "at least 1.5",
        ),
    ),
    "writes": Part(
        "consensus writes --clients 64 --rounds {rounds}",
        _main(
            Row(
                "Writes to three nodes from 64 clients",
                "JobD, client library, 64 clients",
                "etcd from Python",
                "etcd from Python, 64 clients",
                "at least 1",
            )
        ),
        Row(
            "Writes to three nodes from 64 actors in one of them",
            "JobD, actors of one, 64 clients",
            "etcd",
            "etcd, 64 clients",
            "at least 1",
        ),
    ),
    "failover": Part(
        "consensus failover --rounds {rounds}",
        _main(
            Row(
                "Longest pause of writes when one of three nodes is killed",
                "longest pause of writes at the other nodes",
            )
        ),
        _main(
            Row(
                "Longest time until its `idempotent` job runs elsewhere",
                "a killed node's job runs elsewhere after",
            )
        ),
    ),
}
