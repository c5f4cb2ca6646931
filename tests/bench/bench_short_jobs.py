"""The CPU time of short jobs that print a line, beside release 0.4.0.

Run: scripts/bench short_jobs [--jobs N]. The two nodes work at the same time on the same core, so
that the machine's noise affects both alike. The first of six rounds only warms up.
"""

from __future__ import annotations

import argparse
import os
import statistics
import tempfile
from pathlib import Path

from tests.bench.processes import cpu_s, tree
from tests.bench.report import Report
from tests.environments.upgrade.releases import checkout_of
from tests.integration.node_process import NodeProcess

_AT_ONCE = 20
_SPECS = (
    {"type": "command", "cmd": "/bin/echo", "args": ["hello"]},
    {"type": "js", "code": "export function run() { console.log('hello') }"},
)


def _ratio(old: NodeProcess, new: NodeProcess, spec: dict, count: int) -> float:
    nodes = [old, new]
    before = {node: cpu_s(tree(node.pid)) for node in nodes}
    for _ in range(0, count, _AT_ONCE):
        nodes.reverse()
        jobs = [(node, node.submit(**spec)) for node in nodes * _AT_ONCE]
        assert all(node.ended(job)["state"] == "succeeded" for node, job in jobs)
    old_s, new_s = (cpu_s(tree(node.pid)) - before[node] for node in (old, new))
    return new_s / old_s


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench short_jobs", description=__doc__)
    parser.add_argument("--jobs", type=int, default=600, help="in each round")
    count = parser.parse_args().jobs
    with tempfile.TemporaryDirectory(prefix="jobd-bench-") as place:
        report = Report("short_jobs", Path(place))
        old, new = (NodeProcess(Path(place, name), "--slots=8") for name in ("old", "new"))
        old.use_python(checkout_of("0.4.0") / ".venv/bin/python")
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
        try:
            old.start()
            new.start()
            for spec in _SPECS:
                ratios = [_ratio(old, new, spec, count) for _ in range(6)]
                name = f"{spec['type']}: this version / 0.4.0"
                report.add(name, statistics.median(ratios[1:]), "x", at_most=1.02)
        finally:
            old.end()
            new.end()
        report.keep()


if __name__ == "__main__":
    main()
