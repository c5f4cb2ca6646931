"""The actor that measures the CPU time and the memory of this node's long attempts."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

import msgspec

from actors import addresses, limits
from actors.core.metrics.usage import UsageSampled
from actors.runtime import After, Context, Effect, Tell, ThreadActor, handles


class _Sample(msgspec.Struct, frozen=True):
    pass


class UsageSampler(ThreadActor):
    """One per node. It has its own thread, so that no slot waits for a search of all processes."""

    def __init__(
        self,
        attempts: Callable[[], Iterable[str]],
        measure: Callable[[list[str]], dict[str, tuple[int, int] | None]],
    ) -> None:
        super().__init__()
        self._attempts = attempts
        self._measure = measure
        self._ages_s: dict[str, float] = {}

    def on_start(self) -> Iterator[Effect]:
        """Start the timer."""
        yield After(limits.USAGE_SAMPLE_S, _Sample(), key="sample")

    @handles(_Sample)
    def sample(self, message: _Sample, context: Context) -> Iterator[Effect]:
        """Measure the attempts that have run for long enough."""
        step_s = limits.USAGE_SAMPLE_S
        self._ages_s = {key: self._ages_s.get(key, -step_s) + step_s for key in self._attempts()}
        if due := [key for key, age_s in self._ages_s.items() if age_s >= limits.USAGE_AFTER_S]:
            yield Tell(addresses.RUN_LOG, UsageSampled(self.clock.now_ms(), self._measure(due)))
        yield After(step_s, message, key="sample")
