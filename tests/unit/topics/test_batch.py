"""RecordBatch v2: against an independent client, against bad input, and fuzzed."""

from __future__ import annotations

import gzip
import random
import struct
import warnings

import google_crc32c
import pytest

from actors import limits
from actors.core.topic.batch import (
    HEADER_BYTES,
    Header,
    Record,
    check,
    decode,
    encode,
    header,
    headers,
    partition_of,
    placed,
    with_id,
    with_records,
)
from actors.errors import Corrupt, InvalidInput, TooLarge

with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # of its own imports
    from kafka.partitioner.default import murmur2
    from kafka.record.default_records import DefaultRecordBatch, DefaultRecordBatchBuilder

SIZES = (0, 1, 50, 63, 64, 200, 8191, 8192)  # around the lengths at which a varint grows
ONE = Record(0, 5, b"k", b"v", (("h", b"x"),))


def some_records(rng: random.Random, count: int, sizes: tuple[int, ...] = SIZES) -> list[Record]:
    def data() -> bytes | None:
        return None if rng.random() < 0.2 else rng.randbytes(rng.choice(sizes))

    return [
        Record(
            offset,
            1_700_000_000_000 + rng.choice((0, 0, 1, -70, 64, 10**9)),
            data(),
            data(),
            tuple([(rng.choice(("", "a", "größe")), data()) for _ in range(rng.choice((0, 0, 2)))]),
        )
        for offset in range(count)
    ]


def kafkas(records: list[Record], *, compression: int = 0, transactional: bool = False) -> bytes:
    builder = DefaultRecordBatchBuilder(2, compression, transactional, -1, -1, -1, 1 << 30)
    for record in records:
        builder.append(*record[:4], list(record.headers))
    return bytes(builder.build())


def read_by_kafka(batch: bytes) -> list[Record]:
    found = DefaultRecordBatch(batch)
    assert found.validate_crc()
    return [Record(r.offset, r.timestamp, r.key, r.value, tuple(r.headers)) for r in found]


def resealed(batch: bytes, at: int = 21, data: bytes = b"") -> bytes:
    """Return a batch with other bytes at a place, and the length and CRC that go with them."""
    covered = (batch[:at] + data + batch[at + len(data) :])[21:]
    return struct.pack(">qiibI", 0, len(covered) + 9, 0, 2, google_crc32c.value(covered)) + covered


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("is_compressed", [False, True])
def test_kafkas_client_and_jobd_read_each_others_batches(seed: int, is_compressed: bool) -> None:
    rng = random.Random(seed)
    records = some_records(rng, rng.choice((1, 3, 70)))
    ours, theirs = encode(records, gzip=is_compressed), kafkas(records, compression=is_compressed)
    assert read_by_kafka(ours) == decode(theirs) == decode(ours) == records
    assert check(theirs).count == check(ours).count == len(records)
    if not is_compressed:
        assert placed(ours, 0, 0) == placed(theirs, 0, 0)


@pytest.mark.slow
def test_the_most_records_that_a_batch_may_have() -> None:
    records = [Record(n, n, None, b"") for n in range(limits.TOPIC_BATCH_RECORDS)]
    batch = encode(records)
    assert decode(batch) == records
    assert placed(batch, 0, 0) == placed(kafkas(records), 0, 0)
    assert check(batch).count == len(records)


@pytest.mark.parametrize("is_compressed", [False, True])
def test_a_stored_batch_is_still_kafkas(is_compressed: bool) -> None:
    records = some_records(random.Random(1), 9)
    stored = placed(with_id(encode(records, gzip=is_compressed), "key", b"body"), 1 << 40, 7)
    records = [record._replace(offset=record.offset + (1 << 40)) for record in records]
    thinned = with_records(stored, records[2:6:3])
    assert read_by_kafka(stored) == records
    assert read_by_kafka(thinned) == decode(thinned) == records[2:6:3]
    theirs, newest = DefaultRecordBatch(thinned), max(r.timestamp_ms for r in records[2:6:3])
    ids = (theirs.producer_id, theirs.base_sequence)
    assert header(thinned) == Header(1 << 40, (1 << 40) + 9, len(thinned), 2, 7, newest, *ids)
    assert header(stored)[-2:] == ids


def test_an_id_is_of_the_key_and_a_fingerprint_of_what_was_sent() -> None:
    batch = encode([ONE])
    found = [check(with_id(batch, *each))[-2:] for each in (("k", b"f"), ("k", b"g"), ("l", b"f"))]
    assert check(batch).id == -1
    assert found[0] == (4695672853336696955, 311920740), "stored ids must be recognised"
    assert found[1][0] == found[0][0] != found[2][0]
    assert found[2][1] == found[0][1] != found[1][1]


