"""Follow each attempt's real use of a node's GPUs. The figures are only displayed."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from actors import limits
from actors.core.gpu.measurement import Reading
from actors.core.gpu.owner import Running


class Metered(NamedTuple):
    """An attempt's use of one GPU. Only the peak is known while the attempt isn't measured."""

    uuid: str
    load_percent: int | None
    used_bytes: int | None
    peak_bytes: int
    temperature_c: int | None
    whole_card_load: bool
    whole_card_memory: bool

    def after(self, before: Metered) -> Metered:
        """Return this use with the peak that includes an earlier use."""
        if before.whole_card_memory == self.whole_card_memory:
            return self._replace(peak_bytes=max(before.peak_bytes, self.peak_bytes))
        if self.whole_card_memory and before.peak_bytes:  # one gap must not erase its own peak
            return self._replace(
                used_bytes=None, peak_bytes=before.peak_bytes, whole_card_memory=False
            )
        return self

    def only_peak(self) -> Metered:
        """Return this use without its momentary figures."""
        return self._replace(load_percent=None, used_bytes=None, temperature_c=None)


class GpuMeter:
    """The latest readings, and the use of recent attempts by their marks."""

    def __init__(self) -> None:
        self.readings: tuple[Reading, ...] = ()
        self._uses: dict[tuple[int, str], Metered] = {}  # least recently measured first
        self._current: set[tuple[int, str]] = set()

    def read(self, readings: tuple[Reading, ...], running: Mapping[int, Running]) -> None:
        """Take a measurement, which is empty if the driver is silent."""
        self.readings, self._current = readings, set()
        for reading in readings:
            present = {process.mark for process in reading.processes or ()}
            for mark, attempt in running.items():
                if mark in present or attempt.bytes_on(reading):
                    self._record(mark, _metered(mark, reading))
        while len(self._uses) > limits.GPU_PEAKS:
            del self._uses[next(iter(self._uses))]

    def _record(self, mark: int, use: Metered) -> None:
        self._uses[mark, use.uuid] = use.after(self._uses.pop((mark, use.uuid), use))
        self._current.add((mark, use.uuid))

    def uses_of(self, mark: int) -> list[Metered]:
        """Return an attempt's use of each GPU that it has reserved or used. Any thread may ask."""
        return [
            use if key in self._current else use.only_peak()
            for key, use in self._uses.copy().items()
            if key[0] == mark
        ]


def _metered(mark: int, reading: Reading) -> Metered:
    """Add up an attempt's processes. Where the driver hides a figure, use the whole card's."""
    own = [process for process in reading.processes or () if process.mark == mark]
    loads = [process.busy_percent for process in own]
    own_bytes = sum(process.memory_bytes for process in own)
    hides_load = reading.processes is None or None in loads
    hides_memory = reading.processes is None or (bool(own) and not own_bytes)
    load = reading.busy_percent if hides_load else min(100, sum(filter(None, loads)))
    used = reading.used_bytes if hides_memory else own_bytes
    return Metered(reading.uuid, load, used, used, reading.temperature_c, hides_load, hides_memory)
