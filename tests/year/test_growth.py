"""The campaign's verdict on growth."""

import pytest

from tests.year.growth import compare


@pytest.mark.parametrize(
    ("subject", "unit", "on_day", "is_fault"),
    [
        ("token", "keys", lambda day: day // 14, True),
        ("process node", "MiB", lambda day: 80 + day / 10, True),
        ("audit", "MiB", lambda day: day / 100, True),
        ("audit", "MiB", lambda day: day / 365, False),
        ("job", "keys", lambda day: 30 + day % 14, False),
    ],
)
def test_only_unbounded_growth_is_a_fault(subject, unit, on_day, is_fault):
    samples = [{("pc", subject, unit): on_day(day)} for day in range(365)]
    assert any(compare(samples[183:239], samples[309:])) == is_fault
