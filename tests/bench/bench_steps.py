"""The cost of a pipeline's step on three nodes or on one, beside that in a release.

Run: scripts/bench steps [--release VERSION] [--nodes N] [--steps N] [--rounds N]. Both clusters run
at once, and take turns. The CPU time is that of the nodes, without job supervisors and jobs.

On three nodes, a step of a chain of 100 takes one consensus command. It costs half the nodes' CPU
time of a release that needed three commands.
"""

from __future__ import annotations

import argparse
import statistics
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Final, NamedTuple

from tests.bench.bench_chain import chain_of, run_pipeline
from tests.bench.load import Client
from tests.bench.processes import cpu_s
from tests.bench.report import Report
from tests.cluster.cluster import DEFAULTS, Cluster
from tests.cluster.network import Direct
from tests.docs.pages import ROOT
from tests.environments.upgrade.releases import COMMITS, checkout_of

_TRUE: Final = {"type": "command", "cmd": "/usr/bin/true"}
_GOALS: Final = {("chain", "cpu_ms"): 0.65}
_MOST_COMMANDS: Final = {"chain": 1.5}


class _Cost(NamedTuple):
    """Of one step or item."""

    cpu_ms: float
    time_ms: float
    commands: float


def _start(stack: ExitStack, folder: Path, checkout: Path, nodes: int, steps: int) -> Cluster:
    places = [folder / f"n{number + 1}" for number in range(nodes)]
    cluster = Cluster(places, "--slots=4", environment=DEFAULTS, network=Direct())
    stack.callback(cluster.end)
    for node in cluster.nodes:
        node.use_python(checkout / ".venv/bin/python")
    cluster.start()
    mapped = {"name": "map", "jobs": {"items": _TRUE | {"map": {"over": list(range(steps))}}}}
    for pipeline in (chain_of("chain", steps, _TRUE), mapped):
        name = pipeline["name"]
        cluster.nodes[0].call("PUT", f"/pipelines/{name}", pipeline)
        _measure(cluster, name, steps)  # the first jobs of a node cost more
    return cluster


def _measure(cluster: Cluster, name: str, steps: int) -> _Cost:
    first, pids = cluster.nodes[0], [node.pid for node in cluster.nodes]
    commands, spent_s = first.metrics().get("jobd_consensus_executed", 0), cpu_s(pids)
    took_s = run_pipeline(Client(first), name)
    spent_s = cpu_s(pids) - spent_s
    commands = first.metrics().get("jobd_consensus_executed", 0) - commands
    return _Cost(1e3 * spent_s / steps, 1e3 * took_s / steps, commands / steps)


def _compare(
    report: Report, name: str, asked: argparse.Namespace, rounds: list[list[_Cost]]
) -> None:
    release, goals = asked.release, _GOALS if asked.nodes > 1 else {}
    for field, what in (("cpu_ms", "CPU time"), ("time_ms", "time")):
        ratio = statistics.median(getattr(new, field) / getattr(old, field) for new, old in rounds)
        report.add(
            f"{name}: {what} / that of {release}", ratio, "x", at_most=goals.get((name, field))
        )
    new, old = (statistics.median(e.commands for e in costs) for costs in zip(*rounds, strict=True))
    report.add(f"{name}: commands per job", new, at_most=_MOST_COMMANDS.get(name))
    report.add(f"{name}: commands per job in {release}", old)


def main() -> None:
    """Run a chain and a map on both clusters."""
    parser = argparse.ArgumentParser(prog="scripts/bench steps", description=__doc__)
    parser.add_argument("--release", choices=COMMITS, default="0.7.0")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=3)
    parser.add_argument("--steps", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=5)
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        report = Report("steps", Path(folder))
        checkouts = {"new": ROOT, "old": checkout_of(asked.release)}
        clusters = [
            _start(stack, Path(folder, key), each, asked.nodes, asked.steps)
            for key, each in checkouts.items()
        ]
        for name in ("chain", "map"):
            rounds = [
                [_measure(each, name, asked.steps) for each in clusters]
                for _ in range(asked.rounds)
            ]
            _compare(report, name, asked, rounds)
        report.keep()


if __name__ == "__main__":
    main()
