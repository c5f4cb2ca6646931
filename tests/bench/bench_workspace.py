"""From an edit to the first line of output, in a full and in an empty workspace.

    scripts/bench workspace [--gib N] [--files N] [--rounds N] [--downloaded | --sent]

Two copies of a project with 100 files take turns on one node, in a changing order. In the workspace
of one, an earlier run has left ten checkpoints and many small files. With `--downloaded`, these are
artifacts of every run, so the project's own folder has them too. With `--sent`, they are ignored
data that the first run has sent. In both cases, that folder takes turns with `rsync` and `ssh`, as
in `scripts/bench edit`, which needs root.
"""

from __future__ import annotations

import argparse
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
from operator import truediv
from pathlib import Path

from actors.folders.known_digests import SETTLED_NS
from tests.bench.bench_edit import Peer, Project, by_ssh, take_turns
from tests.bench.processes import cpu_s
from tests.bench.report import Report
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import NodeProcess, running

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
        self._project, self._node = Project(place, 100, node), node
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

    def send(self, files: int) -> None:
        """Write small files into the project's ignored folder, and send them once."""
        writing = [sys.executable, "-c", _EARLIER_RUN, str(files), "0"]
        subprocess.run(writing, cwd=self._project.folder, check=True)
        line = [*self._run[:-1], "--send", "runs", "--", "python", "train.py"]
        self._project.edit_and_run(shlex.join(line))

    def compare_with_ssh(self, report: Report, place: Path, rounds: int) -> None:
        """Let rsync keep a copy of the whole folder up to date, with its downloads."""
        with by_ssh(place) as line:
            flags, peer = [*self._run[2:], "python", "train.py"], Peer("rsync and ssh", line, 1.3)
            take_turns(report, self._node, self._project, flags, peer, rounds)

    def edit_and_run(self) -> float:
        """Return the seconds from an edit to the first line of output."""
        began, printed = self._project.edit_and_run(shlex.join([*self._run, "python", "train.py"]))
        return printed - began


def _is_idle(node: NodeProcess) -> bool:
    """A node measures a workspace after each run, which must not slow down another's run."""
    before_s = cpu_s([node.pid])
    time.sleep(0.3)
    # On a busy machine, a thread may wait that long for a core.
    states = subprocess.check_output(["ps", "-L", "-o", "state=", "-p", str(node.pid)], text=True)
    return cpu_s([node.pid]) - before_s < 0.02 and set(states.split()) == {"S"}


def _take_turns(workspaces: list[Workspace], rounds: int) -> dict[Workspace, list[float]]:
    time.sleep(SETTLED_NS / 1e9)  # the digests of newer files aren't remembered
    for workspace in workspaces:
        workspace.edit_and_run()
    times: dict[Workspace, list[float]] = {workspace: [] for workspace in workspaces}
    for number in range(rounds):
        for workspace in reversed(workspaces) if number % 2 else workspaces:
            times[workspace].append(workspace.edit_and_run())
    return times


def _compare(report: Report, empty: Workspace, full: Workspace, rounds: int) -> None:
    times = _take_turns([empty, full], rounds)
    report.add("empty workspace", statistics.median(times[empty]), "s", each=times[empty])
    report.add("full workspace", statistics.median(times[full]), "s", each=times[full])
    ratios = map(truediv, times[full], times[empty])
    report.add("full / empty", statistics.median(ratios), "x", at_most=1.3)


def main() -> None:
    """Fill one workspace, and compare it with an empty one."""
    parser = argparse.ArgumentParser(prog="scripts/bench workspace", description=__doc__)
    parser.add_argument("--gib", type=float, default=10)
    parser.add_argument("--files", type=int, default=50_000)
    parser.add_argument("--rounds", type=int, default=41)
    kind = parser.add_mutually_exclusive_group()
    kind.add_argument("--downloaded", action="store_true")
    kind.add_argument("--sent", action="store_true")
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, running(Path(folder, "data")) as node:
        place = Path(folder)
        report = Report("workspace", place)
        full = Workspace(place / "full", node, *(["--get", "runs/"] if asked.downloaded else []))
        if asked.sent:
            full.send(asked.files)
        else:
            full.fill(asked.files, asked.gib)
        if asked.downloaded or asked.sent:
            full.compare_with_ssh(report, place, asked.rounds)
        else:
            _compare(report, Workspace(place / "empty", node), full, asked.rounds)
        report.keep()


if __name__ == "__main__":
    main()