def test_keys_go_to_the_partitions_of_kafkas_client() -> None:
    rng = random.Random(2)
    for key in [rng.randbytes(size) for size in range(40) for _ in range(5)]:
        for partitions in (1, 7, 256):
            assert partition_of(key, partitions) == (murmur2(key) & 0x7FFFFFFF) % partitions


def test_several_batches_are_read_from_an_offset_up_to_a_limit() -> None:
    batches = b"".join([placed(encode([ONE] * 3), base, 1) for base in (10, 13, 20)])
    assert [each[:2] for each in headers(batches)] == [(10, 13), (13, 16), (20, 23)]
    assert [record.offset for record in decode(batches, 12, 5)] == [12, 13, 14, 15, 20]
    assert decode(batches, 23) == decode(batches, 0, 0) == decode(b"") == []
    for bad in (batches[:-1], batches + b"\0", batches[:-1] + b"?"):
        with pytest.raises(Corrupt):
            decode(bad)


def gzipped(body: bytes) -> bytes:
    return resealed(encode([ONE], gzip=True)[:HEADER_BYTES] + body)


GOOD = encode([ONE, ONE])
BODY = encode([ONE])[HEADER_BYTES:]
REFUSED = {
    "not a RecordBatch v2": [b"", b'{"records": []}' * 9, GOOD[:16] + b"\1" + GOOD[17:]],
    "were sent": [GOOD[:-1], GOOD + GOOD],
    "CRC": [GOOD[:-1] + b"?"],
    "snappy": [resealed(GOOD, 22, b"\2")],
    "zstd": [resealed(GOOD, 22, b"\4")],
    "transaction": [kafkas([ONE], transactional=True), resealed(GOOD, 22, b"\x20")],
    "attributes": [resealed(GOOD, 22, b"\x08"), resealed(GOOD, 22, b"\x07")],
    "records for": [with_records(GOOD, [ONE]), resealed(GOOD, 57, bytes(4))],
    "offset delta": [resealed(GOOD, HEADER_BYTES + 3, b"\2")],
    "timestamp": [encode([ONE._replace(timestamp_ms=-1)]), resealed(GOOD, 42, b"\6")],
    "inside a record": [resealed(GOOD[:-4])],
    "do not end": [resealed(GOOD + b"\0")],
    "utf-8": [resealed(GOOD, len(GOOD) - 3, b"\xff")],
    "gzip stream": [gzipped(gzip.compress(BODY)[:-1]), gzipped(gzip.compress(BODY) + b"\0")],
    "malformed": [gzipped(BODY)],
}


@pytest.mark.parametrize("cause", REFUSED)
def test_a_bad_batch_is_refused_with_cause_and_remedy(cause: str) -> None:
    for batch in REFUSED[cause]:
        with pytest.raises(InvalidInput, match=cause) as refused:
            check(batch)
        assert refused.value.remedy


@pytest.mark.slow
def test_a_batch_beyond_a_limit_is_too_large() -> None:
    half = (("", None),) * (limits.TOPIC_BATCH_HEADERS // 2 + 1)
    too_large = {
        "TOPIC_BATCH_BYTES": encode([ONE._replace(value=bytes(limits.TOPIC_BATCH_BYTES))]),
        "TOPIC_BATCH_RECORDS": encode([ONE] * (limits.TOPIC_BATCH_RECORDS + 1)),
        "TOPIC_BATCH_HEADERS": encode([ONE._replace(headers=half)] * 2),
        "TOPIC_UNPACKED_BYTES": gzipped(gzip.compress(bytes(limits.TOPIC_UNPACKED_BYTES + 1))),
    }
    for limit, batch in too_large.items():
        with pytest.raises(TooLarge, match=limit):
            check(batch)


@pytest.mark.slow
def test_whatever_passes_the_check_can_be_decoded() -> None:
    rng, passed = random.Random(3), 0
    batches = [encode(some_records(rng, rng.randint(1, 4), (0, 1, 3, 70))) for _ in range(50)]
    for _ in range(10_000):
        batch = rng.choice(batches)
        for _ in range(rng.randint(1, 2)):
            at, cut = rng.randrange(21, len(batch) + 1), rng.choice((0, 1, 1, 1, 2))
            new = rng.choice(
                (b"", b"\0", b"\1", b"\x80", b"\x81\0", b"\xff" * 11, rng.randbytes(1))
            )
            batch = resealed(batch[:at] + new + batch[at + cut :])
        try:
            found = check(batch)
        except InvalidInput:
            try:
                decode(batch)
            except Corrupt:
                continue
        else:
            records = decode(batch)
            assert [record.offset for record in records] == list(range(found.count))
            assert max(record.timestamp_ms for record in records) == found.max_timestamp_ms
            assert decode(with_records(batch, records)) == records
            passed += 1
    assert passed > 500
