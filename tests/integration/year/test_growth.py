"""The campaign's verdict on growth."""

from types import ModuleType

import pytest

from actors.core.store.view import Change
from tests.integration.year.census import bytes_by_holder
from tests.integration.year.growth import compare

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("subject", "unit", "on_day", "is_fault"),
    [
        ("token", "keys", lambda day: day // 14, True),
        ("process node", "MiB", lambda day: 80 + day / 10, True),
        ("objects", "KiB", lambda day: 40_000 + 2 * day, True),
        ("objects", "KiB", lambda day: 40_000 + 20 * (day % 14), False),
        ("audit", "MiB", lambda day: day / 100, True),
        ("audit", "MiB", lambda day: day / 365, False),
        ("job", "keys", lambda day: 30 + day % 14, False),
    ],
)
def test_only_unbounded_growth_is_a_fault(subject, unit, on_day, is_fault):
    samples = [{("pc", subject, unit): on_day(day)} for day in range(365)]
    assert any(compare(samples[183:239], samples[309:])) == is_fault


def test_the_census_finds_the_holder_of_untracked_objects_and_counts_garbage():
    feed, garbage = ModuleType("feed"), [bytes(2_000_000)]
    feed.ring = [Change(1, "k" * 1_000_000, deleted=False)]
    sizes = bytes_by_holder(feed, [feed, garbage])
    assert sizes["feed.ring"] == pytest.approx(1_000_000, abs=1000)
    assert sizes["unreachable list"] == pytest.approx(2_000_000, abs=1000)
