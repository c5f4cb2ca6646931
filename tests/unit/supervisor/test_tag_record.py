"""When a tag counts as moved, and how often a node asks the registry."""

import pytest
from msgspec.structs import replace

from actors.core.supervisor.tag_record import TagRecord, has_moved, seen, should_ask, used_by

HOUR_MS = 3_600_000


def test_the_starts_of_other_jobs_show_when_a_tag_has_moved():
    record = seen(seen(TagRecord(), "a", 10), "b", 20)
    assert [has_moved(record, submitted_ms) for submitted_ms in (5, 15, 25)] == [True, None, False]
    assert has_moved(replace(seen(TagRecord(), "a", 10), is_pulled=True), 5) is False


@pytest.mark.limits("TAG_CHECK_EVERY_S")
@pytest.mark.parametrize(
    ("definition", "submitted_ms", "now_ms", "asks"),
    [
        pytest.param(7, 200, HOUR_MS, False, id="unchanged"),
        pytest.param(7, 200, HOUR_MS + 100, True, id="an hour later"),
        pytest.param(8, 200, 300, True, id="changed"),
        pytest.param(None, 200, 300, True, id="by hand"),
        pytest.param(None, 50, 300, False, id="another task has asked"),
        pytest.param(7, 40, 50, True, id="the clock was set back"),
    ],
)
def test_unchanged_work_asks_at_most_hourly(definition, submitted_ms, now_ms, asks):
    record = used_by(TagRecord(asked_ms=100), 7)
    assert should_ask(record, definition, submitted_ms, now_ms) == asks
