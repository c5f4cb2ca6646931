"""Metrics of the cluster's pools, read at the scrape."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from actors.core.scheduling.pool_report import PoolReport


class PoolMetrics(Collector):
    """Every node reports all pools, so that a pool without a holder is reported too."""

    def __init__(self, reports: Callable[[], Iterable[PoolReport]]) -> None:
        self._reports = reports

    def collect(self) -> Iterator[Metric]:
        """Read the state of each pool."""
        labels = ["pool"]
        up = GaugeMetricFamily("jobd_pool_up", "Whether a pool takes attempts", labels=labels)
        slots = GaugeMetricFamily("jobd_pool_slots", "The slots of a pool", labels=labels)
        attempts = GaugeMetricFamily(
            "jobd_pool_attempts", "Attempts in a pool or queued for it", labels=[*labels, "state"]
        )
        for report in self._reports():
            up.add_metric([report.name], not report.problem)
            counts = {"queued": report.queued - report.unfit, "unfit": report.unfit}
            if (room := report.room) is not None:
                slots.add_metric([report.name], room.slots)
                counts |= {"running": room.used - room.waiting, "waiting": room.waiting}
            for state, count in counts.items():
                attempts.add_metric([report.name, state], count)
        yield from (up, slots, attempts)
