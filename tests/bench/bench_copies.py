"""Measure the bytes that `copy_every` moves for a large folder that gets a small file every second.

Run: scripts/bench copies [--mib N] [--rounds N]. The job runs on a worker, which counts the bytes
that it serves to its voter. The figure is that of the largest copy after the first.
"""

from __future__ import annotations

import argparse
import tempfile
from itertools import pairwise
from pathlib import Path

from tests.bench.report import Report
from tests.cluster.cluster import ClusterNode, running
from tests.cluster.files import hidden_worker
from tests.integration.node_process import until


def measure(report: Report, voter: ClusterNode, mib: int, rounds: int) -> None:
    """Note the worker's count after each copy that has the large file."""
    script = (
        f"head -c {mib}M /dev/urandom > weights; mkdir out; "
        "for i in $(seq 9999); do echo {} > out/$i.json; sleep 1; done"
    )
    checkpoint = {"folder": True, "copy_every": "3s"}
    job = voter.submit(shell=script, checkpoint=checkpoint, placement={"node": "rented"})
    worker, counts = until(lambda: voter.job(job)["node"]), {}

    def has_all() -> bool:
        copies = voter.job(job)["copies"]
        if copies and copies[0]["taken_at"] not in counts:
            sent = voter.call("GET", f"/nodes/{worker}/sole-copies")["progress"]
            if sent >= mib * 2**20 and "weights" not in copies[0]["busy"]:
                counts[copies[0]["taken_at"]] = sent
        return len(counts) > rounds

    until(has_all, 1800)
    moved = max(after - before for before, after in pairwise(counts.values()))
    report.add("a later copy", moved / 1024, "KiB")
    report.add(f"its share of {mib} MiB", 100 * moved / (mib * 2**20), "%", at_most=1)
    voter.call("POST", f"/jobs/{job}/cancel", {})
    voter.ended(job)


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=2048)
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as folder,
        running([Path(folder, "n1")]) as cluster,
        hidden_worker(cluster, "rented"),
    ):
        report = Report("copies", Path(folder))
        measure(report, cluster.nodes[0], asked.mib, asked.rounds)
    report.keep()


if __name__ == "__main__":
    main()
