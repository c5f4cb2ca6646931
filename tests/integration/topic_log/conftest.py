"""Appending to a topic log as an owner would."""

from __future__ import annotations

from actors.core.topic.batch import Record, decode, encode, placed, with_id
from actors.core.topic.port import LogState, TopicLog, Write
from tests.unit.topic_log.model import read_all

Pair = tuple[bytes | None, bytes | None]


def appending(log: TopicLog, partition: str, *pairs: Pair) -> Write:
    """Return the write of one batch of keys and values. A record's timestamp is its offset."""
    start, base = log.state(partition).start, log.state(partition).end
    records = [Record(0, base + n, key, value) for n, (key, value) in enumerate(pairs)]
    batch = placed(with_id(encode(records), str(base), b""), base, 1)
    return Write(partition, LogState(1, ((1, 0),), start, base + len(pairs), True), base, batch)


def append(log: TopicLog, partition: str, *pairs: Pair, now_ms: int = 1) -> None:
    log.write([appending(log, partition, *pairs)], now_ms)


def trim(log: TopicLog, partition: str, start: int) -> None:
    end = log.state(partition).end
    log.write([Write(partition, LogState(1, ((1, 0),), start, end, True), end)], 1)


def pairs_of(log: TopicLog, partition: str) -> dict[int, Pair]:
    """Return the keys and values of a copy by their offsets."""
    records = decode(read_all(log, partition), log.state(partition).start)
    return {record.offset: (record.key, record.value) for record in records}
