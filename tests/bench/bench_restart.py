"""The time from `kill -9` until a node with a long queue is ready.

Run: scripts/bench restart [--rounds N] [--queued N]. The first round only warms up.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
import time
from pathlib import Path

from tests.bench.load import submit_batches
from tests.bench.queued import QUEUED
from tests.bench.report import Report
from tests.integration.node_process import NodeProcess, running

# No node has this label, so every round finds the same pending jobs.
SPEC = {"name": "wait", "type": "command", "cmd": "true", "placement": {"labels": {"os": "none"}}}


def ready_s(node: NodeProcess, queued: int) -> float:
    """Kill a node, and return the seconds until it is ready again."""
    node.kill()
    began = time.monotonic()
    node.start(timeout_s=300)
    took_s = time.monotonic() - began
    assert node.call("GET", "/status")["jobs"]["pending"] == queued
    return took_s


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench restart", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--queued", type=int, default=QUEUED, help="a multiple of 500")
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="jobd-bench-") as place:
        report = Report("restart", Path(place))
        with running(Path(place, "node")) as node:
            submit_batches(node, SPEC, asked.queued)
            rounds_s = [ready_s(node, asked.queued) for _ in range(asked.rounds + 1)]
        report.add("ready", statistics.median(rounds_s[1:]), "s")
        report.keep()


if __name__ == "__main__":
    main()
