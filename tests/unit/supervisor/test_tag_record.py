"""When a tag counts as moved, and how often a node asks the registry."""

import pytest
from msgspec.structs import replace

from actors.core.supervisor.tag_record import (
    TagRecord,
    has_moved,
    is_deprived,
    pulled,
    seen,
    should_ask,
    used_by,
)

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


@pytest.mark.parametrize(
    ("before_id", "image_id", "told"),
    [
        pytest.param("", "b", [7], id="a removed image is replaced"),
        pytest.param("", "a", [], id="a removed image returns"),
        pytest.param("a", "b", [], id="a job has asked for the newest"),
    ],
)
def test_each_definition_hears_once_that_its_image_was_replaced(before_id, image_id, told):
    record = pulled(used_by(pulled(TagRecord(), "", "a", 10), 7), before_id, image_id, 20)
    assert (record.image_id, record.is_pulled, record.asked_ms) == (image_id, True, 20)
    assert [each for each in (7, 8, None) if is_deprived(record, each)] == told
    assert is_deprived(pulled(record, "", "c", 30), 7) == (not before_id)
    assert not is_deprived(used_by(record, 7), 7)
