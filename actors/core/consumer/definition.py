"""Create the consumer group of a stream trigger.

Rules of this file:
- If the topic exists, the transaction that defines the trigger creates the group at its start
  position. A topic that is created later, or recreated, is read from its beginning.
- A group outlives its trigger, and the group's next trigger continues from its cursors.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.records.names import similar_name
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.core.topic.groups import create_group
from actors.errors import Conflict
from actors.model import keys
from actors.model.notice import Notice
from actors.model.spec_warning import SpecWarning
from actors.model.topic import Topic
from actors.model.trigger import StreamSource

_TYPO_SIMILARITY: Final = 0.8


class Starts(NamedTuple):
    """The offset at which a new group starts in each partition of a topic."""

    topic: Topic
    offsets: Mapping[int, int]


def check_group(view: View, topic_name: str, name: str) -> bool:
    """Return whether a topic has a group of jobs. Raises Conflict for a group of clients."""
    topic = view.get(keys.topic(topic_name))
    group = view.get(keys.group(topic.record.id, name)) if topic is not None else None
    if group is not None and group.record.kind != "jobs":
        raise Conflict(
            f"{name} is already a client group of the topic {topic_name}",
            remedy="choose another group, or delete the existing one",
        )
    return group is not None


def with_group(view: View, txn: Txn, source: StreamSource | None, starts: Starts | None) -> Txn:
    """Return a trigger's definition with the creation of its group. Raises Conflict, Busy."""
    if source is None or check_group(view, source.topic, source.group) or starts is None:
        return txn
    topic, offsets = starts
    made = create_group(view, source.topic, topic, source.group, "jobs", offsets, txn.now_ms)
    return replace(
        txn,
        checks=txn.checks + made.checks,
        ops=txn.ops + made.ops,
        events=txn.events + made.events,
    )


def late_group(view: View, claim_key: str, now_ms: int) -> Txn | None:
    """Return the creation of a trigger's group in a topic that came later. Raises Busy."""
    _, topic_name, name = claim_key.split("/")
    claim, topic = view.get(claim_key), view.get(keys.topic(topic_name))
    if claim is None or topic is None or view.get(keys.group(topic.record.id, name)) is not None:
        return None
    offsets = dict.fromkeys(range(topic.record.partitions), 0)
    made = create_group(view, topic_name, topic.record, name, "jobs", offsets, now_ms)
    return replace(made, checks=(*made.checks, at(claim_key, claim.revision)))


def waits_for(view: View, source: StreamSource) -> str:
    """Return why a trigger has no group to read by, "" if it has one."""
    if view.get(keys.topic(source.topic)) is None:
        return f"there is no topic {source.topic} yet"
    try:
        return (
            ""
            if check_group(view, source.topic, source.group)
            else "its group has not been created yet"
        )
    except Conflict as error:
        return error.message


def stream_warnings(view: View, name: str, source: StreamSource | None) -> list[SpecWarning]:
    """Warn of a missing topic that looks like a typo. Otherwise its first record will create it."""
    if source is None or view.get(keys.topic(source.topic)) is not None:
        return []
    if not (remedy := similar_name(view, "topic", source.topic, least=_TYPO_SIMILARITY)):
        return []
    notice = Notice("missing_reference", f"{name} waits, because {waits_for(view, source)}", remedy)
    return [SpecWarning("$.trigger.stream.topic", notice)]
