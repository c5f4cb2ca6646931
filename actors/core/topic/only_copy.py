"""After a restore or `force-epoch`, make this node the only replica of every partition.

Rules of this file:
- Each log's end moves `LEAP` beyond its old end and beyond every cursor. So no offset names a
  different record than it did in the old cluster, and every cursor continues across the gap. A
  Kafka client can commit any number, so a cursor that no log could have reached is ignored.
- A partition without a replica on this node starts empty. It is reported, as is a partition whose
  replica was still catching up.
- The grant has no session, and an epoch above all epochs in the log. The node then claims the next
  epoch.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.cluster.restore import LEAP
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.topic.port import LogState, TopicLog, Write
from actors.model import keys
from actors.model.codec import encode
from actors.model.topic import Grant

Logs = Mapping[str, LogState]  # of the partitions of which this node has a copy
_UNREACHABLE: Final = 2**52  # half of the offsets that the API can name


class OnlyCopy(NamedTuple):
    """What changes in the store and in the logs. The writes may be made more than once."""

    txns: list[Txn]
    writes: list[Write]


def logs_of(log: TopicLog) -> Logs:
    """Return the state of every copy."""
    return {partition: log.state(partition) for partition in log.partitions()}


def only_copy(view: View, node: str, logs: Logs, now_ms: int) -> OnlyCopy:
    """Return what makes a node the only copy. The view's revision has made its leap already."""
    found = OnlyCopy([], [])
    for name, partitions in _topics(view):
        ops = []
        for partition in partitions:
            key, log = keys.partition(partition), logs.get(partition, LogState())
            entry = view.get(key)
            assert entry is not None, "a topic is made with its grants"
            epoch = max(entry.record.epoch, log.promised) + 1
            ops.append((key, encode(Grant(name, epoch, view.revision, node, 0, (node,)))))
            end = _highest_offset(view, partition, log) + LEAP
            start = log.start if log.epochs else end
            state = replace(log, promised=epoch, start=start, end=end, is_whole=True)
            found.writes.append(Write(partition, state, log.end))
        found.txns.append(Txn((), tuple(ops), now_ms=now_ms))
    return found


def lacking(view: View, logs: Logs) -> list[str]:
    """Return a sentence for each topic of which the node lacks records that it knows of."""
    sentences = []
    for name, partitions in _topics(view):
        found = list(enumerate(logs.get(partition, LogState()) for partition in partitions))
        missing = [str(number) for number, log in found if not log.epochs]
        partial = [str(number) for number, log in found if log.epochs and not log.is_whole]
        for numbers, what in ((missing, "all"), (partial, "the newest")):
            if numbers:
                noun = "partitions" if len(numbers) > 1 else "partition"
                which = f"{noun} {', '.join(numbers)}"
                sentences.append(f"the topic {name} lacks {what} records of its {which}")
    return sentences


def _topics(view: View) -> list[tuple[str, list[str]]]:
    topics = [(key, e.record) for key, e in view.scan(keys.TOPICS)]
    return [
        (keys.last(key), [topic.partition_id(number) for number in range(topic.partitions)])
        for key, topic in topics
    ]


def _highest_offset(view: View, partition: str, log: LogState) -> int:
    """Without a copy or a cursor, the revision still tells how often offsets have leaped."""
    cursors = [entry.record for _, entry in view.scan(keys.cursor(partition, ""))]
    known = log.end if log.is_whole else max(log.end, (view.revision // LEAP - 1) * LEAP)
    offsets = [max(cursor.offset, cursor.end, cursor.until) for cursor in cursors]
    return max([known, *[offset for offset in offsets if offset < _UNREACHABLE]])
