"""The CPU time of a short job, relative to another installation of JobD.

Run: scripts/bench short_jobs [--against CHECKOUT] [--pairs N] [--rounds N] [--jobs N].
The other installation is the last release, or a checkout with its own `.venv`. Both nodes run their
jobs at the same time, so that the machine's noise affects them alike. Each pair of nodes is new,
because a process's memory layout alone can change its speed by a percent or two. CPU time is that
of a node and all of its processes, without the client.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from tests.bench.bench_jobs import TRUE
from tests.bench.driver import HISTORY_DELAY_S
from tests.bench.load import latencies_s, processes_of
from tests.bench.processes import cpu_s
from tests.bench.report import Report
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import COMMITS, checkout_of
from tests.integration.node_process import NodeProcess

_CLIENTS = 4  # for each node


def pair_s(directory: Path, checkouts: list[Path], rounds: int, jobs: int) -> list[float]:
    """Return the CPU seconds of a job on a new node of each checkout."""
    directory.mkdir()
    with ExitStack() as stack:
        nodes = [NodeProcess(directory / str(n), "--slots", "8") for n in range(2)]
        for node, checkout in zip(nodes, checkouts, strict=True):
            node.use_python(checkout / ".venv/bin/python")
            stack.callback(node.end)
            latencies_s(node.start(), TRUE, 20)
        threads = stack.enter_context(ThreadPoolExecutor(2 * _CLIENTS))
        run = partial(latencies_s, spec=TRUE, count=jobs // _CLIENTS)

        def spent_s() -> list[float]:
            time.sleep(HISTORY_DELAY_S)
            return [cpu_s(processes_of(node)) for node in nodes]

        before = spent_s()
        for _ in range(rounds):
            list(threads.map(run, nodes * _CLIENTS))
        count = rounds * (jobs // _CLIENTS) * _CLIENTS
        return [(end - start) / count for start, end in zip(before, spent_s(), strict=True)]


def main() -> None:
    """Report the mean ratio over all pairs, with its standard error."""
    parser = argparse.ArgumentParser(prog="scripts/bench short_jobs", description=__doc__)
    parser.add_argument("--against", type=Path, metavar="CHECKOUT")
    parser.add_argument("--pairs", type=int, default=8)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--jobs", type=int, default=100, help="in each round, for each node")
    asked = parser.parse_args()
    checkouts = [ROOT, (asked.against or checkout_of([*COMMITS][-1])).resolve()]
    with tempfile.TemporaryDirectory() as name:
        report, pairs = Report("short_jobs", Path(name)), []
        for n in range(asked.pairs):
            turn = -1 if n % 2 else 1  # each checkout starts first in half of the pairs
            found = pair_s(Path(name, str(n)), checkouts[::turn], asked.rounds, asked.jobs)
            pairs.append(found[::turn])
    for title, each in zip(("this", "other"), zip(*pairs, strict=True), strict=True):
        report.add(f"CPU of a job, {title} checkout", statistics.mean(each) * 1e3, "ms")
    ratios = [100 * ours / theirs for ours, theirs in pairs]
    report.add("this / other", statistics.mean(ratios), "%")
    report.add("its standard error", statistics.stdev(ratios) / len(ratios) ** 0.5, "%")
    report.keep()


if __name__ == "__main__":
    main()
