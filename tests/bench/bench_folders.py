"""The CPU time of a resumable job beside few and many kept folders: `scripts/bench folders`.

Two nodes take turns, so that other load affects both alike. Each job leaves an artifact, which is
then looked up as a download would. The jobs of a round are deleted before the next round.
"""

from __future__ import annotations

import argparse
import tempfile
from pathlib import Path

from tests.bench.processes import cpu_s
from tests.bench.report import Report
from tests.integration.job_files.conftest import succeeded
from tests.integration.node_process import NodeProcess, running, until

_SPEC = {"shell": "echo 1 >model", "checkpoint": {"folder": True}, "artifacts": ["model"]}
_JOBS = 20  # in a round


def _run(node: NodeProcess) -> str:
    job_id = succeeded(node, node.submit(**_SPEC))
    node.call("GET", f"/jobs/{job_id}/folders?uncollected=true")
    return job_id


def _await_folders(node: NodeProcess, count: int) -> None:
    until(lambda: len(list(node.data.glob("work/[!.]*"))) == count)


def _round(node: NodeProcess, kept: int) -> float:
    """Return the CPU seconds that the node, its job supervisor and the jobs have used."""
    pids = [node.pid, node.supervisor_pid() or 0]
    before_s = cpu_s(pids)
    jobs = [_run(node) for _ in range(_JOBS)]
    _await_folders(node, kept + _JOBS)
    used_s = cpu_s(pids) - before_s
    for job_id in jobs:
        node.call("DELETE", f"/jobs/{job_id}")
    _await_folders(node, kept)
    return used_s


def main() -> None:
    """Fill both nodes, and compare them."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--few", type=int, default=50)
    parser.add_argument("--many", type=int, default=500)
    parser.add_argument("--rounds", type=int, default=4)
    options = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as folder,
        running(Path(folder, "few")) as few,
        running(Path(folder, "many")) as many,
    ):
        report = Report("folders", Path(folder))
        nodes = {few: options.few, many: options.many}
        for node, kept in nodes.items():
            for _ in range(kept):
                succeeded(node, node.submit(**_SPEC))
        used_s = dict.fromkeys(nodes, 0.0)
        for _ in range(options.rounds):
            for node, kept in nodes.items():
                used_s[node] += _round(node, kept)
        for node, kept in nodes.items():
            job_ms = used_s[node] * 1000 / (options.rounds * _JOBS)
            report.add(f"CPU time of a job beside {kept} folders", job_ms, "ms")
        report.add("many folders / few folders", used_s[many] / used_s[few], at_most=1.3)
        report.keep()


if __name__ == "__main__":
    main()
