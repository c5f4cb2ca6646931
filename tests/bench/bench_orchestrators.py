"""The same shell command as a job of JobD, Nomad, Temporal and Prefect.

Run: scripts/bench orchestrators [PEER...] [--rounds N] [--jobs N], as root and with micromamba.
The peers are installed first. Then one system after the other runs in a network namespace that has
only loopback. Temporal is its development server. docs/reference/performance.md has the method.
"""

from __future__ import annotations

import argparse
import os
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from statistics import median
from typing import Final, NamedTuple

from jobd.system.process_tree import below, kill_below
from tests.bench.driver import Driver
from tests.bench.namespaces import check_inside, run_inside
from tests.bench.orchestrators import FULL_JOBD, SYSTEMS, Site, System
from tests.bench.peer.drive import Timing
from tests.bench.peer.ledger_jobs import AT_ONCE
from tests.bench.processes import cpu_s, pss_mib
from tests.bench.report import Report

_DELAY_S: Final = 1.2  # the peers record jobs just after their end
_SAMPLE_S: Final = 0.5
_PEERS: Final = [name for name in SYSTEMS if name != "JobD"]


class _Measure(NamedTuple):
    title: str
    unit: str
    best: Callable[..., str] = min
    goal: float | None = None  # for the ratio of JobD to the best peer


_Figures = dict[_Measure, float]
_LATENCY: Final = _Measure("one job", "ms", goal=1 / 5)
_RATE: Final = _Measure(f"{AT_ONCE} at a time", "jobs/s", max)
_CPU: Final = _Measure("CPU time of a job", "ms", goal=1 / 10)
_PEAK: Final = _Measure("peak memory", "MiB")
_MEMORY: Final = _Measure("memory at rest", "MiB")


def _checked(client: Driver, ledger: Path) -> Driver:
    """Return a driver that fails unless each job so far has run its command exactly once."""
    total = 0

    def run(count: int) -> Timing:
        nonlocal total
        timing, total = client.run(count), total + count
        numbers = sorted(map(int, ledger.read_text().split()))
        assert numbers == list(range(total)), f"{total} jobs, but the ledger has {numbers}"
        return timing

    return Driver(run, client.pids, _DELAY_S)


def _latency_s(client: Driver, seconds: float) -> float:
    took_s = [client.run(1).wall_s]
    while sum(took_s) < seconds:
        took_s.append(client.run(1).wall_s)
    return median(took_s)


def _rounds(client: Driver, rounds: int, seconds: float) -> tuple[float, float, int]:
    """Return the median rate, and the total CPU time and number of the jobs.

    The pace of each round decides the number of jobs in the next.
    """
    cost, rates, spent_s, jobs = client.measure(AT_ONCE), [], 0.0, 0
    for _ in range(rounds):
        cost = client.measure(count := max(AT_ONCE, round(seconds / cost.wall_s)))
        rates.append(1 / cost.wall_s)
        spent_s, jobs = spent_s + cost.cpu_s * count, jobs + count
    return median(rates), spent_s, jobs


def _memory_mib() -> float:
    """Return the memory of the servers and workers, without the client."""
    total = 0.0
    for pid in below(os.getpid()):
        with suppress(OSError):  # it has ended
            if b"ledger_jobs" not in Path(f"/proc/{pid}/cmdline").read_bytes():
                total += pss_mib(pid)
    return total


@contextmanager
def _memory_samples() -> Iterator[list[float]]:
    samples, done = list[float](), threading.Event()

    def sample() -> None:
        while not done.wait(_SAMPLE_S):
            samples.append(_memory_mib())

    (thread := threading.Thread(target=sample)).start()
    try:
        yield samples
    finally:
        done.set()
        thread.join()


def _speed(system: System, site: Site, asked: argparse.Namespace) -> _Figures:
    with system.start(site, *system.install()) as unchecked:
        client = _checked(unchecked, site.ledger)
        client.measure(AT_ONCE)  # until all of its processes have started
        latency_s = _latency_s(client, asked.seconds)
        rate, spent_s, jobs = _rounds(client, asked.rounds, asked.seconds)
    before_s = cpu_s(below(os.getpid()))
    unchecked.record()
    spent_s += cpu_s(below(os.getpid())) - before_s
    return {_LATENCY: latency_s * 1e3, _RATE: rate, _CPU: spent_s / jobs * 1e3}


def _memory(system: System, site: Site, asked: argparse.Namespace) -> _Figures:
    """Run the same number of jobs on each system, because it may keep them in memory."""
    with system.start(site, *system.install()) as client, _memory_samples() as samples:
        _checked(client, site.ledger).measure(asked.jobs)
    time.sleep(asked.rest)
    at_rest_mib = _memory_mib()
    return {_PEAK: max([*samples, at_rest_mib]), _MEMORY: at_rest_mib}


def _compare(directory: Path, peers: list[str], asked: argparse.Namespace) -> None:
    check_inside()
    report, found = Report("orchestrators", directory), defaultdict[str, _Figures](dict)
    runs = [(name, SYSTEMS[name], part) for name in ("JobD", *peers) for part in (_speed, _memory)]
    for number, (name, system, part) in enumerate([("JobD, full", FULL_JOBD, _memory), *runs]):
        began = time.monotonic()
        with Site(directory / str(number)) as site:
            try:
                figures = part(system, site, asked)
            except Exception as error:
                error.add_note(f"{name}'s log ends:\n{Path(site.log.name).read_text()[-3000:]}")
                raise
            finally:
                kill_below()
        print(f"{name} took {time.monotonic() - began:.0f} s", file=sys.stderr)
        found[name] |= figures
        for measure, value in figures.items():
            report.add(f"{measure.title}: {name}", value, measure.unit)
    for measure, ours in found["JobD"].items():
        theirs = {peer: found[peer][measure] for peer in peers}
        best = measure.best(theirs, key=theirs.get)
        report.add(f"{measure.title}: the best peer", theirs[best], measure.unit, peer=best)
        report.add(
            f"{measure.title}: JobD / {best}", ours / theirs[best], "x", at_most=measure.goal
        )
    report.keep()


def main() -> None:
    """Install the peers, and run this program again inside the namespaces."""
    parser = argparse.ArgumentParser(prog="scripts/bench orchestrators", description=__doc__)
    parser.add_argument("peers", nargs="*", metavar="PEER", help=f"of {', '.join(_PEERS)}")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=4, help="of each round")
    parser.add_argument("--jobs", type=int, default=100, help="before memory is measured")
    parser.add_argument("--rest", type=float, default=60, help="seconds after the last job")
    parser.add_argument("--dir", help="where the data lies; its disk is what is measured")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    asked = parser.parse_args()
    peers = asked.peers or _PEERS
    if set(peers) - set(_PEERS):
        parser.error(f"peers are {', '.join(_PEERS)}")
    if asked.inside:
        _compare(asked.inside.resolve(), peers, asked)
        return
    if os.geteuid() != 0:
        sys.exit("Run this benchmark as root, which Nomad's client and the namespaces need.")
    for peer in peers:
        SYSTEMS[peer].install()
    run_inside(__spec__.name, asked.dir)


if __name__ == "__main__":
    main()
