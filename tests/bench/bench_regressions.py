"""The headline figures of this checkout, as percentages of those of the last release.

Run: scripts/bench regressions [PART...] [--against CHECKOUT] [--pairs N] [--rounds N] [--queued N].
Both are installed from wheels, and run each round at the same time, so that the machine's noise
affects them alike. Each pair of nodes is new, because a process's memory layout alone can change
its speed by a percent or two. `failover` and `idle` mostly wait, so they run only if you name them.

On a busy machine, rely on CPU time and memory instead of elapsed time. Python's imports dominate
the restart with a short queue, so confirm a slower restart with `--queued 100000`. A restart keeps
to one core, and shared cores differ in speed, so also give both the same core: `taskset -c 0`.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from tests.bench.installation import install
from tests.bench.regressions.parts import PARTS, WAITING_PARTS, Figures, Part
from tests.bench.regressions.side import Side
from tests.bench.report import Report
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import COMMITS, checkout_of

_GOAL_PERCENT: Final = 103


def _run_pair(part: Part, pythons: list[Path], asked: argparse.Namespace) -> list[Figures]:
    """Run a part with both installations in step, and return the mean figures of each."""
    with (
        Side(pythons[0], asked) as first,
        Side(pythons[1], asked) as second,
        ThreadPoolExecutor(2) as threads,
    ):
        runs = (part(first), part(second))
        steps = []
        while True:
            step = list(threads.map(lambda run: next(run, None), runs))
            if None in step:
                break
            steps.append(step)
    return [_means(own_steps) for own_steps in zip(*steps, strict=True)]


def _means(steps: tuple[Figures, ...]) -> Figures:
    values = defaultdict(list)
    for step in steps:
        for name, value in step.items():
            values[name].append(value)
    return {name: statistics.mean(values[name]) for name in values}


def _compare(report: Report, part: Part, pythons: list[Path], asked: argparse.Namespace) -> None:
    """Report each figure's mean ratio over all pairs, with its standard error."""
    pairs = []
    for number in range(asked.pairs):
        order = -1 if number % 2 else 1  # each installation starts first in half of the pairs
        pairs.append(_run_pair(part, pythons[::order], asked)[::order])
    this, other = map(_means, zip(*pairs, strict=True))
    for name in this:
        percents = [100 * ours[name] / theirs[name] for ours, theirs in pairs]
        unit = "%"
        if len(percents) > 1:
            unit += f" ± {statistics.stdev(percents) / len(percents) ** 0.5:.1f}"
        title = f"{name}: {this[name]:.4g} / {other[name]:.4g}"
        report.add(
            title,
            statistics.mean(percents),
            unit,
            at_most=None if part is PARTS["shell"] else _GOAL_PERCENT,
            pairs=percents,
        )


def main() -> None:
    """Install both checkouts, and compare them in the parts that are asked for."""
    parts = PARTS | WAITING_PARTS
    parser = argparse.ArgumentParser(prog="scripts/bench regressions", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"of {', '.join(parts)}")
    parser.add_argument("--against", type=Path, metavar="CHECKOUT")
    parser.add_argument("--pairs", type=int, default=4)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--queued", type=int, default=10_000, help="a multiple of 500")
    asked = parser.parse_args()
    if set(asked.parts) - set(parts):
        parser.error(f"parts are {', '.join(parts)}")
    other = asked.against or checkout_of([*COMMITS][-1])
    with ThreadPoolExecutor(2) as threads:
        pythons = list(threads.map(install, (ROOT, other.resolve()), ("new", "old")))
    report = Report("regressions", Path(tempfile.gettempdir()))
    for name in asked.parts or PARTS:
        _compare(report, parts[name], pythons, asked)
    report.keep()


if __name__ == "__main__":
    main()
