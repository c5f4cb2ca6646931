"""The cost of a cluster's size: idle load, CPU time per job and latency with 3 to 19 nodes.

Run: scripts/bench nodes [SIZE...]. The cluster starts with three voters and grows by workers. All
nodes share this machine, so the job rate falls faster than it would on separate machines. The CPU
time per node and the traffic carry over. Traffic is the TCP payload that the nodes send.
"""

from __future__ import annotations

import argparse
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from tests.bench.consensus.jobs import TRUE, throughput
from tests.bench.load import latencies_s
from tests.bench.processes import cpu_s, rss_mib
from tests.bench.report import Report, percentile
from tests.cluster.cluster import DEFAULTS, ClusterNode, running
from tests.cluster.network import Direct

_SIZES: Final = (3, 7, 11, 19)
_VOTERS: Final = 3
_SLOTS: Final = ("--slots", "4")
_SETTLE_S: Final = 5.0
_IDLE_S: Final = 10.0
_JOBS: Final = 480
_ONE_BY_ONE: Final = 40


def _sent_bytes(nodes: Sequence[ClusterNode]) -> int:
    """Return the bytes that the nodes have sent on their open TCP connections."""
    command = ["ss", "--tcp", "--info", "--processes", "--numeric", "--oneline"]
    owners = [f"pid={node.pid}," for node in nodes]
    return sum(
        int(sent[1])
        for line in subprocess.check_output(command, text=True).splitlines()
        if any(owner in line for owner in owners) and (sent := re.search(r"bytes_sent:(\d+)", line))
    )


def _cpu_of_each_s(nodes: Sequence[ClusterNode]) -> list[float]:
    return [cpu_s([node.pid]) for node in nodes]


def _idle(report: Report, nodes: Sequence[ClusterNode]) -> None:
    time.sleep(_SETTLE_S)
    sent, spent_s, began = _sent_bytes(nodes), sum(_cpu_of_each_s(nodes)), time.monotonic()
    time.sleep(_IDLE_S)
    sent, spent_s = _sent_bytes(nodes) - sent, sum(_cpu_of_each_s(nodes)) - spent_s
    took_s, size = time.monotonic() - began, len(nodes)
    report.add(f"{size} nodes, idle: CPU of a node", 100 * spent_s / took_s / size, "% core")
    report.add(f"{size} nodes, idle: traffic of all nodes", sent / took_s / 1024, "KiB/s")


def _busy(report: Report, nodes: Sequence[ClusterNode]) -> None:
    size, voters = len(nodes), nodes[:_VOTERS]
    sent, before_s = _sent_bytes(nodes), _cpu_of_each_s(nodes)
    per_s = throughput(voters, _JOBS)
    each_ms = [
        1e3 * (after - before) / _JOBS
        for before, after in zip(before_s, _cpu_of_each_s(nodes), strict=True)
    ]
    sent = _sent_bytes(nodes) - sent
    assert not voters[0].call("GET", "/jobs?state=failed")["items"]
    report.add(f"{size} nodes: rate on this machine", per_s, "jobs/s")
    report.add(f"{size} nodes: CPU per job, all nodes", sum(each_ms), "ms")
    report.add(f"{size} nodes: CPU per job, the busiest node", max(each_ms), "ms")
    report.add(f"{size} nodes: traffic per job", sent / _JOBS / 1024, "KiB")
    p50_s = percentile(latencies_s(voters[0], TRUE, _ONE_BY_ONE), 50)
    report.add(f"{size} nodes: one job at a time, p50", 1e3 * p50_s, "ms")
    memory = statistics.median(rss_mib(node.pid)[0] for node in nodes)
    report.add(f"{size} nodes: memory of a node", memory, "MiB")


def main() -> None:
    """Grow one cluster, and measure it at each size."""
    parser = argparse.ArgumentParser(prog="scripts/bench nodes", description=__doc__)
    parser.add_argument("sizes", nargs="*", type=int, default=_SIZES, metavar="SIZE")
    sizes = sorted(parser.parse_args().sizes)
    if sizes[0] < _VOTERS:
        parser.error(f"the smallest cluster has {_VOTERS} nodes")
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        report = Report("nodes", Path(name))
        places = [Path(name, f"n{number}") for number in range(1, _VOTERS + 1)]
        cluster = stack.enter_context(
            running(places, *_SLOTS, environment=DEFAULTS, network=Direct())
        )
        nodes = list(cluster.nodes)
        for size in sizes:
            while len(nodes) < size:
                nodes.append(stack.enter_context(cluster.worker(f"n{len(nodes) + 1}", *_SLOTS)))
            throughput(cluster.nodes, _JOBS // 10)  # the first jobs of a node cost more
            _idle(report, nodes)
            _busy(report, nodes)
        report.keep()


if __name__ == "__main__":
    main()
