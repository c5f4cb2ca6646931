"""What a topic log must hold, as lists; random changes of both; and their comparison."""

from __future__ import annotations

import random
from typing import NamedTuple

from actors.core.topic.batch import Record, decode, encode, header, headers, placed, with_id
from actors.core.topic.port import Backlog, LogState, TopicLog, Write

PARTITIONS = ("a-000", "a-001", "b-000")
ALL = 1 << 62


class Held(NamedTuple):
    """A copy: its state, and each batch with the time at which it was appended."""

    state: LogState = LogState()
    batches: tuple[tuple[bytes, int], ...] = ()

    def records(self) -> list[Record]:
        return decode(b"".join([batch for batch, _ in self.batches]), self.state.start)


Model = dict[str, Held]


def written(model: Model, write: Write, now_ms: int) -> Model:
    batches = [
        each
        for each in model.get(write.partition, Held()).batches
        if header(each[0]).end <= write.base
    ]
    at = 0
    for found in headers(write.batches):
        batches.append((write.batches[at : at + found.size], now_ms))
        at += found.size
    kept = [each for each in batches if header(each[0]).end > write.state.start]
    return {**model, write.partition: Held(write.state, tuple(kept))}


def random_batch(rng: random.Random, base: int, epoch: int) -> bytes:
    records = [
        Record(
            0,
            rng.randrange(1000) + base % 1000 * 10,
            rng.choice((None, b"a", b"b", b"c", rng.randbytes(1))),
            None if rng.random() < 0.2 else rng.randbytes(rng.choice((1, 20, 300))),
        )
        for _ in range(rng.randint(1, 4))
    ]
    batch = encode(records, gzip=rng.random() < 0.1)
    if rng.random() < 0.7:
        batch = with_id(batch, str(rng.random()), b"")
    return placed(batch, base, epoch)


def random_write(rng: random.Random, model: Model, *, floor: int = 0) -> Write:
    """Append, often; cut the end (not below `floor`), move the start, leap, or only promise."""
    partition = rng.choice(PARTITIONS)
    state, batches = model.get(partition, Held())
    bounds = [state.end, *[max(header(batch).base, state.start) for batch, _ in batches]]
    base, start, kind = state.end, state.start, rng.random()
    if kind < 0.12:
        base = rng.choice([each for each in bounds if each >= min(floor, state.end)])
    elif kind < 0.22:
        start = rng.choice(bounds)
    elif kind < 0.26:
        base += rng.choice((3, 1 << 32))
    end, new, epoch = base, b"", state.promised + (rng.random() < 0.1)
    for _ in range(rng.choice((0, 1, 1, 2, 3))):
        batch = random_batch(rng, end + (rng.random() < 0.05), epoch)
        end, new = header(batch).end, new + batch
    return Write(partition, LogState(epoch, ((epoch, base),), start, end, True), base, new)


def read_all(log: TopicLog, partition: str, max_bytes: int = ALL) -> bytes:
    state, found = log.state(partition), b""
    offset = state.start
    while offset < state.end:
        batches, end = log.read(partition, offset, state.end, max_bytes)
        assert end > offset
        assert len(batches) <= max_bytes or len(list(headers(batches))) == 1
        offset, found = end, found + batches
    return found


def contents(log: TopicLog) -> dict[str, tuple[LogState, bytes]]:
    return {each: (log.state(each), read_all(log, each)) for each in log.partitions()}


def expected(model: Model) -> dict[str, tuple[LogState, bytes]]:
    return {
        partition: (held.state, b"".join([batch for batch, _ in held.batches]))
        for partition, held in model.items()
    }


def check_reads(rng: random.Random, log: TopicLog, partition: str, held: Held) -> None:
    """Ask each question of the port once, with random arguments."""
    state, records = held.state, held.records()
    found = [(header(batch), ms) for batch, ms in held.batches]
    assert log.state(partition) == state
    assert decode(read_all(log, partition, rng.choice((1, 500, ALL))), state.start) == records

    near = [state.start, state.end, *[record.offset + rng.randint(0, 1) for record in records]]
    offset, end = sorted(rng.choices(near, k=2))
    inside = [record for record in records if offset <= record.offset < end]
    batches, read_to = log.read(partition, offset, end, ALL)
    assert ([r for r in decode(batches, offset) if r.offset < end], read_to) == (inside, end)
    oldest = next((ms for batch, ms in found if inside and batch.end > inside[0].offset), 0)
    assert log.backlog(partition, offset, end) == Backlog(len(inside), oldest)

    timestamp = rng.choice([0, *[record.timestamp_ms + rng.randint(0, 1) for record in records]])
    later = [r.offset for r in records if r.timestamp_ms >= timestamp and r.offset < end]
    assert log.offset_at(partition, timestamp, end) == (later[0] if later else end)

    ids = [(each.id, each.fingerprint, each.base, each.end) for each, _ in found if each.id != -1]
    count = rng.randint(1, 12)
    assert log.recent_ids(partition, count) == ids[-count:]

    since = rng.choice([0, *[ms + rng.randint(0, 1) for _, ms in found]])
    most = rng.choice((0, rng.randrange(1, 3000)))
    kept = [
        batch.base
        for place, (batch, ms) in enumerate(found)
        if ms >= since and not 0 < most <= sum(after.size for after, _ in found[place + 1 :])
    ]
    start = state.start if len(kept) == len(found) else kept[0] if kept else state.end
    assert log.retained_from(partition, since, most) == start
