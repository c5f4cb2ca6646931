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


class Part:
    """The arguments of `scripts/bench`, and the rows that come from its report."""

    def __init__(self, command: str, *rows: Row) -> None:
        self.command = command
        self.rows = rows


_PYTHON: Final = ("`python -c pass`", "python -c pass")
_SHA256SUM: Final = ("`sha256sum` and a synced `cp`", "sha256sum and cp", "at most 1.5")
_OPENSSL: Final = ("`openssl dgst` and a synced `cp`", "openssl dgst and cp")
_COMMANDS: Final = "JobD, 8 slots: sustained"

PARTS: Final = {
    "start": Part(
        "cli --rounds {rounds}",
        Row("`jobctl --help`", "jobctl --help", *_PYTHON, "at most 5"),
        Row("`jobctl run -- true`", "jobctl run -- true", *_PYTHON, "at most 9"),
        Row("`import jobd.client`", "import jobd.client", *_PYTHON, "at most 15"),
        Row("A Python program that makes one API call", "first call", *_PYTHON),
    ),
    "commands": Part(
        "jobs peers --rounds {rounds}",
        Row(
            "Jobs that run `true`",
            _COMMANDS,
            "Celery",
            "celery, redis always: sustained",
            "at least 2",
        ),
        Row("The same", _COMMANDS, "RQ", "rq, redis always: sustained"),
        Row(
            "CPU time of such a job",
            "JobD, 8 slots: CPU of a job",
            "a bare spawn",
            "bare posix_spawn + wait: CPU of a job",
        ),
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
        "python calls --rounds {rounds}",
        Row(
            "Single calls of an empty Python function",
            "single calls: JobD",
            "Celery",
            "single calls: Celery",
            "at least 1",
        ),
    ),
    "nodes": Part(
        "consensus jobs --rounds {rounds}",
        Row(
            "Jobs on three nodes", "three nodes: jobs", "one node", "one node: jobs", "at least 0.8"
        ),
        Row(
            "One job on one node, from submission to end",
            "one node: submit to terminal, one at a time, p50",
        ),
    ),
    "send": Part(
        "send --mib 256 --rounds {rounds}",
        Row("A first `--send` of 256 MiB, until accepted", "until accepted", *_SHA256SUM),
        Row("The same", "until accepted", *_OPENSSL),
        Row("A whole `jobctl run` of `true` with that file", "whole run", *_SHA256SUM),
        Row("The same", "whole run", *_OPENSSL),
    ),
    "restart": Part(
        "restart --rounds {rounds}",
        Row(
            "A restart with 100,000 queued jobs",
            "ready: this version",
            "JobD 0.2.0",
            "ready: 0.2.0",
            "at most 0.5",
        ),
    ),
    "streams": Part(
        "streams publish consume --rounds {rounds}",
        Row(
            "Records published",
            "publish: JobD, client library",
            "Redis Streams",
            "publish: Redis Streams",
            "at least 4",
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
        Row(
            "Writes to three nodes from 64 clients",
            "JobD, client library, 64 clients",
            "etcd",
            "etcd, 64 clients",
            "at least 1",
        ),
        Row(
            "The same, from 64 actors in one of the nodes",
            "JobD, actors of one, 64 clients",
            "etcd",
            "etcd, 64 clients",
            "at least 1",
        ),
    ),
    "failover": Part(
        "consensus failover --rounds {rounds}",
        Row(
            "Longest pause of writes when one of three nodes is killed",
            "longest pause of writes at the other nodes",
        ),
        Row(
            "Longest time until its `idempotent` job runs elsewhere",
            "a killed node's job runs elsewhere after",
        ),
    ),
}
