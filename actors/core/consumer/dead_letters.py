"""Dead letters: records that a group could not process, kept in a separate topic.

Rules of this file:
- The cursor passes a record only after it is copied, under an id made of its group, partition and
  offset. A repeated copy is recognised as long as the first copy is kept. The id changes when the
  group is reset or recreated, because the first copy may have been redriven by then.
- A redrive copies nothing. The group gets a cursor in its dead-letter topic and may read up to that
  topic's current end. So other groups see no record twice, repeating a redrive adds nothing, and a
  record that fails again becomes a new dead letter after that end.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.consumer.consumer import Consumer
from actors.core.consumer.definition import check_group
from actors.core.store.txn import Txn, at, merged
from actors.core.store.view import View
from actors.core.topic.batch import Record, encode, with_id
from actors.core.topic.groups import create_group
from actors.core.topic.requests import Described, Produce
from actors.core.topic.unprocessed import note_expired
from actors.errors import Conflict, NotFound
from actors.model import codec, keys
from actors.model.cause import Cause
from actors.model.event import EventDraft
from actors.model.topic import Cursor, Topic
from actors.model.trigger import StreamSource

_PREFIX: Final = "jobd-dlq-"
_ORIGIN: Final = tuple([_PREFIX + name for name in ("topic", "partition", "offset")])


class Failure(NamedTuple):
    """Why the record at an offset is given up. One that is part of a loop has had no `job`."""

    offset: int
    reason: str
    detail: str
    job: str
    attempts: int
    cause: Cause | None


def dead_letter(consumer: Consumer, failure: Failure, record: Record, into: Topic) -> Produce:
    """Return the request that copies a record. One that was redriven keeps its origin."""
    told = {
        "topic": consumer.topic_name,
        "partition": consumer.partition,
        "offset": record.offset,
        "group": consumer.group,
        "reason": failure.reason,
        "detail": failure.detail,
        "job": failure.job,
        "attempts": failure.attempts,
    }
    added: dict[str, bytes | None] = {_PREFIX + name: str(told[name]).encode() for name in told}
    if consumer.is_redrive:
        added |= {name: value for name, value in record.headers if name in _ORIGIN}
    own = [header for header in record.headers if header[0] not in added]
    headers = (*own[: limits.TOPIC_BATCH_HEADERS - len(added)], *added.items())
    id_ = f"{consumer.group}/{consumer.group_version}/{consumer.partition_id}/{record.offset}"
    batch = with_id(encode([record._replace(headers=headers)]), id_, b"")
    return Produce(
        into.partition_id(consumer.partition % into.partitions), batch, must_be_kept=True
    )


def redriven_source(view: View, topic_name: str, group: str) -> StreamSource:
    """Return the source whose dead letters a redrive reads. Raises NotFound, Conflict."""
    claim = view.get(keys.consumer(topic_name, group))
    trigger = view.get(keys.trigger(claim.record)) if claim is not None else None
    if trigger is None:
        raise NotFound(
            f"no trigger reads the topic {topic_name[:80]!r} as the group {group[:80]!r}",
            remedy="`jobctl trigger list` shows the topics and groups of triggers",
        )
    source = trigger.record.stream
    assert source is not None, "a trigger holds a group only while it reads a topic"
    if (other := view.get(keys.consumer(source.dead_letters, group))) is not None:
        raise Conflict(
            f"the trigger {other.record} reads {source.dead_letters} as the group {group}",
            remedy="give that trigger another group",
        )
    return source


def redrive(
    view: View, source: StreamSource, topic: Topic, bounds: Mapping[int, Described], now_ms: int
) -> Txn | None:
    """Return the transaction that has a group read its dead letters up to their ends.

    None when it may already. Raises Conflict, NotFound, Busy.
    """
    name, group = source.dead_letters, source.group
    by_key = {keys.cursor(topic.partition_id(n), group): each for n, each in bounds.items()}
    cursors = {key: Cursor(each.start, now_ms) for key, each in by_key.items()}
    if check_group(view, name, group):
        entries = {key: entry for key in by_key if (entry := view.get(key)) is not None}
        cursors = {key: entry.record for key, entry in entries.items()}
        txn = Txn(tuple([at(key, entry.revision) for key, entry in entries.items()]), ())
    else:
        starts = {number: each.start for number, each in bounds.items()}
        txn = create_group(view, name, topic, group, "jobs", starts, now_ms)
        passed = {topic.partition_id(number): start for number, start in starts.items()}
        txn = merged(now_ms, txn, note_expired(view, source, passed, now_ms))
    moved = {
        key: codec.encode(replace(cursor, until=by_key[key].end))
        for key, cursor in cursors.items()
        if by_key[key].end > max(cursor.until, cursor.offset)
    }
    if not moved:
        return None
    data = {"topic": source.topic, "group": group, "dead_letters": name}
    told = EventDraft("jobd:stream:redriven", keys.group(topic.id, group), data)
    ops = tuple((dict(txn.ops) | moved).items())
    return Txn(txn.checks, ops, (*txn.events, told), now_ms=now_ms)
