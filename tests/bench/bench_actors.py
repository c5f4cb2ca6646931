"""Calls to actors, beside Ray's in the same run.

Run: scripts/bench actors [--rounds N] [--seconds S] [--without-ray]. Rounds of JobD and of Ray
alternate, each figure is the median of its rounds: trust the ratios of one run. `jobd` calls child
processes. `voter` calls jobs on a worker through a voter, all on loopback. CPU is that of all
processes of a side, the nodes and Ray's daemons too. Ray runs in the network of scripts/ray, which
needs root.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

import numpy as np

from tests.bench.processes import cpu_s, tree
from tests.bench.report import Report
from tests.integration.tunnels.forwards import voter_and_worker

_ROOT = Path(__file__).parents[2]
_RAY = str(_ROOT / "scripts" / "ray")
# These settings of the script would slow Ray down.
_UNSET = ("RAY_AUTH_MODE", "RAY_enable_worker_prestart", "RAY_prestart_worker_first_driver")
_GOALS = {
    "sync": 2,
    "pipelined": 16,
    "pipelined-300B": 15,
    "async-sync": None,
    "async-pipelined": 8,
    "1MiB": 3,
    "10MB-array": 1 / 1.5,
    "start": 1,
}
_SPAWNS = {"jobd": {"spawn-plain": 8, "spawn-async": 5_000}, "ray": {"spawn-plain": 8}}


class Side(NamedTuple):
    """One of the two: its caller, and the other processes that work for it."""

    name: str
    caller: subprocess.Popen[str]
    others: tuple[int, ...]

    def ask(self, pattern: str, amount: float) -> tuple[float, float]:
        """Have the caller run a pattern; return the two numbers that it says."""
        assert self.caller.stdin is not None and self.caller.stdout is not None
        self.caller.stdin.write(f"{pattern} {amount}\n")
        self.caller.stdin.flush()
        first, second = self.caller.stdout.readline().split()
        return float(first), float(second)

    def measure(self, pattern: str, seconds: float) -> tuple[float, float]:
        """Return calls per second and CPU microseconds per call of all processes."""
        before = self._cpu_s()
        calls, took_s = self.ask(pattern, seconds)
        return calls / took_s, (self._cpu_s() - before) / calls * 1e6

    def _cpu_s(self) -> float:
        return cpu_s(pid for root in (self.caller.pid, *self.others) for pid in tree(root))


@contextmanager
def _process(python: list[str], side: str, **variables: str) -> Iterator[subprocess.Popen[str]]:
    """Run a side's caller until it says that it is ready; it ends when its stdin does."""
    environment = {**os.environ, "PYTHONPATH": str(_ROOT), **variables}
    process = subprocess.Popen(
        [*python, "-m", "tests.bench.peer.actor_calls", side],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env=environment,
    )
    assert process.stdin is not None and process.stdout is not None
    try:
        while (line := process.stdout.readline()) != "ready\n":
            assert line, f"the caller of {side} ended"
        yield process
    finally:
        process.stdin.close()
        try:
            process.wait(20)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


@contextmanager
def jobd() -> Iterator[Side]:
    """Run the caller, whose actors are its children."""
    with _process([sys.executable], "jobd") as caller:
        yield Side("jobd", caller, ())


@contextmanager
def voter(directory: Path) -> Iterator[Side]:
    """Run a voter, a worker that accepts no connections, and the voter's caller."""
    with (
        voter_and_worker(directory, "--slots=4") as (cloud, pc),
        _process([sys.executable], "voter", JOBD_DATA=str(cloud.data)) as caller,
    ):
        yield Side("voter", caller, (cloud.pid, pc.pid))


@contextmanager
def ray() -> Iterator[Side]:
    """Run Ray and the caller, which starts it."""
    directory = tempfile.mkdtemp(prefix="ray", dir="/tmp")  # sockets need it short
    for each in Path(np.__file__).parents[1].glob("numpy*"):  # Ray's environment lacks it
        Path(directory, each.name).symlink_to(each)
    variables = [*(f"--unset={name}" for name in _UNSET), f"PYTHONPATH={_ROOT}:{directory}"]
    python = [_RAY, "run", directory, "env", *variables, "python"]
    subprocess.run([_RAY, "network", directory], check=True)
    try:
        with _process(python, "ray") as caller:
            yield Side("ray", caller, ())
    finally:
        subprocess.run([_RAY, "stop", directory], check=True)


def _calls(report: Report, sides: list[Side], rounds: int, seconds: float) -> None:
    found: dict[tuple[str, str], list[tuple[float, float]]] = {}
    for _ in range(rounds):
        for pattern in _GOALS:
            for side in sides:
                figures = side.measure(pattern, seconds)
                found.setdefault((pattern, side.name), []).append(figures)
    for pattern, goal in _GOALS.items():
        medians = {}
        for side in sides:
            runs = found[pattern, side.name]
            rate, cpu_us = (statistics.median(each) for each in zip(*runs, strict=True))
            medians[side.name] = (rate, cpu_us)
            report.add(f"{side.name}: {pattern}", rate, "calls/s")
            report.add(f"{side.name}: {pattern}, CPU of a call", cpu_us, "us")
        if "ray" in medians:
            (rate, cpu_us), (ray_rate, ray_cpu_us) = medians["jobd"], medians["ray"]
            report.add(f"{pattern}: JobD / Ray", rate / ray_rate, "x", at_least=goal)
            report.add(f"{pattern}: CPU of Ray / JobD", ray_cpu_us / cpu_us, "x")
            report.add(f"{pattern}: through a voter / Ray", medians["voter"][0] / ray_rate, "x")


def _spawns(report: Report, sides: list[Side]) -> None:
    for side in sides:
        for pattern, count in _SPAWNS.get(side.name, {}).items():
            took_s, size = side.ask(pattern, count)
            name = f"{side.name}: {pattern}, {count:,}"
            report.add(name, count / took_s, "/s")
            report.add(f"{name}: an idle actor", size, "bytes")


def main() -> None:
    """Measure both, or JobD alone."""
    parser = argparse.ArgumentParser(prog="scripts/bench actors", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=1.5)
    parser.add_argument("--without-ray", action="store_true")
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        directory = Path(name)
        report = Report("actors", directory)
        sides = [stack.enter_context(jobd()), stack.enter_context(voter(directory))]
        if not asked.without_ray:
            sides.append(stack.enter_context(ray()))
        _calls(report, sides, asked.rounds, asked.seconds)
        _spawns(report, sides)
        report.keep()


if __name__ == "__main__":
    main()
