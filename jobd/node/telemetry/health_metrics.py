"""The metric of unhealthy work and nodes, read at the scrape."""

from __future__ import annotations

from collections.abc import Iterator

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from actors.core.health.subjects import subject_name
from actors.core.store.view import View
from actors.model import keys


class HealthMetrics(Collector):
    """Healthy subjects have no series, because a cluster may have thousands of them."""

    def __init__(self, view: View) -> None:
        self._view = view

    def collect(self) -> Iterator[Metric]:
        """Read the health records."""
        family = GaugeMetricFamily(
            "jobd_unhealthy", "Work and nodes that are unhealthy", labels=["kind", "name"]
        )
        stored = self._view.scan(keys.HEALTH)
        broken = (key for key, entry in stored if entry.record.problem or entry.record.records)
        subjects = (key.removeprefix(keys.HEALTH) for key in broken)
        for labels in {(keys.kind(each), subject_name(self._view, each)) for each in subjects}:
            family.add_metric(labels, 1)
        yield family
