"""An owner that never had the removed records judges a period by the topic's retention."""

from __future__ import annotations

import pytest

from actors.core.topic.period import has_lost_since
from actors.core.topic.requests import Located
from actors.model.topic import Topic


@pytest.mark.parametrize(
    ("since_ms", "first", "start", "retention_bytes", "has_lost"),
    [
        (0, Located(0), 0, 0, False),
        (899, Located(5), 5, 0, True),
        (900, Located(5), 5, 0, False),
        (899, Located(6), 5, 0, False),
        (950, Located(5), 5, 1, True),
        (950, Located(5, removed_ms=950), 5, 0, True),
        (51, Located(5, removed_ms=50), 5, 1, False),
    ],
)
def test_a_period(since_ms, first, start, retention_bytes, has_lost):
    topic = Topic("t", 1, 0, retention_ms=100, retention_bytes=retention_bytes)
    assert has_lost_since(topic, since_ms, first, start=start, now_ms=1_000) == has_lost
