"""Count rejected requests by reason, because the log omits repeated lines.

The counters are global to the process, like the ports that they cover.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

from prometheus_client.core import CounterMetricFamily, Metric
from prometheus_client.registry import Collector

# Of the last two nothing else is told: no HTTP, and a body that ended early.
REASONS: Final = ("host", "origin", "credential", "scope", "proof", "malformed", "hang_up")
REFUSED: Final[Counter[str]] = Counter()


class RefusalMetrics(Collector):
    """Read at the scrape."""

    def collect(self) -> Iterator[Metric]:
        """Read the counters."""
        text = "Requests rejected on this node's HTTP ports"
        family = CounterMetricFamily("jobd_http_refused", text, labels=["reason"])
        for reason in REASONS:
            family.add_metric([reason], REFUSED[reason])
        yield family
