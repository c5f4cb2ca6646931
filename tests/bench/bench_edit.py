"""From an edit to the first line of output: scripts/bench edit [--files N] [--rounds N].

`jobctl run --project .` is compared with `rsync` and then `ssh`, on loopback. Both already have the
project and its environment, and take turns. Each ssh makes a new connection, as by default. Its
login has an empty home, so no shell profile slows it down. Run it as root, with rsync and sshd.

The parts of JobD's time come from the job's record.
"""

from __future__ import annotations

import argparse
import os
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from actors.folders.known_digests import SETTLED_NS
from jobd.dev.free_port import free_port
from tests.bench.report import Report
from tests.bench.sshd import sshd
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import NodeProcess, running, until


class Project:
    """A package with many modules, and a script that imports a requirement."""

    def __init__(self, place: Path, files: int, node: NodeProcess) -> None:
        self.folder, self._node, self._edits = place / "project", node, 0
        self._environment = {"PATH": os.environ["PATH"], "HOME": str(place / "home")}
        self._environment["JOBD_DATA"] = str(node.data)
        self.is_idle = lambda: True  # whether everything else of the last run is gone
        for n in range(files - 2):
            file = self.folder / f"model/part{n // 50}/module{n}.py"
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(f"NUMBER = {n}\n" * (10 + n % 400))
        (self.folder / "requirements.txt").write_text("six\n")

    def edit_and_run(self, line: str) -> tuple[float, float]:
        """Return the times of day of an edit, and of the first line that the command prints."""
        self._edits += 1
        word = "x" * self._edits  # rsync overlooks an edit that keeps the size and the second
        (self.folder / "train.py").write_text(f"import six\nprint('{word}')\n")
        began = time.time()
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        with subprocess.Popen(
            ["sh", "-c", line], cwd=self.folder, env=self._environment, **pipes
        ) as process:
            first, printed = process.stdout.readline(), time.time()
            _, errors = process.communicate()
        assert (process.returncode, first) == (0, f"{word}\n"), errors
        work = self._node.data / "work"  # its cleanup must not slow down the next run
        until(lambda: set(work.glob("[!.]*")) <= set(work.glob("workspace-*")))
        until(lambda: not any(work.glob(".trash/*")))
        until(self.is_idle)
        return began, printed


@contextmanager
def by_ssh(place: Path) -> Iterator[str]:
    """Start sshd with an environment, and yield the line that sends and runs a project."""
    port = free_port()
    python = place / "environment/bin/python"
    subprocess.run([sys.executable, "-m", "venv", python.parents[1]], check=True)
    subprocess.run([python, "-m", "pip", "install", "-qq", "six"], check=True)
    ssh = f"ssh -F/dev/null -p{port} -i{place}/key -oBatchMode=yes -oStrictHostKeyChecking=no"
    ssh += f" -oUserKnownHostsFile={place}/hosts"
    run = f"cd {place}/copy && {python} train.py"
    with sshd(place, (), f"ListenAddress=127.0.0.1:{port}", f"SetEnv=HOME={place}"):
        yield f"rsync -a -e '{ssh}' ./ 127.0.0.1:{place}/copy && {ssh} -n 127.0.0.1 '{run}'"


def _parts(node: NodeProcess, began: float, printed: float) -> dict[str, float]:
    job = node.call("GET", "/jobs?limit=1")["items"][0]
    accepted = datetime.fromisoformat(job["submitted_at"]).timestamp()
    return {
        "JobD": printed - began,
        "JobD: until the job is accepted": accepted - began,
        "JobD: from then until its first line": printed - accepted,
    }


class Peer(NamedTuple):
    """Another way to run the project, and how many times as long JobD may take."""

    name: str
    line: str
    goal: float
    parts: Callable[[], dict[str, float]] = dict  # further times of the round that has just ended


def take_turns(
    report: Report, node: NodeProcess, project: Project, flags: list[str], peer: Peer, rounds: int
) -> None:
    """Let `jobctl run` with these flags and its peer take turns, and report their medians."""
    jobctl = str(Path(sys.executable).with_name("jobctl"))
    ours = shlex.join([jobctl, "run", *flags])
    time.sleep(SETTLED_NS / 1e9)  # jobctl doesn't remember the digests of newer files
    for line in (ours, peer.line):
        project.edit_and_run(line)
    runs = []
    for _ in range(rounds):
        began, printed = project.edit_and_run(peer.line)
        runs.append({peer.name: printed - began} | _parts(node, *project.edit_and_run(ours)))
        runs[-1] |= peer.parts()
    for name in runs[0]:
        report.add(name, statistics.median(each[name] for each in runs), "s")
    ratio = statistics.median(each["JobD"] / each[peer.name] for each in runs)
    report.add(f"JobD / {peer.name}", ratio, "x", at_most=peer.goal)


def main() -> None:
    """Measure and report."""
    parser = argparse.ArgumentParser(prog="scripts/bench edit", description=__doc__)
    parser.add_argument("--files", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=9)
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as name, running(Path(name, "data")) as node:
        place = Path(name)
        report, project = Report("edit", place), Project(place, asked.files, node)
        with by_ssh(place) as line:
            variables = [f"--env={key}={value}" for key, value in REACH.items()]
            flags = ["--project", ".", *variables, "--", "python", "train.py"]
            peer = Peer("rsync and ssh", line, 1.5)
            take_turns(report, node, project, flags, peer, asked.rounds)
        report.keep()


if __name__ == "__main__":
    main()
