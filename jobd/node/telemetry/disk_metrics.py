"""Metrics of the disk under the data directory, read at the scrape."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from actors.core.disk.usage import DiskUsage


class DiskMetrics(Collector):
    """How full the file system is, and whether the node takes on nothing new for it."""

    def __init__(self, usage: Callable[[], DiskUsage], read_only: Callable[[], str | None]) -> None:
        self._usage = usage
        self._read_only = read_only

    def collect(self) -> Iterator[Metric]:
        """Ask the file system."""
        used, total, *_ = self._usage()
        read_only = int(self._read_only() is not None)
        yield GaugeMetricFamily(
            "jobd_disk_used_bytes", "Space used on the data directory's file system", used
        )
        yield GaugeMetricFamily(
            "jobd_disk_total_bytes",
            "Space used on the data directory's file system, plus the space available to the node",
            total,
        )
        yield GaugeMetricFamily("jobd_read_only", "1 while the node rejects writes", read_only)
