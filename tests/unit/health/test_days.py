"""Which schedules have their skipped and failed days listed."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest

from actors.core.health.days import runs_at_most_daily
from actors.model.recurrence import Dst, Recurrence
from actors.model.schedule import Schedule, Target


@pytest.mark.parametrize(
    ("cron", "expected"), [("30 2 * * *", True), ("0 9 * * 1", True), ("0 9,21 * * *", False)]
)
def test_a_daily_schedule_stays_daily_when_the_clocks_repeat_its_time(cron, expected):
    when = Recurrence(cron=(cron,), timezone="Europe/Berlin", dst=Dst(overlap="both"))
    schedule = Schedule(
        recurrence=when, target=Target("job", "etl"), created_ms=0, principal="me", cursor_ms=0
    )
    before_the_change_ms = int(datetime(2026, 10, 23, tzinfo=UTC).timestamp() * 1000)
    assert runs_at_most_daily("etl", schedule, before_the_change_ms) == expected
