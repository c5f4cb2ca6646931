"""Counting the times of a span finds as many as looking at each."""

from __future__ import annotations

from itertools import takewhile

import pytest
from hypothesis import example
from hypothesis import strategies as st

from actors.core.recurrence.count import count_times
from actors.core.recurrence.times import nominal_times
from actors.core.recurrence.zone import stretch_at
from actors.model.recurrence import Dst, Recurrence
from tests.support.properties import examples, given
from tests.unit.schedule.scheduled import at

DAY_MS = 86_400_000
ZONES = ["UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Asia/Kolkata"]
EXPRESSIONS = st.tuples(
    st.sampled_from(["0", "*/15", "5,35", "59", "10-20/5"]),
    st.sampled_from(["*", "*/2", "2", "1-3", "0", "23", "3,14"]),
    st.sampled_from(["* {} *", "1 {} *", "*/2 {} *", "15 {} mon", "L {} *", "15W {} *"])
    | st.sampled_from(["* {} 1-5", "* {} 5#2", "* {} friL", "? {} sun,3"]),
    st.sampled_from(["*", "3,10,11", "*/2"]),
).map(lambda parts: f"{parts[0]} {parts[1]} {parts[2].format(parts[3])}")


@pytest.mark.parametrize(
    ("days", "count"), [("L * *", 2), ("15W * *", 3), ("* * 5#2", 3), ("* * friL", 2)]
)
def test_of_days_that_depend_on_the_month(days: str, count: int) -> None:
    recurrence = Recurrence(cron=(f"0 9 {days}",))
    after_ms, until_ms = at("2027-01-01T00:00:00Z"), at("2027-03-20T00:00:00Z")
    assert count_times(recurrence, "x", after_ms, until_ms) == count


@pytest.mark.slow
@examples(150)
@given(
    cron=st.lists(EXPRESSIONS, min_size=1, max_size=3),
    zone=st.sampled_from(ZONES),
    dst=st.builds(
        Dst, st.sampled_from(["shift", "skip"]), st.sampled_from(["first", "last", "both"])
    ),
    before_ms=st.integers(0, 3 * DAY_MS),
    span_ms=st.integers(0, 5 * DAY_MS),
)
@example(["30 2 * * *"], "Europe/Berlin", Dst("shift", "both"), DAY_MS, 2 * DAY_MS)
@example(["0 2 ? * sun,3"], "Europe/Berlin", Dst("shift", "last"), 1001, 1001)
def test_around_a_change_of_the_clock(
    cron: list[str], zone: str, dst: Dst, before_ms: int, span_ms: int
) -> None:
    recurrence = Recurrence(cron=tuple(cron), timezone=zone, dst=dst)
    change_s = min(stretch_at(zone, 1_780_000_000).end_s, 1_800_000_000)
    after_ms = change_s * 1000 - before_ms
    until_ms = after_ms + span_ms
    each = takewhile(lambda found: found <= until_ms, nominal_times(recurrence, "x", after_ms))
    assert count_times(recurrence, "x", after_ms, until_ms) == len(list(each))


@pytest.mark.slow
@given(st.integers(1, 10**6), st.integers(0, 10**7), st.integers(0, 10**7), st.integers(0, 10**7))
def test_of_an_interval(every_ms: int, anchor_ms: int, after_ms: int, span_ms: int) -> None:
    recurrence = Recurrence(every_ms=every_ms * 1000, anchor_ms=anchor_ms)
    until_ms = after_ms + span_ms
    each = takewhile(lambda found: found <= until_ms, nominal_times(recurrence, "x", after_ms))
    assert count_times(recurrence, "x", after_ms, until_ms) == len(list(each))
