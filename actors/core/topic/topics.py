"""Create, change and delete topics."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from msgspec.structs import replace

from actors import limits
from actors.core.store.txn import Op, Txn, absent, at
from actors.core.store.view import Entry, View
from actors.core.topic.grants import first_grant
from actors.errors import Busy, Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.topic import Topic


def find_topic(view: View, name: str) -> Topic:
    """Return the topic of a name. Raises NotFound."""
    entry = view.get(keys.topic(name))
    if entry is None:
        raise NotFound(
            f"there is no topic {name[:80]!r}",
            remedy="`jobctl stream list` lists the topics, and `jobctl stream create` creates one",
        )
    return entry.record


def is_awaited(view: View, name: str) -> bool:
    """Return whether a trigger waits for a missing topic, which its first record then creates."""
    if view.get(keys.topic(name)) is not None:
        return False
    return next(view.scan(keys.consumer(name, "")), None) is not None


def new_topic(id_: str, settings: Mapping[str, Any], now_ms: int) -> Topic:
    """Return a topic with these fields. By default a compacted one has no retention."""
    topic = Topic(id_, 1, now_ms)
    return replace(replace(topic, retention_ms=0) if settings.get("compact") else topic, **settings)


def check_room(view: View, partitions: int) -> None:
    """Raise Busy unless the cluster can have this many more partitions."""
    if view.count("partition") + partitions > limits.PARTITIONS:
        raise Busy(
            f"the cluster would have more than {limits.PARTITIONS} partitions (PARTITIONS)",
            remedy="delete a topic, or ask for fewer partitions",
        )


def create_topic(view: View, voters: Sequence[str], name: str, topic: Topic) -> Txn:
    """Return the transaction that makes a topic and grants its partitions. Raises Busy."""
    check_room(view, topic.partitions)
    key = keys.topic(name)
    ops: list[Op] = [(key, encode(topic))]
    for partition in map(topic.partition_id, range(topic.partitions)):
        grant = first_grant(view, voters, name, partition)
        ops.append((keys.partition(partition), encode(grant)))
    told = EventDraft("jobd:stream:created", key, {"topic": name, "partitions": topic.partitions})
    return Txn((absent(key),), tuple(ops), (told,), now_ms=topic.created_ms)


def change_topic(
    name: str, entry: Entry[Topic], settings: Mapping[str, Any], now_ms: int
) -> Txn | None:
    """Return the transaction that sets these fields of a topic, None if it has them.

    Raises Conflict for another number of partitions.
    """
    topic = entry.record
    changed, key = replace(topic, **settings), keys.topic(name)
    if changed.partitions != topic.partitions:
        raise Conflict(
            f"the number of partitions can't change: the topic {name} has {topic.partitions}",
            remedy=(
                "create another topic: changing the number would send keys to different partitions"
            ),
        )
    if changed == topic:
        return None
    told = EventDraft("jobd:stream:changed", key, {"topic": name})
    return Txn((at(key, entry.revision),), ((key, encode(changed)),), (told,), now_ms=now_ms)


def delete_topic(view: View, name: str, now_ms: int) -> Txn:
    """Return the transaction that deletes a topic; each node then removes its copies.

    Raises NotFound.
    """
    topic, key = find_topic(view, name), keys.topic(name)
    entry = view.get(key)
    assert entry is not None, "it was found"
    gone = [key, *[keys.partition(topic.partition_id(n)) for n in range(topic.partitions)]]
    told = EventDraft("jobd:stream:deleted", key, {"topic": name})
    ops = tuple([(each, None) for each in gone])
    return Txn((at(key, entry.revision),), ops, (told,), now_ms=now_ms)
