"""Making and deleting a group, of jobs or of clients. A group has a cursor in each partition."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, Literal

from actors import limits
from actors.core.store.txn import Txn, absent, at
from actors.core.topic.topics import find_topic
from actors.core.view import View
from actors.errors import Busy, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.topic import Cursor, Group, Topic

__all__ = ["GROUP_NAME", "create_group", "delete_group"]

GROUP_NAME: Final = r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}"


def create_group(
    view: View,
    topic_name: str,
    topic: Topic,
    name: str,
    kind: Literal["jobs", "clients"],
    offsets: Mapping[int, int],
    now_ms: int,
) -> Txn:
    """Return the transaction that makes a group with its cursors, unless there is one.

    `offsets` were resolved for `topic` (`start.py`). Raises Busy; NotFound when it is deleted.
    """
    if find_topic(view, topic_name).id != topic.id:
        raise NotFound(f"the topic {topic_name!r} has just been deleted")
    if view.count("group") >= limits.GROUPS:
        raise _too_many(f"{limits.GROUPS} groups (GROUPS)")
    if view.count("cursor") + topic.partitions > limits.CURSORS:
        raise _too_many(f"{limits.CURSORS} cursors (CURSORS)")
    key, topic_key = keys.group(topic.id, name), keys.topic(topic_name)
    entry = view.get(topic_key)
    assert entry is not None, "it was found"
    ops = [(key, encode(Group(kind, now_ms, topic_name, changed_ms=now_ms)))]
    for number in range(topic.partitions):
        cursor = Cursor(offsets[number], now_ms)
        ops.append((keys.cursor(topic.partition_id(number), name), encode(cursor)))
    data = {"topic": topic_name, "group": name, "kind": kind}
    told = EventDraft("jobd:stream:group_created", key, data)
    return Txn((absent(key), at(topic_key, entry.revision)), tuple(ops), (told,), now_ms=now_ms)


def _too_many(what: str) -> Busy:
    return Busy(f"the cluster would have more than {what}", remedy="delete a group")


def delete_group(view: View, key: str, reason: str, now_ms: int) -> Txn:
    """Return the transaction that deletes a group with its cursors; its topic may be gone."""
    entry = view.get(key)
    assert entry is not None, "the caller has found it"
    _, topic_id, name = key.split("/")
    gone = [key]
    for number in range(limits.TOPIC_PARTITIONS):
        cursor = keys.cursor(Topic(topic_id, 0, 0).partition_id(number), name)
        if view.get(cursor) is None:
            break
        gone.append(cursor)
    data = {"topic": entry.noun.topic, "group": name, "reason": reason}
    told = EventDraft("jobd:stream:group_deleted", key, data)
    ops = tuple([(each, None) for each in gone])
    return Txn((at(key, entry.revision),), ops, (told,), now_ms=now_ms)
