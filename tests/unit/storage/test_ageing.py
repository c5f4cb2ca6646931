"""What is kept for days outlives a clock that is wrong for a moment, or on one machine."""

from __future__ import annotations

from typing import ClassVar

import pytest

from actors.core.history.history import Batch, Position
from actors.core.history.history_port import Write
from actors.core.timing.ageing import Ageing
from actors.history.store import HistoryWriter
from actors.runtime.hosts.sim_host import SimClock, SimHost

DAY_MS = 24 * 3_600_000
YEARS_MS = 73 * 365 * DAY_MS


def test_a_leap_makes_nothing_older() -> None:
    clock = SimClock()
    ageing = Ageing(clock)
    began_ms = ageing.now_ms()
    for step_ms, elapsed_s in ((YEARS_MS, 10), (YEARS_MS + 3_600_000, 20), (0, 30)):
        clock.step_ms, clock.elapsed_s = step_ms, elapsed_s
        assert ageing.now_ms() == began_ms + elapsed_s * 1000
    clock.step_ms = -3_600_000  # back, it is younger, if anything
    assert ageing.now_ms() <= began_ms + 30_000


def test_the_nights_of_a_sleeping_machine_do_not_add_up() -> None:
    clock = SimClock()
    ageing = Ageing(clock)
    ageing.now_ms()
    for _ in range(365):
        clock.step_ms += DAY_MS // 2
        assert DAY_MS // 2 <= clock.now_ms() - ageing.now_ms() <= DAY_MS
        clock.elapsed_s += 12 * 3600


@pytest.mark.parametrize(("leap_ms", "ignored_ms"), [(21 * DAY_MS, 0), (YEARS_MS, YEARS_MS)])
def test_a_leap_counts_after_a_day_unless_no_sleep_is_that_long(leap_ms, ignored_ms) -> None:
    clock = SimClock()
    ageing = Ageing(clock)
    ageing.now_ms()
    clock.step_ms = leap_ms
    for hours, behind_ms in ((0, leap_ms), (23, leap_ms), (24, ignored_ms)):
        clock.elapsed_s = hours * 3600
        assert clock.now_ms() - ageing.now_ms() == behind_ms


def test_a_corrected_leap_does_not_make_a_later_sleep_count_early() -> None:
    clock = SimClock()
    ageing = Ageing(clock)
    for hours, days_ahead in ((0, 0), (1, 1), (2, 300), (3, 1), (25, 22), (26, 22)):
        clock.elapsed_s, clock.step_ms = hours * 3600, days_ahead * DAY_MS
        ageing.now_ms()
    assert ageing.leapt_ms == 21 * DAY_MS


class _Store:
    """A history that notes by what time it was retained."""

    retained: ClassVar[list[int]] = []

    def write(self, batch: Batch) -> Position:
        return batch.position

    def retain(self, now_ms: int) -> None:
        self.retained.append(now_ms)


def test_history_grows_old_by_what_the_node_says() -> None:
    host = SimHost(1)
    host.spawn(lambda: HistoryWriter(_Store()), "/writer")  # type: ignore[arg-type]
    host.run_for(90)
    assert _Store.retained == []
    host.call("/writer", Write(Batch(Position(0), Position(1), ()), 12_345))
    host.run_for(60)
    assert _Store.retained == [12_345]
