"""Decide whether retention has removed records of a period that reaches up to now."""

from __future__ import annotations

from actors.core.topic.requests import Located
from actors.model.topic import Topic


def has_lost_since(topic: Topic, since_ms: int, first: Located, *, start: int, now_ms: int) -> bool:
    """`first` is the period's first kept record, in a partition that begins at `start`."""
    if start == 0:
        return False
    if first.removed_ms is not None:
        return first.removed_ms >= since_ms
    # The owner never had the removed records, so they could be as new as retention allows.
    if first.offset > start:
        return False
    if topic.retention_ms and not topic.retention_bytes:
        return since_ms < now_ms - topic.retention_ms
    return True
