"""A first `--send` on loopback, beside hashing the same amount of data and copying it durably.

Run: scripts/bench send [--mib N] [--rounds N]. The commands take turns. Each gets a new file,
which is synced and in the page cache. The figures are medians, and include jobctl's start.
JobD hashes with OpenSSL, which uses a CPU's SHA instructions. Some builds of `sha256sum` don't, so
`openssl dgst` is the stricter comparison.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Final

from tests.bench.processes import cpu_s, rss_mib
from tests.bench.report import Report
from tests.integration.node_process import NodeProcess, running

_JOBCTL: Final = (sys.executable, "-m", "jobd.cli")
_JOB: Final = ("--send", "weights", "--", "true")
_SENDS: Final = {
    "until accepted": (*_JOBCTL, "job", "create", "later", "--delay", "1h", *_JOB),
    "whole run": (*_JOBCTL, "run", *_JOB),
}
_COPY: Final = "cp --reflink=never weights copy && sync copy ."
_PEERS: Final = {
    "sha256sum and cp": ("sh", "-c", f"sha256sum weights && {_COPY}"),
    "openssl dgst and cp": ("sh", "-c", f"openssl dgst -sha256 weights && {_COPY}"),
}
_GOALS: Final = {"sha256sum and cp": 1.5}


def _clocks(node: NodeProcess) -> tuple[float, float, float]:
    times = os.times()
    return time.perf_counter(), times.children_user + times.children_system, cpu_s([node.pid])


def _run(command: tuple[str, ...], node: NodeProcess, mib: int) -> list[float]:
    """Run a command on a new file. Return its seconds, its CPU seconds, and those of the node."""
    filler = os.urandom(1024 * 1024 - 32)
    with tempfile.TemporaryDirectory(dir=node.data.parent) as folder:
        with Path(folder, "weights").open("wb") as file:
            file.writelines(os.urandom(32) + filler for _ in range(mib))  # each chunk is new
            file.flush()
            os.fsync(file.fileno())
        env = {"PATH": os.environ["PATH"], "HOME": folder, "JOBD_DATA": str(node.data)}
        before = _clocks(node)
        done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
        after = _clocks(node)
    assert done.returncode == 0, done.stderr
    return [b - a for a, b in zip(before, after, strict=True)]


def measure(report: Report, node: NodeProcess, mib: int, rounds: int) -> None:
    """Run each command against a node that has already run a job with files."""
    commands = _PEERS | _SENDS
    _run(_SENDS["whole run"], node, 1)
    Path(f"/proc/{node.pid}/clear_refs").write_text("5")  # forgets the peak of its memory
    _, idle_mib = rss_mib(node.pid)
    runs = [{name: _run(each, node, mib) for name, each in commands.items()} for _ in range(rounds)]
    took_s = {}
    for name in commands:
        columns = zip(*(each[name] for each in runs), strict=True)
        took_s[name], own_s, node_s = map(statistics.median, columns)
        report.add(name, took_s[name], "s", mib=mib)
        report.add(f"{name}: CPU time", own_s, "s")
        if name in _SENDS:
            report.add(f"{name}: CPU time of the node", node_s, "s")
            for peer in _PEERS:
                ratio = took_s[name] / took_s[peer]
                report.add(f"{name} / {peer}", ratio, "x", at_most=_GOALS.get(peer))
    report.add("growth of the node", rss_mib(node.pid)[1] - idle_mib, "MiB", at_most=100)


def main() -> None:
    """Measure and report."""
    parser = argparse.ArgumentParser(prog="scripts/bench send", description=__doc__)
    parser.add_argument("--mib", type=int, default=512)
    parser.add_argument("--rounds", type=int, default=3)
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as name, running(Path(name, "data")) as node:
        report = Report("send", Path(name))
        measure(report, node, asked.mib, asked.rounds)
        report.keep()


if __name__ == "__main__":
    main()
