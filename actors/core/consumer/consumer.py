"""The stored state of a stream trigger's consumer group in one partition."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.topic import Cursor, Span, Topic, partition_number
from actors.model.trigger import StreamSource, TriggerRecord

_ENDLESS: Final = 2**63


class Consumer(NamedTuple):
    """The cursor at `key`, its topic, and the trigger that reads by it, if there is one."""

    key: str
    revision: int
    cursor: Cursor
    topic_name: str
    topic: Topic
    partition_id: str
    group: str
    group_version: str  # changes when the group is reset, or deleted and made again
    trigger_key: str
    trigger: Entry[TriggerRecord] | None

    @property
    def partition(self) -> int:
        """The partition's number."""
        return partition_number(self.partition_id)

    @property
    def source(self) -> StreamSource | None:
        """What its trigger reads."""
        return self.trigger.record.stream if self.trigger is not None else None

    @property
    def is_redrive(self) -> bool:
        """Whether it reads its trigger's dead letters."""
        return self.source is not None and self.source.topic != self.topic_name

    @property
    def until(self) -> int:
        """The offset up to which it reads."""
        return self.cursor.until if self.is_redrive else _ENDLESS


def consumer_at(view: View, key: str) -> Consumer | None:
    """Return the consumer of a cursor's key; None for a group of clients or a deleted topic."""
    _, partition_id, group_name = key.split("/")
    entry = view.get(key) if keys.is_under(key, keys.CURSORS) else None
    grant = view.get(keys.partition(partition_id))
    if entry is None or grant is None:
        return None
    topic_name = grant.record.topic
    topic = view.get(keys.topic(topic_name))
    assert topic is not None, "a topic goes with its partitions"
    group = view.get(keys.group(topic.record.id, group_name))
    if group is None or group.record.kind != "jobs":
        return None
    name = trigger_of(view, topic_name, group_name)
    trigger_key = keys.trigger(name)
    trigger = view.get(trigger_key) if name else None
    version = f"{group.record.created_ms}.{group.record.generation}"
    where = (topic_name, topic.record, partition_id, group_name, version)
    return Consumer(key, entry.revision, entry.record, *where, trigger_key, trigger)


def trigger_of(view: View, topic_name: str, group: str) -> str:
    """Return the trigger that reads a topic, or its own dead letters, as this group, or ""."""
    for name in (topic_name, topic_name.removesuffix(StreamSource("", group).dead_letters)):
        if (claim := view.get(keys.consumer(name, group))) is not None:
            return claim.record
    return ""


def consumers_of(view: View, source: StreamSource) -> Iterator[Consumer]:
    """Yield a source's consumers: in its topic, then in that of its dead letters."""
    for name in (source.topic, source.dead_letters):
        topic = view.get(keys.topic(name))
        for number in range(topic.record.partitions if topic is not None else 0):
            assert topic is not None, "it has partitions"
            found = consumer_at(view, keys.cursor(topic.record.partition_id(number), source.group))
            if found is not None:
                yield found


def with_spans(cursor: Cursor, spans: Iterable[Span], end: int, now_ms: int) -> Cursor:
    """Return the cursor that has taken all below `end`, and processed all of it but the spans."""
    left = tuple(sorted(spans, key=lambda span: span.offset))
    offset = left[0].offset if left else end
    return replace(cursor, offset=offset, updated_ms=now_ms, end=end, spans=left)
