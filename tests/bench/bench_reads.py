"""The CPU time of ordinary reads, on a node with some finished jobs and with ten times as many.

Run: scripts/bench reads [--jobs N] [--rounds N]. The nodes take turns, and all of their processes
count. The jobs are of the last hour. On both nodes, 20 of the oldest jobs are a sweep, five have
failed, and half of the others belong to maps.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from actors.model.ids import make_id, short_id
from tests.bench.bench_retention import store
from tests.bench.load import Client, processes_of
from tests.bench.processes import cpu_s
from tests.bench.report import Report
from tests.integration.node_process import NodeProcess, running, until
from tests.unit.jobs.given import Given

_SWEEP: Final = 20
_FAILED: Final = 5
_MAP_JOBS: Final = 10
_TURN_S: Final = 0.5  # of CPU time, which /proc counts in steps of 10 ms
# The requests of the admin UI's first page that involve jobs.
_OVERVIEW: Final = (
    "/jobs?limit=6&fold_maps=true",
    "/jobs/summary?since=24h&by=state",
    "/attention",
    "/queue?limit=100",
    "/status",
)
_READS: Final = {
    "overview": _OVERVIEW,
    "job compare": ("/jobs/compare?label=sweep=lr",),
    "job list": ("/jobs?limit=50",),
    "lookup by name": ("/jobs?name=backup&limit=1",),
    "lookup by short id": ("/jobs?q={short_id}&limit=500",),
}
_GOALS: Final = {"overview": 2.0, "job compare": 2.0}


def _finished_jobs(count: int) -> tuple[Given, str]:
    """Return a store with finished jobs, and the id of one of them."""
    given = Given()
    given.now = int(time.time() - 1800) * 1000

    def finish(state: str = "succeeded", **fields: object) -> str:
        given.now += 10
        given.finish(given.claim(job_id := given.accept(**fields)), state)
        return job_id

    for n in range(_SWEEP):
        job_id = finish(name="train", argv=("train", f"--lr={n}"), labels={"sweep": "lr"})
    for _ in range(_FAILED):
        finish("failed", name="backup")
    for n in range(count - _SWEEP - _FAILED):
        if n % (2 * _MAP_JOBS) < _MAP_JOBS:
            labels = {"map": make_id(0, n // _MAP_JOBS + 1)}
            given.put_job(finish(name="embed", labels=labels), type="python")
        else:
            finish(name=f"task-{n % 10}", labels={"team": "vision"})
    return given, job_id


@contextmanager
def _used_node(data: Path, count: int) -> Iterator[tuple[NodeProcess, str]]:
    given, job_id = _finished_jobs(count)
    with running(data) as node:
        node.stop()
        store(data, given.state)
        node.start()
        recorded = {"sql": "select count(*) from jobs"}
        until(lambda: node.call("POST", "/query", recorded)["rows"] == [[count]])
        yield node, short_id(job_id)


def _cpu_ms(node: NodeProcess, paths: list[str]) -> float:
    client, pids = Client(node), processes_of(node)
    before, count = cpu_s(pids), 0
    while (used_s := cpu_s(pids) - before) < _TURN_S:
        for path in paths:
            client.call("GET", path)
        count += 1
    return used_s / count * 1000


def measure(report: Report, place: Path, count: int, rounds: int) -> None:
    """Report each read on both nodes, and the ratio."""
    with _used_node(place / "few", count // 10) as few, _used_node(place / "many", count) as many:
        for name, paths in _READS.items():
            nodes = [(node, [p.format(short_id=id_) for p in paths]) for node, id_ in (few, many)]
            turns = [[_cpu_ms(*each) for each in nodes] for _ in range(rounds)]
            few_ms, many_ms = map(statistics.median, zip(*turns, strict=True))
            report.add(f"{name}: few jobs", few_ms, "ms", jobs=count // 10)
            report.add(f"{name}: many jobs", many_ms, "ms", jobs=count)
            report.add(f"{name}: many / few", many_ms / few_ms, "x", at_most=_GOALS.get(name))


def main() -> None:
    """Measure and report."""
    parser = argparse.ArgumentParser(prog="scripts/bench reads", description=__doc__)
    parser.add_argument("--jobs", type=int, default=20_000)
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        report = Report("reads", Path(name))
        measure(report, Path(name), asked.jobs, asked.rounds)
        report.keep()


if __name__ == "__main__":
    main()
