"""A measurement of GPUs that a test or a simulation sets."""

from collections.abc import Iterable
from typing import NamedTuple

from actors.core.gpu.load import GpuLoad
from actors.model.gpu import Card


class Readings(NamedTuple):
    cards: Iterable[Card] = ()
    load: GpuLoad = "none"

    def load_of(self, attempt: str) -> GpuLoad:
        return self.load
