"""Compute the lag of consumer groups, with one `Describe` per partition for all of its groups."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from actors.core.store.view import View
from actors.core.topic.requests import Describe, Described, Lag
from actors.model import keys
from actors.model.topic import Cursor, Topic


def cursors_of(view: View, topic: Topic, number: int, names: Iterable[str]) -> dict[str, Cursor]:
    """Return the cursors of groups in a partition, without those of groups that are deleted."""
    partition = topic.partition_id(number)
    entries = {name: view.get(keys.cursor(partition, name)) for name in names}
    return {name: entry.record for name, entry in entries.items() if entry is not None}


def describe(topic: Topic, number: int, cursors: Mapping[str, Cursor]) -> Describe:
    """Return the question for the lag of these cursors."""
    offsets = {cursor.offset for cursor in cursors.values()}
    return Describe(topic.partition_id(number), tuple(sorted(offsets)))


def lags_of(cursors: Mapping[str, Cursor], asked: Describe, answer: Described) -> dict[str, Lag]:
    """Return the lag of each group in a partition."""
    by_offset = dict(zip(asked.offsets, answer.lags, strict=True))
    return {name: by_offset[cursor.offset] for name, cursor in cursors.items()}


def total(lags: Collection[Lag]) -> Lag:
    """Return the lag over several partitions: all their records, and the age of the oldest."""
    return Lag(sum(lag.records for lag in lags), max(lag.age_ms for lag in lags))
