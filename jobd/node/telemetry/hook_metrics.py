"""Metrics of hooks, event triggers and inbound webhooks, read at the scrape."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from typing import Final

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from actors.controllers.hooks import Hooks

_SENT: Final = ("delivered", "failed")
_TAKEN: Final = ("taken", "replayed", "filtered", "refused")


class HookMetrics(Collector):
    """`hooks` returns the current actor, and `taken` counts webhooks by their result."""

    def __init__(self, hooks: Callable[[], Hooks], taken: Counter[str]) -> None:
        self._hooks = hooks
        self._taken = taken

    def collect(self) -> Iterator[Metric]:
        """Read the counters."""
        hooks = self._hooks()
        yield _by_result(
            "jobd_hook_attempts", "Hook delivery attempts by this node", hooks.outcomes, _SENT
        )
        yield GaugeMetricFamily(
            "jobd_hook_pending", "Hook deliveries not yet accepted by a receiver", hooks.pending
        )
        yield _by_result(
            "jobd_webhooks_received", "Webhook requests received by this node", self._taken, _TAKEN
        )


def _by_result(
    name: str, text: str, counted: Counter[str], words: tuple[str, ...]
) -> CounterMetricFamily:
    family = CounterMetricFamily(name, text, labels=["result"])
    for word in words:
        family.add_metric([word], counted[word])
    return family
