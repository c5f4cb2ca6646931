"""Metrics of a node's history, read at the scrape."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from actors.controllers.evictor import Evictor
from actors.history.recorder import History
from actors.runtime import Clock
from jobd.node.processes.history_process import HistoryProcess


class HistoryMetrics(Collector):
    """What `/metrics` says of the history. The callables return the current actors."""

    def __init__(
        self,
        clock: Clock,
        process: HistoryProcess,
        history: Callable[[], History],
        evictor: Callable[[], Evictor],
    ) -> None:
        self._clock = clock
        self._process = process
        self._history = history
        self._evictor = evictor

    def collect(self) -> Iterator[Metric]:
        """Read the gauges and counters."""
        history = self._history()
        yield GaugeMetricFamily(
            "jobd_history_lag_seconds",
            "How long recording in the history has been overdue",
            history.lag_s(self._clock.now_ms()),
        )
        yield CounterMetricFamily("jobd_history_rows", "Records sent to the history", history.rows)
        yield CounterMetricFamily(
            "jobd_history_restarts",
            "Restarts of the history process",
            self._process.restarts,
        )
        yield CounterMetricFamily(
            "jobd_history_unrecorded",
            "Finished jobs and runs dropped unrecorded while the history process was down",
            sum(self._evictor().gates[kind].unrecorded for kind in ("job", "run")),
        )
