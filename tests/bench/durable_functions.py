"""The part `durable` of `scripts/bench python`, beside DBOS on a PostgreSQL that syncs commits.

DBOS runs its child workflows as threads of one process, while each child in JobD is a process.
"""

from __future__ import annotations

import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final
from unittest import mock

from actors.limits import DURABLE_CALLS
from jobd.client import Client
from jobd.dev.free_port import free_port
from tests.bench import workflows
from tests.bench.environments import interpreter
from tests.bench.processes import tree
from tests.integration.node_process import running, until

if TYPE_CHECKING:
    from tests.bench.bench_python import Bench

_LENGTH: Final = 40


def durable(bench: Bench) -> None:
    """Measure a chain, a replay, many suspended parents, and nested parents on one slot."""
    _chains(bench)
    took_s = workflows.replayed.submit(DURABLE_CALLS, "2s").result()
    bench.report.add(f"replay of {DURABLE_CALLS:,} calls", took_s, "s", at_most=1)
    _suspended(bench)
    _one_slot(bench)


def _chains(bench: Bench) -> None:
    def ours() -> float:
        began = time.perf_counter()
        assert workflows.chain.submit(_LENGTH).result() == _LENGTH
        return time.perf_counter() - began

    contenders: dict[str, Callable[[], float]] = {"JobD": ours}
    debian = Path("/usr/lib/postgresql").glob("*/bin/pg_ctl")
    with ExitStack() as stack:
        if pg_ctl := shutil.which("pg_ctl") or next(map(str, debian), None):
            url = stack.enter_context(_postgres(pg_ctl, bench.asked.dir))
            dbos = stack.enter_context(_dbos(url))
            contenders |= {f"DBOS {kind}": partial(dbos, kind) for kind in ("children", "steps")}
        else:
            print("without DBOS: PostgreSQL is not installed", file=sys.stderr)
        rounds = [[run() for run in contenders.values()] for _ in range(1 + bench.asked.rounds)]
    medians = [statistics.median(times[1:]) for times in zip(*rounds, strict=True)]
    for name, took_s in zip(contenders, medians, strict=True):
        bench.report.add(f"chain of {_LENGTH}: {name}", took_s * 1e3, "ms")
    if pg_ctl:
        bench.report.add("chain: JobD / DBOS children", medians[0] / medians[1], "x", at_most=1)


def _suspended(bench: Bench) -> None:
    node, count = bench.node, bench.asked.calls
    supervisor = node.supervisor_pid(node.data / "python")
    assert supervisor is not None, "it has run a job"
    before = len(tree(supervisor))
    calls = [workflows.replayed.submit(1, "1d") for _ in range(count)]
    until(lambda: not node.call("GET", "/jobs?state=pending&state=running&limit=1")["items"], 600)
    assert all(node.job(call.id)["reason"] == "suspended" for call in calls)
    added = len(tree(supervisor)) - before
    bench.report.add(f"processes of {count:,} suspended parents", added, at_most=0)


def _one_slot(bench: Bench) -> None:
    with (
        running(bench.node.data.parent / "one-slot", "--slots=1") as node,
        mock.patch.dict(os.environ, JOBD_DATA=str(node.data), JOBD_TOKEN=node.token),
        Client() as client,
    ):
        nested, began = workflows.nested.options(client=client), time.perf_counter()
        assert all(call.result() == 1 for call in [nested.submit(3) for _ in range(100)])
        bench.report.add("100 parents of three levels, one slot", time.perf_counter() - began, "s")


@contextmanager
def _postgres(pg_ctl: str, place: str | None) -> Iterator[str]:
    """Run a server with its default settings on loopback, and give its URL."""
    user, port = "nobody" if os.getuid() == 0 else None, free_port()
    with tempfile.TemporaryDirectory(dir=place) as data:
        if user:
            shutil.chown(data, user)

        def control(*args: str) -> None:
            subprocess.run([pg_ctl, "-s", "-D", data, *args], user=user, cwd="/", check=True)

        control("initdb", "-o", "-U bench -A trust -E UTF8 --no-locale --no-sync")
        control("start", "-l", f"{data}/log", "-o", f"-h 127.0.0.1 -p {port} -k {data}")
        try:
            yield f"postgresql://bench@127.0.0.1:{port}/postgres"
        finally:
            control("stop")


@contextmanager
def _dbos(url: str) -> Iterator[Callable[[str], float]]:
    """Give a function that times a chain. DBOS gets no variable that could name its cloud."""
    script, pipe = Path(__file__).with_name("dbos_chain.py"), subprocess.PIPE
    argv = [interpreter("dbos", ("dbos==3.9.0",)), "-I", str(script), url]
    with subprocess.Popen(argv, stdin=pipe, stdout=pipe, env={}, text=True) as process:

        def run(kind: str) -> float:
            assert process.stdout is not None
            print(kind, _LENGTH, file=process.stdin, flush=True)
            return float(process.stdout.readline())

        yield run
