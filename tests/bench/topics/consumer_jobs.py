"""Batches a second that JavaScript jobs consume on three nodes, from a backlog."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Final, NamedTuple

from jobd.client import Client
from tests.bench.driver import record_history
from tests.bench.report import Report
from tests.bench.topics.records import client_of, fill, value_of
from tests.cluster.cluster import DEFAULTS, running
from tests.cluster.network import Direct

_CODE: Final = "export const run = (ctx) => ({ processed: ctx.input.events.length })"


class _Case(NamedTuple):
    what: str
    partitions: int
    batch_size: int
    record_bytes: int
    share: float  # of the batches that are asked for
    goal: float


_CASES: Final = (
    _Case("one partition, 10 records", 1, 10, 200, 1, 25),
    _Case("12 partitions, 10 records", 12, 10, 200, 4, 100),
    _Case("one partition, 0.9 MiB", 1, 100, 9_000, 0.5, 25),
    _Case("12 partitions, 0.9 MiB", 12, 100, 9_000, 1, 100),
)


def measure(report: Report, directory: Path, batches: int) -> None:
    """Measure small and large batches, of one partition and of many."""
    places = [directory / f"n{number}" for number in range(1, 4)]
    with (
        running(places, "--slots", "8", environment=DEFAULTS, network=Direct()) as cluster,
        client_of(cluster.nodes[0]) as client,
    ):
        _rate(client, "warm-up", _CASES[1], 2)
        for node in cluster.nodes:  # or the start of its history would fall into one short case
            record_history(node)
        for number, case in enumerate(_CASES):
            each = max(2, int(batches * case.share) // case.partitions)
            rate = _rate(client, f"case-{number}", case, each)
            report.add(f"jobs as consumers: {case.what}", rate, "jobs/s", at_least=case.goal)


def _rate(client: Client, name: str, case: _Case, each: int) -> float:
    """Return batches a second, from the trigger's definition until the group has no lag."""
    client.streams.create(name, partitions=case.partitions)
    for partition in range(case.partitions):
        fill(client, name, each * case.batch_size, value_of(case.record_bytes), partition)
    source = {"topic": name, "start_from": "earliest", "batch_size": case.batch_size}
    began = time.perf_counter()
    client.submit({"name": name, "type": "js", "code": _CODE, "trigger": {"stream": source}})
    while client.groups.get(name, name).lag_records != 0:
        time.sleep(0.05)
    took_s = time.perf_counter() - began
    assert not list(client.streams.list(f"{name}.dlq")), "jobs have failed"
    client.triggers.delete(name)
    client.streams.delete(name)
    return each * case.partitions / took_s
