"""Metrics of a node, in the Prometheus format: counters from events, gauges read at the scrape."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache
from typing import Any

from prometheus_client import CollectorRegistry, Counter, Histogram, ProcessCollector
from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    Metric,
    SummaryMetricFamily,
)
from prometheus_client.registry import Collector

from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.state import State
from actors.model import keys
from actors.model.event import Event
from actors.runtime import LoopHost
from jobd.node.telemetry.schedule_metrics import ScheduleMetrics

_DURATION_MS = (5, 10, 25, 50, 100, 250, 500, 1e3, 5e3, 3e4, 6e4, 6e5, 3.6e6, 8.64e7)
_FSYNC_S = (5e-5, 1e-4, 2.5e-4, 5e-4, 1e-3, 2.5e-3, 5e-3, 1e-2, 5e-2, 0.1, 0.5, 1, 5)


class NodeMetrics:
    """What `/metrics` serves. Labels are bounded: job types, actor classes."""

    def __init__(self, state: State) -> None:
        self.registry = CollectorRegistry()
        ProcessCollector(registry=self.registry)
        self._state = state
        self.schedules = ScheduleMetrics(self.registry)
        self._scheduled = self._counter("jobd_jobs_scheduled", "Jobs accepted")
        self._by_event = {
            "jobd:job:submitted": self._scheduled,
            "jobd:job:completed": self._counter("jobd_jobs_completed", "Jobs that succeeded"),
            "jobd:job:failed": self._counter("jobd_jobs_failed", "Jobs that failed"),
        }
        self._of_type: Callable[[Any, str], Any] = cache(lambda metric, kind: metric.labels(kind))
        self._pipelines = Counter(
            "jobd_pipelines_started", "Pipeline runs started", registry=self.registry
        )
        self._duration = Histogram(
            "jobd_job_duration_milliseconds",
            "Time from the start of a job's first attempt until the job succeeded or failed",
            ["type"],
            buckets=_DURATION_MS,
            registry=self.registry,
        )
        self._seconds = Histogram(
            "jobd_job_duration_seconds",
            "Time from the start of a job's first attempt until the job succeeded or failed",
            ["type"],
            buckets=[ms / 1000 for ms in _DURATION_MS],
            registry=self.registry,
        )
        self._fsync = Histogram(
            "jobd_store_fsync_seconds",
            "Time to write and sync one record of the write-ahead log",
            buckets=_FSYNC_S,
            registry=self.registry,
        )

    def _counter(self, name: str, text: str) -> Counter:
        """A counter by job type; each begins at 0, so that the first job shows in a rate."""
        counter = Counter(name, text, ["type"], registry=self.registry)
        for type_ in JOB_TYPES:
            counter.labels(type_)
        return counter

    def observe_fsync(self, seconds: float) -> None:
        """Count one durable write of the log (from the log's thread)."""
        self._fsync.observe(seconds)

    def observe_event(self, event: Event) -> None:
        """Count what an event says."""
        if event.type == "jobd:pipeline:started":
            self._pipelines.inc()
        self.schedules.observe_event(event)
        counter = self._by_event.get(event.type)
        if counter is None:
            return
        key = event.subject
        entry = self._state.get(key) if keys.is_under(key, keys.JOBS) else None
        kind = entry.record.type if entry is not None else "unknown"
        self._of_type(counter, kind).inc()
        if counter is not self._scheduled and entry is not None and entry.record.started_ms:
            took_ms = entry.record.since_ms - entry.record.started_ms
            self._of_type(self._duration, kind).observe(took_ms)
            self._of_type(self._seconds, kind).observe(took_ms / 1000)

    def serve(
        self, host: LoopHost, queue_depth: Callable[[], int], repairs: Callable[[], int]
    ) -> None:
        """Add the gauges that are read when somebody asks."""
        self.registry.register(_AtScrape(self._state, host, queue_depth, repairs))


class _AtScrape(Collector):
    def __init__(
        self,
        state: State,
        host: LoopHost,
        queue_depth: Callable[[], int],
        repairs: Callable[[], int],
    ) -> None:
        self._state = state
        self._host = host
        self._queue_depth = queue_depth
        self._repairs = repairs

    def collect(self) -> Iterator[Metric]:
        """Read the gauges."""
        yield GaugeMetricFamily(
            "jobd_jobs_running", "Attempts that are running", self._state.count("attempt")
        )
        yield GaugeMetricFamily(
            "jobd_queue_depth", "Attempts that are waiting for a slot", self._queue_depth()
        )
        yield GaugeMetricFamily(
            "jobd_store_revision", "The last applied revision", self._state.revision
        )
        kept = self._state.size_bytes("content")
        yield GaugeMetricFamily(
            "jobd_store_content_bytes", "Size of the large inputs and outputs in the store", kept
        )
        yield CounterMetricFamily(
            "jobd_reconcile_repairs",
            "Missed work found by the periodic consistency check; should stay 0",
            self._repairs(),
        )
        yield from self._actors()

    def _actors(self) -> Iterator[Metric]:
        depth = GaugeMetricFamily(
            "jobd_actor_mailbox_depth", "Messages waiting, by actor class", labels=["actor"]
        )
        restarts = CounterMetricFamily(
            "jobd_actor_restarts", "Restarts after a crash, by actor class", labels=["actor"]
        )
        depths: dict[str, int] = {}
        restarted: dict[str, int] = {}
        for row in self._host.inspect():
            name = row.cls
            depths[name] = depths.get(name, 0) + row.mailbox
            restarted[name] = restarted.get(name, 0) + row.restarts
        for name, count in depths.items():
            depth.add_metric([name], count)
            restarts.add_metric([name], restarted[name])
        yield depth
        yield restarts
        yield from self._handlers()
        letters = self._host.dead_letters.count
        yield CounterMetricFamily("jobd_dead_letters", "Undeliverable actor messages", letters)

    def _handlers(self) -> Iterator[Metric]:
        handlers = SummaryMetricFamily(
            "jobd_actor_handler_seconds",
            "Time spent handling messages, by actor class",
            labels=["actor"],
        )
        for name, (messages, seconds) in self._host.handling.by_class().items():
            handlers.add_metric([name], count_value=messages, sum_value=seconds)
        yield handlers
