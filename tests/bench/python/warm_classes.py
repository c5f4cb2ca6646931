"""The parts `warm` and `load` of `scripts/bench python`: calls to a warm class.

A call is not durable, so Celery's prefork pool gets a Redis that doesn't sync either. Its tasks
still outlive their worker and their caller. CPU time includes the callers.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from statistics import median
from typing import Final, NamedTuple

from tests.bench.peers import missing, peers
from tests.bench.processes import cpu_s, tree
from tests.bench.python.bench import Bench
from tests.bench.warm_model import WarmModel
from tests.integration.python.deploying import stop_jobs

_CALLERS: Final = 16
_CELERY_WORKERS: Final = 8
_ITEMS: Final = 1000


class _System(NamedTuple):
    name: str
    python: str
    environment: Mapping[str, str]
    pids: Sequence[int]

    def round(self, callers: int, calls: int) -> tuple[float, float, float]:
        """Return the calls per second, the median latency and the CPU time per call."""
        program = [self.python, "-m", "tests.bench.peer.callers", self.name]
        pids = {pid for root in self.pids for pid in tree(root)}
        before = cpu_s(pids)
        told = subprocess.check_output([*program, str(callers), str(calls)], env=self.environment)
        per_s, latency_s, own_s = map(float, told.split())
        return per_s, latency_s, own_s + (cpu_s(pids) - before) / calls


def warm(bench: Bench) -> None:
    """The rate of 16 callers, and the latency of a single caller."""
    WarmModel.deploy().no_op()
    node = bench.node
    supervisor = node.supervisor_pid(node.data / "python")
    assert supervisor is not None, "it runs the server"
    systems = [_System("JobD", sys.executable, os.environ, (node.pid, supervisor))]
    with ExitStack() as stack:
        stack.callback(stop_jobs, node)
        if not missing():
            running = peers(node.data.parent, _CELERY_WORKERS, ("celery",), ("default",))
            (celery,) = stack.enter_context(running).values()
            systems.append(_System("Celery", celery.python, celery.environment(), celery.pids))
        rates, _ = _compare(bench, systems, _CALLERS)
        _, latencies = _compare(bench, systems, 1)
    if len(systems) > 1:
        title = "warm, not durable: JobD / Celery"
        bench.report.add(f"{title}, rate", rates[0] / rates[1], "x", at_least=3)
        bench.report.add(f"{title}, latency", latencies[0] / latencies[1], "x", at_most=0.5)


def _compare(bench: Bench, systems: list[_System], callers: int) -> tuple[list[float], list[float]]:
    """Report alternating rounds, and return each system's median rate and latency."""
    asked, rates, latencies = bench.asked, [], []
    rounds = [[each.round(callers, asked.calls) for each in systems] for _ in range(asked.rounds)]
    for system, *own in zip(systems, *rounds, strict=True):
        per_s, latency_s, spent_s = map(median, zip(*own, strict=True))
        title = f"warm, {callers} at a time: {system.name}"
        bench.report.add(title, per_s, "calls/s")
        bench.report.add(f"{title}, latency", latency_s * 1e3, "ms")
        bench.report.add(f"{title}, CPU per call", spent_s * 1e6, "us")
        rates.append(per_s)
        latencies.append(latency_s)
    return rates, latencies


def load(bench: Bench) -> None:
    """A map over a model that takes a minute to load."""
    model = WarmModel.deploy(name="slow-model", environment={"LOAD_S": "60"})
    began = time.perf_counter()
    assert len(list(model.no_op.map(range(_ITEMS)))) == _ITEMS
    title = f"map of {_ITEMS:,} with a load time of 60 s"
    bench.report.add(title, time.perf_counter() - began, "s")
    starts = bench.node.call("GET", "/triggers/slow-model")["fires"]
    bench.report.add(f"{title}: loads", starts, "", at_most=1)
    stop_jobs(bench.node)
