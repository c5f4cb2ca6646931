"""Find, create and delete consumer groups, whether their members are jobs or clients."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal, NamedTuple

from actors import limits
from actors.core.store.txn import Check, Op, Txn, absent, at
from actors.core.store.view import Entry, View
from actors.core.topic.topics import find_topic
from actors.errors import Busy, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.keys import Key
from actors.model.topic import Cursor, Group, Topic


class Found(NamedTuple):
    """A group as a view has it, with its topic."""

    topic: Topic
    name: str
    group: Group
    revision: int

    @property
    def key(self) -> Key[Group]:
        """The group's key."""
        return keys.group(self.topic.id, self.name)

    @property
    def unchanged(self) -> Check:
        """The check that the group is as it was found."""
        return at(self.key, self.revision)

    def cursor_key(self, number: int) -> Key[Cursor]:
        """Return the key of its cursor in a partition."""
        return keys.cursor(self.topic.partition_id(number), self.name)

    def cursor(self, view: View, number: int) -> Entry[Cursor]:
        """Return its cursor in a partition, from the view that it was found in."""
        entry = view.get(self.cursor_key(number))
        assert entry is not None, "a group has a cursor in each partition"
        return entry

    def event(self, what: str, **data: object) -> EventDraft:
        """Return an event about it."""
        named = {"topic": self.group.topic, "group": self.name}
        return EventDraft(f"jobd:stream:{what}", self.key, named | data)


def find_group(view: View, topic_name: str, name: str) -> Found:
    """Return the group of a name. Raises NotFound."""
    topic = find_topic(view, topic_name)
    entry = view.get(keys.group(topic.id, name))
    if entry is None:
        raise NotFound(
            f"the topic {topic_name} has no group {name[:128]!r}",
            remedy=f"`jobctl stream groups {topic_name}` shows its groups",
        )
    return Found(topic, name, entry.record, entry.revision)


def group_at(view: View, key: str) -> Found | None:
    """Return the group of a key; None when it is deleted, or its topic is."""
    entry = view.get(key) if keys.is_under(key, keys.GROUPS) else None
    topic = view.get(keys.topic(entry.record.topic)) if entry is not None else None
    if entry is None or topic is None:
        return None
    found = Found(topic.record, keys.last(key), entry.record, entry.revision)
    return found if found.key == key else None


def groups_named(view: View, name: str) -> list[Found]:
    """Return the groups of this name in all topics."""
    groups = (group_at(view, keys.group(e.record.id, name)) for _, e in view.scan(keys.TOPICS))
    return [found for found in groups if found is not None]


def create_group(
    view: View,
    topic_name: str,
    topic: Topic,
    name: str,
    kind: Literal["jobs", "clients"],
    offsets: Mapping[int, int],
    now_ms: int,
    *,
    is_placed: bool = True,
) -> Txn:
    """Return the transaction that makes a group with its cursors, unless there is one.

    `offsets` were resolved for `topic` (`start.py`). Unless the group `is_placed` there, its
    cursors count as never committed. Raises Busy; NotFound when the topic is deleted.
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
    ops: list[Op] = [(key, encode(Group(kind, now_ms, topic_name, changed_ms=now_ms)))]
    for number in range(topic.partitions):
        cursor = Cursor(offsets[number], now_ms if is_placed else 0)
        ops.append((keys.cursor(topic.partition_id(number), name), encode(cursor)))
    data = {"topic": topic_name, "group": name, "kind": kind}
    told = EventDraft("jobd:stream:group_created", key, data)
    return Txn((absent(key), at(topic_key, entry.revision)), tuple(ops), (told,), now_ms=now_ms)


def _too_many(what: str) -> Busy:
    return Busy(f"the cluster would have more than {what}", remedy="delete a group")


def delete_group(view: View, key: Key[Group], reason: str, now_ms: int) -> Txn:
    """Return the transaction that deletes a group with its cursors; its topic may be gone."""
    entry = view.get(key)
    assert entry is not None, "the caller has found it"
    _, topic_id, name = key.split("/")
    gone: list[str] = [key]
    for number in range(limits.TOPIC_PARTITIONS):
        cursor = keys.cursor(Topic(topic_id, 0, 0).partition_id(number), name)
        if view.get(cursor) is None:
            break
        gone.append(cursor)
    data = {"topic": entry.record.topic, "group": name, "reason": reason}
    told = EventDraft("jobd:stream:group_deleted", key, data)
    ops = tuple([(each, None) for each in gone])
    return Txn((at(key, entry.revision),), ops, (told,), now_ms=now_ms)
