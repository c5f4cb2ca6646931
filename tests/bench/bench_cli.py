"""The start of `jobctl` and of the client library, beside the start of Python itself.

Run: scripts/bench cli [--rounds N]. The checkout is installed from a wheel, because an editable
installation slows down Python's own start, which would flatter the ratios. The commands take turns,
ten times in each round, and each figure is the median of the elapsed times.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Final

from tests.bench.installation import install
from tests.bench.report import Report
from tests.docs.pages import ROOT
from tests.integration.node_process import running

_BARE: Final = "python -c pass"
_COMMANDS: Final = {
    _BARE: ("python", "-c", "pass"),
    "jobctl --help": ("jobctl", "--help"),
    "jobctl run -- true": ("jobctl", "run", "--", "true"),
    "import jobd.client": ("python", "-c", "from jobd.client import Client"),
    "first call": (
        "python",
        "-c",
        "from jobd.client import Client\nwith Client() as c: c.status()",
    ),
}
_GOALS: Final = {"jobctl --help": 5, "jobctl run -- true": 9, "import jobd.client": 15}


def measure(report: Report, directory: Path, rounds: int) -> None:
    """Run each command against an idle node."""
    path = f"{install(ROOT, 'new').parent}{os.pathsep}{os.defpath}"
    took_s: dict[str, list[float]] = {name: [] for name in _COMMANDS}
    with running(directory / "data") as node:
        env = {"PATH": path, "HOME": str(directory), "JOBD_DATA": str(node.data)}
        for _ in range(10 * rounds):
            for name, command in _COMMANDS.items():
                began = time.perf_counter()
                subprocess.run(command, env=env, cwd=directory, capture_output=True, check=True)
                took_s[name].append(time.perf_counter() - began)
    median_ms = {name: statistics.median(times) * 1e3 for name, times in took_s.items()}
    for name, ms in median_ms.items():
        report.add(name, ms, "ms")
        if name != _BARE:
            report.add(f"{name} / {_BARE}", ms / median_ms[_BARE], "x", at_most=_GOALS.get(name))


def main() -> None:
    """Measure and report."""
    parser = argparse.ArgumentParser(prog="scripts/bench cli", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    rounds = parser.parse_args().rounds
    with tempfile.TemporaryDirectory() as name:
        report = Report("cli", Path(name))
        measure(report, Path(name), rounds)
        report.keep()


if __name__ == "__main__":
    main()
