"""From an edit to the first line of output, in a full and in an empty workspace.

    scripts/bench workspace [--gib N] [--files N] [--rounds N]

Three copies of the project of `scripts/bench edit` take turns on one node, in a changing order:

- The first workspace has only the project.
- In the second, an earlier run has left ten checkpoints and many small files.
- In the third, such small files are artifacts of every run, and have been downloaded.
"""

from __future__ import annotations

import argparse
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from actors.folders.known_digests import SETTLED_NS
from tests.bench.bench_edit import Project
from tests.bench.processes import cpu_s
from tests.bench.report import Report
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import NodeProcess, running

_EMPTY = "an empty workspace"
_EARLIER_RUN = """
import os, pathlib, sys
files, mib = map(int, sys.argv[1:])
for n in range(files):
    file = pathlib.Path(f"runs/{n // 500}/{n}.txt")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"sample {n}")
for n in range(10 if mib else 0):
    with open(f"runs/{n}.ckpt", "wb") as checkpoint:
        checkpoint.writelines([os.urandom(2**20)] * mib)
"""


class Workspace:
    """A project, and the line that runs it in its workspace."""

    def __init__(self, place: Path, node: NodeProcess, *flags: str) -> None:
        self._project = Project(place, 100, node)
        self._project.is_idle = lambda: _is_idle(node)
        subprocess.run(["git", "init", "--quiet", self._project.folder], check=True)
        (self._project.folder / ".gitignore").write_text("runs/\n")
        jobctl = str(Path(sys.executable).with_name("jobctl"))
        variables = [f"--env={key}={value}" for key, value in REACH.items()]
        self._run = [jobctl, "run", "--workspace", ".", *flags, *variables, "--"]

    def fill(self, files: int, gib: float) -> None:
        """Let a job write small files, and checkpoints of this total size."""
        writing = ["python", "-c", _EARLIER_RUN, str(files), str(round(gib * 1024 / 10))]
        script = f"{shlex.join(writing)} && python train.py"
        self._project.edit_and_run(shlex.join([*self._run, "sh", "-c", script]))

    def edit_and_run(self) -> float:
        """Return the seconds from an edit to the first line of output."""
        began, printed = self._project.edit_and_run(shlex.join([*self._run, "python", "train.py"]))
        return printed - began


def _is_idle(node: NodeProcess) -> bool:
    """A node measures a workspace after each run, which must not slow down another's run."""
    before_s = cpu_s([node.pid])
    time.sleep(0.3)
    return cpu_s([node.pid]) - before_s < 0.02


def _take_turns(workspaces: dict[str, Workspace], rounds: int) -> dict[str, list[float]]:
    time.sleep(SETTLED_NS / 1e9)  # the digests of newer files aren't remembered
    for workspace in workspaces.values():
        workspace.edit_and_run()
    names = list(workspaces)
    times: dict[str, list[float]] = {name: [] for name in names}
    for _ in range(rounds):
        for name in names:
            times[name].append(workspaces[name].edit_and_run())
        names.append(names.pop(0))
    return times


def main() -> None:
    """Fill the workspaces, and compare them."""
    parser = argparse.ArgumentParser(prog="scripts/bench workspace", description=__doc__)
    parser.add_argument("--gib", type=float, default=10)
    parser.add_argument("--files", type=int, default=50_000)
    parser.add_argument("--rounds", type=int, default=15)
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, running(Path(folder, "data")) as node:
        place = Path(folder)
        report = Report("workspace", place)
        full = Workspace(place / "full", node)
        full.fill(asked.files, asked.gib)
        downloaded = Workspace(place / "downloaded", node, "--get", "runs/")
        downloaded.fill(asked.files, 0)
        workspaces = {
            _EMPTY: Workspace(place / "empty", node),
            f"{asked.gib:g} GiB and {asked.files:,} files": full,
            f"{asked.files:,} downloaded files": downloaded,
        }
        subprocess.run(["sync", "--file-system", place], check=True)
        times = _take_turns(workspaces, asked.rounds)
        for name, seconds in times.items():
            report.add(name, statistics.median(seconds), "s", each=seconds)
        empty_times = times.pop(_EMPTY)
        for name, seconds in times.items():
            ratios = [ours / empty for ours, empty in zip(seconds, empty_times, strict=True)]
            report.add(f"{name} / {_EMPTY}", statistics.median(ratios), "x", at_most=1.3)
        report.keep()


if __name__ == "__main__":
    main()
