"""Move a checkpoint between two nodes on loopback, beside a local `rsync --fsync` of its folder.

Run: scripts/bench move [--mib N] [--rounds N]. The two take turns, and the figures are medians.
A move is timed from the resume until the job has ended. Memory is the growth of a node's peak.
Both read from the page cache and sync what they write, and neither encrypts. rsync checks a file
with xxHash, whereas a move takes its SHA-256 on each node.
"""

from __future__ import annotations

import argparse
import hashlib
import re
import shutil
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from tests.bench.report import Report
from tests.cluster.cluster import ClusterNode, running
from tests.cluster.files import hidden_worker


def _peak_mib(node: ClusterNode) -> float:
    return (
        int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{node.pid}/status").read_text())[0]) / 1024
    )


def _sha256_s(mib: int) -> float:
    chunk, began_s = bytes(2**20), time.process_time()
    for _ in range(mib):
        hashlib.sha256(chunk)
    return time.process_time() - began_s


def measure(report: Report, nodes: tuple[ClusterNode, ClusterNode], mib: int, rounds: int) -> None:
    """Resume one job on each node in turn."""
    first, copy = nodes[0], nodes[0].data.with_name("copy")
    script = f"cd $JOBD_CHECKPOINT; test -e w || {{ head -c {mib}M /dev/urandom > w; sync w; }}"
    spec = {"name": "train", "type": "command", "shell": script, "checkpoint": {}}
    job = creator = first.ended(first.submit(**spec, placement={"node": first.name}))["id"]
    before, moves_s, copies_s = list(map(_peak_mib, nodes)), [], []
    for number in range(rounds):
        source, target = nodes[number % 2].checkpoint(creator), nodes[1 - number % 2]
        subprocess.run(["cat", source / "w"], stdout=subprocess.DEVNULL, check=True)
        began_s = time.perf_counter()
        subprocess.run(["rsync", "--archive", "--fsync", source, copy], check=True)
        copies_s.append(time.perf_counter() - began_s)
        shutil.rmtree(copy)
        began_s, there = time.perf_counter(), spec | {"placement": {"node": target.name}}
        job = first.call("POST", f"/jobs?resume={job}", there)["id"]
        assert first.ended(job)["state"] == "succeeded"
        moves_s.append(time.perf_counter() - began_s)
        subprocess.run(["cmp", source / "w", target.checkpoint(creator) / "w"], check=True)
        (source / "w").unlink()
    move_s, copy_s = statistics.median(moves_s), statistics.median(copies_s)
    report.add(f"move of {mib} MiB", move_s, "s")
    report.add("rsync", copy_s, "s")
    report.add("CPU time of one SHA-256 pass", _sha256_s(mib), "s")
    report.add("move / rsync", move_s / copy_s, "times", at_most=1.5)
    grown = max(_peak_mib(node) - peak for node, peak in zip(nodes, before, strict=True))
    report.add("memory", grown, "MiB", at_most=100)


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=2048)
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as folder,
        running([Path(folder, "n1")]) as cluster,
        hidden_worker(cluster, "pc") as pc,
    ):
        report = Report("move", Path(folder))
        measure(report, (cluster.nodes[0], pc), asked.mib, asked.rounds)
    report.keep()


if __name__ == "__main__":
    main()
