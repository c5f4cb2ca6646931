"""The time of `jobctl ps` on a terminal, beside that of 0.6.0, which didn't fit its tables.

Run: scripts/bench screens [--rounds N]. The list has a full page of jobs, half of which are steps.
Both versions take turns, ten times in each round, and each ratio is the median of these pairs.

On two idle cores, 0.7.0 took 1.00 times as long as 0.6.0, and used 0.99 times the CPU time.
"""

from __future__ import annotations

import argparse
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.bench.report import Report
from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import NodeProcess, running, until
from tests.integration.screens.pseudo_terminal import pseudo_terminal


def _fill(node: NodeProcess) -> None:
    steps = {"load": {"type": "command", "cmd": "true"}}
    node.call("PUT", "/pipelines/etl", {"name": "etl", "jobs": steps})
    for _ in range(100):
        node.call("POST", "/pipelines/etl/trigger", {})
        node.ended(node.submit(name="transcode-videos", cmd="/usr/ffmpeg/bin/ffmpeg"))
    until(lambda: not node.call("GET", "/runs?state=running")["items"])


def _cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _time_ps(jobctl: Path, node: NodeProcess) -> dict[str, float]:
    environment = {"HOME": str(node.data.parent), "JOBD_DATA": str(node.data), "LANG": "C.UTF-8"}
    with pseudo_terminal(bytearray(), 80, "utf-8") as screen:
        began_s, cpu_s = time.perf_counter(), _cpu_s()
        subprocess.run([jobctl, "ps"], env=environment, stdout=screen, stderr=screen, check=True)
        return {"elapsed": time.perf_counter() - began_s, "CPU": _cpu_s() - cpu_s}


def measure(report: Report, directory: Path, rounds: int) -> None:
    """Run both versions against the same idle node."""
    released = checkout_of("0.6.0") / ".venv/bin/jobctl"
    current = Path(sys.executable).with_name("jobctl")
    with running(directory / "data") as node:
        _fill(node)
        pairs = [(_time_ps(released, node), _time_ps(current, node)) for _ in range(10 * rounds)]
    for clock in ("elapsed", "CPU"):
        report.add(f"ps, {clock}", statistics.median(new[clock] for _, new in pairs) * 1e3, "ms")
        ratio = statistics.median(new[clock] / old[clock] for old, new in pairs)
        report.add(f"ps / ps of 0.6.0, {clock}", ratio, "x", at_most=1.3)


def main() -> None:
    """Measure and report."""
    parser = argparse.ArgumentParser(prog="scripts/bench screens", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    rounds = parser.parse_args().rounds
    with tempfile.TemporaryDirectory() as name:
        report = Report("screens", Path(name))
        measure(report, Path(name), rounds)
        report.keep()


if __name__ == "__main__":
    main()
