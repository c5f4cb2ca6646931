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

from tests.bench.environments import interpreter
from tests.bench.report import Report
from tests.docs.pages import ROOT
from tests.environments.install.archives import wheel_of_checkout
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


def _install(directory: Path) -> Path:
    """Install the checkout with its locked dependencies, and return the folder of its programs."""
    lock = (ROOT / "scripts" / "locks" / "requirements.lock").read_text().splitlines()
    python = interpreter("installed", tuple(line.rstrip(" \\") for line in lock if "==" in line))
    pip = [python, "-m", "pip", "install", "-qq", "--disable-pip-version-check", "--no-deps"]
    wheel = wheel_of_checkout(directory)
    subprocess.run([*pip, "--force-reinstall", wheel], cwd=directory, check=True)
    return Path(python).parent


def measure(report: Report, directory: Path, rounds: int) -> None:
    """Run each command against an idle node."""
    path = f"{_install(directory)}{os.pathsep}{os.defpath}"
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
