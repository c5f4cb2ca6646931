"""Everyday operations from a distant laptop: scripts/bench distant [WORD...] [--rounds N].

A relay with TLS adds 50 ms to each round trip. Each operation runs on a small and a large input,
and gets the median of its times and of its *waits*: the longest chain of requests in which each
was sent after the response to the one before. Words choose operations by their names, and
`--requests` lists the requests of each.

The everyday run takes turns with `rsync`, `ssh` and `rsync` over the same link, each with a new
connection as by default. That needs root, rsync and sshd. The pages need `scripts/ui build`.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from tests.bench.distant_operations import OPERATIONS, Desk, Operation, by_ssh
from tests.bench.report import Report
from tests.integration.node_process import running
from tests.support.distant_link import distant_link

_ROUND_TRIP_S = 0.05


def _time(act: Callable[[], object]) -> float:
    began = time.perf_counter()
    act()
    return time.perf_counter() - began


def _measure(desk: Desk, operation: Operation, size: int, asked: argparse.Namespace):
    """Return the median time and waits of an operation, which has run once before."""
    act, rounds = operation.prepare(desk, size), []
    for _ in range(1 + asked.rounds):
        desk.link.requests.clear()
        rounds.append((_time(act), desk.link.waits))
    if asked.requests:
        print(
            *(f"    {each.waits:3} {each.line[:150]}" for each in desk.link.requests[:60]), sep="\n"
        )
    return [statistics.median(column) for column in zip(*rounds[1:], strict=True)]


def _report(report: Report, desk: Desk, operation: Operation, asked: argparse.Namespace) -> None:
    waits = []
    for size in (operation.small, max(operation.small, int(operation.large * asked.scale))):
        took_s, count = _measure(desk, operation, size, asked)
        name = f"{operation.name}, {size:,} {operation.unit}"
        report.add(name, took_s, "s")
        report.add(f"{name}, waits", count, at_most=operation.most_waits if not waits else None)
        waits.append(count)
    report.add(f"{operation.name}, waits of large / small", waits[1] / waits[0], "x", at_most=15)


def _compare_with_ssh(report: Report, desk: Desk, rounds: int) -> None:
    everyday = OPERATIONS[0]
    ours, theirs = everyday.prepare(desk, everyday.small), by_ssh(desk, everyday.small)
    pairs = [(_time(ours), _time(theirs)) for _ in range(1 + rounds)][1:]
    report.add("rsync, ssh and rsync", statistics.median(pair[1] for pair in pairs), "s")
    ratio = statistics.median(ours_s / theirs_s for ours_s, theirs_s in pairs)
    report.add("everyday run / rsync, ssh and rsync", ratio, "x", at_most=0.5)


def main() -> None:
    """Measure and report."""
    parser = argparse.ArgumentParser(prog="scripts/bench distant", description=__doc__)
    parser.add_argument("words", nargs="*", default=[""])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--scale", type=float, default=1, help="of the large inputs")
    parser.add_argument("--requests", action="store_true")
    asked = parser.parse_args()
    chosen = [each for each in OPERATIONS if any(word in each.name for word in asked.words)]
    with ExitStack() as stack:
        place = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        node = stack.enter_context(running(place / "data", "--slots=8"))
        link = stack.enter_context(distant_link(place, _ROUND_TRIP_S))
        report, desk = Report("distant", place), Desk(place, node, link, stack)
        if OPERATIONS[0] in chosen:
            _compare_with_ssh(report, desk, 3 * asked.rounds)
        for operation in chosen:
            _report(report, desk, operation, asked)
        report.keep()


if __name__ == "__main__":
    main()
