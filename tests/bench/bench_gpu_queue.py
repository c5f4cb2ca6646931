"""The node's CPU time for a plain job, beside queued GPU jobs of different sizes and beside none.

Run: scripts/bench gpu_queue [--queued N] [--jobs N]. The driver is a stand-in. Two nodes take
turns, so that the machine's noise affects both alike.
"""

from __future__ import annotations

import argparse
import tempfile
from contextlib import AbstractContextManager
from pathlib import Path

from tests.bench.processes import cpu_s
from tests.bench.report import Report
from tests.integration.node_process import NodeProcess, running, until
from tests.integration.servers.servers import Server
from tests.support.nvml.machine import GPU, RTX_4090, Machine


def _node(place: Path) -> AbstractContextManager[NodeProcess]:
    place.mkdir()
    machine = Machine(place)
    machine.set(RTX_4090 | {"uuid": f"{GPU}-{place.name}"})
    return running(place / "data", "--slots=4", environment=machine.environment)


def _train(node: NodeProcess, gpu: object) -> str:
    return node.submit(shell="exec sleep 3600", resources={"gpu": gpu}, checkpoint={})


def _compare(report: Report, situation: str, nodes: list[NodeProcess], jobs: int) -> None:
    before = {node: cpu_s([node.pid]) for node in nodes}
    for node in nodes * jobs:
        assert node.ended(node.submit(cmd="/bin/true"))["state"] == "succeeded"
    empty, full = (max(cpu_s([node.pid]) - before[node], 0.01) * 1000 / jobs for node in nodes)
    report.add(f"{situation}: without a queue", empty, "ms")
    report.add(f"{situation}: with a queue", full, "ms")
    report.add(f"{situation}: ratio", full / empty, "x", at_most=2)


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench gpu_queue", description=__doc__)
    parser.add_argument("--queued", type=int, default=500)
    parser.add_argument("--jobs", type=int, default=200)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="jobd-bench-") as place:
        report = Report("gpu_queue", Path(place))
        with _node(Path(place, "empty")) as empty, _node(Path(place, "full")) as full:
            trainings = {node: _train(node, 1) for node in (empty, full)}
            until(
                lambda: all(node.job(id_)["state"] == "running" for node, id_ in trainings.items())
            )
            for size in range(options.queued):
                _train(full, {"memory": f"{1024 + size}MiB"})
            _compare(report, "a training runs", [empty, full], options.jobs)
            for node in (empty, full):
                share = {"gpu": {"memory": "8GiB"}}
                Server(node, "llm").define(resources=share, priority=90, preempt=True).warm()
            _compare(report, "a server has interrupted it", [empty, full], options.jobs)
        report.keep()


if __name__ == "__main__":
    main()
