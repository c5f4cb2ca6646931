"""Record batches in Kafka's RecordBatch v2 format, which is used both on the wire and on disk.

    [base offset i64][length i32][epoch i32][magic 2][crc32c u32][attributes i16]
    [last offset delta i32][first timestamp i64][max timestamp i64]
    [producer id i64][producer epoch i16][base sequence i32][count i32][records]      big endian

    record: [length][0][timestamp delta][offset delta][key][value][count]([name][value])...

The numbers in a record are zigzag varints. Byte strings follow their length, which is -1 for null.
The CRC covers only the bytes after it, so setting a batch's offset and epoch needs no new CRC. The
loops over records read short varints inline, because a call for each would double their time.
"""

from __future__ import annotations

import hashlib
import struct
import zlib
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from itertools import repeat
from typing import Final, NamedTuple

import google_crc32c

from actors import limits
from actors.errors import Corrupt, InvalidInput, TooLarge

RecordHeaders = tuple[tuple[str, bytes | None], ...]


class Record(NamedTuple):
    """One record. In a compacted topic a value of None removes the key."""

    offset: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: RecordHeaders = ()


class Header(NamedTuple):
    """A batch of `size` bytes has `count` records, at offsets from `base` up to `end`.

    `id` is -1 for a batch without one.
    """

    base: int
    end: int
    size: int
    count: int  # type: ignore[assignment]  # it hides tuple.count
    epoch: int
    max_timestamp_ms: int
    id: int
    fingerprint: int


class Preamble(NamedTuple):
    """The fields of a header that the CRC covers. The codec is in the lowest three attributes."""

    attributes: int
    last_delta: int
    first_timestamp_ms: int
    max_timestamp_ms: int
    producer_id: int
    producer_epoch: int
    sequence: int
    records: int


_FRAME: Final = struct.Struct(">qiibI")  # base offset to CRC
_COVERED: Final = struct.Struct(">hiqqqhii")  # attributes to count
_SUMMARY: Final = struct.Struct(">qii7xi8xqq2xii")  # what a Header is made of
_PLACE: Final = struct.Struct(">qii")
_ID: Final = struct.Struct(">qhi")
HEADER_BYTES: Final = _FRAME.size + _COVERED.size
_BEFORE_LENGTH: Final = 12  # bytes that the length does not count
_MAGIC_AT: Final = 16
_ID_AT: Final = 43
_MAGIC: Final = 2
_GZIP: Final = 1
_GZIP_WINDOW: Final = 31  # how zlib is asked for the gzip format
_CODECS: Final = {2: "snappy", 3: "lz4", 4: "zstd"}
_NO_ID: Final = (-1, -1, -1)
_NONE: Final = b"\x01"  # the length -1
_SHORT: Final = 8192  # numbers below it take at most two bytes
_REMEDY: Final = "Send one RecordBatch v2, as the client library makes it, or send records as JSON."


# -- headers


def header(batches: bytes, at: int = 0) -> Header:
    """Return the header of the batch that begins at this byte, without any check."""
    base, length, epoch, last, newest, id_, fingerprint, count = _SUMMARY.unpack_from(batches, at)
    size = length + _BEFORE_LENGTH
    return Header(base, base + last + 1, size, count, epoch, newest, id_, fingerprint)


def headers(batches: bytes) -> Iterator[Header]:
    """Yield the header of each of these batches, which must be whole."""
    at = 0
    while at < len(batches):
        found = header(batches, at)
        yield found
        at += max(found.size, HEADER_BYTES)


def is_intact(batches: bytes, at: int = 0) -> bool:
    """Return whether a whole batch with the right CRC begins at this byte."""
    if len(batches) - at < HEADER_BYTES:
        return False
    _, length, _, magic, crc = _FRAME.unpack_from(batches, at)
    end = at + _BEFORE_LENGTH + length
    if magic != _MAGIC or not at + HEADER_BYTES <= end <= len(batches):
        return False
    return bool(google_crc32c.value(batches[at + _FRAME.size : end]) == crc)


def preamble(batch: bytes) -> Preamble:
    """Return the fields that the producer of an intact batch has set."""
    return Preamble(*_COVERED.unpack_from(batch, _FRAME.size))


def is_compressed(batches: bytes, at: int = 0) -> bool:
    """Return whether the records of the batch that begins at this byte are compressed."""
    return bool(_COVERED.unpack_from(batches, at + _FRAME.size)[0] == _GZIP)


def unpacked(batch: bytes) -> bytes:
    """Return the bytes of the records of one checked batch."""
    return _unpacked(batch[HEADER_BYTES:], _GZIP if is_compressed(batch) else 0)


def placed(batch: bytes, base: int, epoch: int) -> bytes:
    """Return the batch with its base offset and the epoch in which it is appended."""
    place = _PLACE.pack(base, len(batch) - _BEFORE_LENGTH, epoch)
    return place + memoryview(batch)[_PLACE.size :]


def with_id(batch: bytes, key: str, fingerprint: bytes) -> bytes:
    """Return the batch with a hash of an idempotency key, and one of what was sent under it.

    They take the places of the producer id and the base sequence.
    """
    id_ = _ID.pack(id_of(key), 0, _hash(fingerprint, 4))
    before, after = batch[_FRAME.size : _ID_AT], batch[_ID_AT + _ID.size :]
    found = header(batch)
    return _framed(found.base, found.epoch, before + id_, after)


def id_of(key: str) -> int:
    """Return the id that `with_id` gives a batch for an idempotency key."""
    return _hash(key.encode(errors="surrogatepass"), 8)


def _hash(data: bytes, size: int) -> int:
    """Return a hash that is not negative as a signed number of this many bytes."""
    return int.from_bytes(hashlib.sha256(data).digest()[:size]) >> 1


def _framed(base: int, epoch: int, head: bytes, rest: bytes) -> bytes:
    crc = google_crc32c.extend(google_crc32c.value(head), rest)
    length = _FRAME.size - _BEFORE_LENGTH + len(head) + len(rest)
    return _FRAME.pack(base, length, epoch, _MAGIC, crc) + head + rest


# -- encoding


def encode(records: Sequence[Record], *, gzip: bool = False) -> bytes:
    """Return a new batch of at least one record. The records' offsets are ignored."""
    count, first = len(records), records[0].timestamp_ms
    body, newest = _encode_records(records, range(count), first, gzip)
    head = _COVERED.pack(_GZIP if gzip else 0, count - 1, first, newest, *_NO_ID, count)
    return _framed(0, -1, head, body)


def assemble(fields: Preamble, body: bytes, base: int = 0) -> bytes:
    """Return a batch of records that are already encoded, and compressed as the fields say."""
    return _framed(base, -1, _COVERED.pack(*fields), body)


def with_records(batch: bytes, records: Sequence[Record]) -> bytes:
    """Return a batch with only these of its records, at least one; its bounds and id stay."""
    old = header(batch)
    attributes, last, first, _, *id_, _ = _COVERED.unpack_from(batch, _FRAME.size)
    deltas = [record.offset - old.base for record in records]
    body, newest = _encode_records(records, deltas, first, attributes == _GZIP)
    head = _COVERED.pack(attributes, last, first, newest, *id_, len(records))
    return _framed(old.base, old.epoch, head, body)


def _encode_records(
    records: Sequence[Record], deltas: Iterable[int], first: int, gzip: bool
) -> tuple[bytes, int]:
    """Return the records with timestamps relative to `first`, and the latest timestamp."""
    short = _short_varints()
    newest = previous = records[0].timestamp_ms
    stamp = b"\0" + _varint(previous - first)  # the attributes and the timestamp delta
    parts: list[bytes] = []
    for delta, (_, timestamp, key, value, pairs) in zip(deltas, records, strict=True):
        if timestamp != previous:
            previous, newest = timestamp, max(newest, timestamp)
            stamp = b"\0" + _varint(timestamp - first)
        head = stamp + (short[delta] if delta < _SHORT else _varint(delta))
        if key is None:
            head += _NONE
        else:
            size = len(key)
            head += (short[size] if size < _SHORT else _varint(size)) + key
        if value is None:
            size, value, value_size = 0, b"", _NONE
        else:
            size = len(value)
            value_size = short[size] if size < _SHORT else _varint(size)
        tail = _encode_pairs(pairs) if pairs else b"\0"
        size += len(head) + len(value_size) + len(tail)
        parts += (short[size] if size < _SHORT else _varint(size), head, value_size, value, tail)
    body = b"".join(parts)
    return zlib.compress(body, wbits=_GZIP_WINDOW) if gzip else body, newest


def _encode_pairs(pairs: RecordHeaders) -> bytes:
    parts = [_varint(len(pairs))]
    for text, value in pairs:
        name = text.encode()
        parts += (_varint(len(name)), name)
        parts += (_NONE,) if value is None else (_varint(len(value)), value)
    return b"".join(parts)


@cache
def _short_varints() -> list[bytes]:
    return [_varint(number) for number in range(_SHORT)]


def _varint(number: int) -> bytes:
    rest = number << 1 if number >= 0 else ~number << 1 | 1
    found = []
    while rest > 127:
        found.append(rest & 127 | 128)
        rest >>= 7
    found.append(rest)
    return bytes(found)


# -- decoding


def decode(batches: bytes, offset: int = 0, limit: int | None = None) -> list[Record]:
    """Return the records of whole batches from this offset on, at most `limit`. Raises Corrupt."""
    found: list[Record] = []
    at = 0
    while at < len(batches) and (limit is None or len(found) < limit):
        if not is_intact(batches, at):
            raise Corrupt(f"the batch at byte {at} is cut off or fails its CRC")
        batch = header(batches, at)
        if batch.end > offset:
            attributes, _, first, *_ = _COVERED.unpack_from(batches, at + _FRAME.size)
            count = batch.count if limit is None else min(batch.count, limit - len(found))
            try:
                body = _unpacked(batches[at + HEADER_BYTES : at + batch.size], attributes)
                found += _records(body, batch.base, first, offset, count)
            except (IndexError, ValueError, zlib.error, InvalidInput) as error:
                raise Corrupt(f"the batch at offset {batch.base} has a bad record") from error
        at += batch.size
    return found


def _records(body: bytes, base: int, first_ms: int, offset: int, most: int) -> list[Record]:
    rows = []
    at, stop, last_stamp, timestamp = 0, len(body), 0, first_ms
    while at < stop:
        # Skip the record's length and its byte of attributes. Short varints are read in line.
        if body[at] < 128:
            at += 2
        elif body[at + 1] < 128:
            at += 3
        else:
            at = _read(body, at)[1] + 1
        if (stamp := body[at]) < 128:
            at += 1
        else:
            stamp, at = _read(body, at)
        if (delta := body[at]) < 128:
            at += 1
        elif (high := body[at + 1]) < 128:
            delta, at = delta + high * 128 - 128, at + 2
        else:
            delta, at = _read(body, at)
        if (size := body[at]) == 1:
            key, at = None, at + 1
        elif not size & 129:
            start = at + 1
            at = start + size // 2
            key = body[start:at]
        else:
            key, at = _read_bytes(body, at)
        if (size := body[at]) > 127 and not size & 1 and (high := body[at + 1]) < 128:
            start = at + 2
            at = start + size // 2 + high * 64 - 64
            value: bytes | None = body[start:at]
        else:
            value, at = _read_bytes(body, at)
        pairs: RecordHeaders = ()
        if body[at]:
            pairs, at = _read_pairs(body, at)
        else:
            at += 1
        if (position := base + delta // 2) >= offset:
            if stamp != last_stamp:
                last_stamp, timestamp = stamp, first_ms + _signed(stamp)
            rows.append((position, timestamp, key, value, pairs))
            if len(rows) == most:
                break
    return list(map(tuple.__new__, repeat(Record), rows))  # Record() would be a call in Python


def _read(body: bytes, at: int) -> tuple[int, int]:
    """Return a varint, still in zigzag, and where it ends."""
    number = shift = 0
    while (byte := body[at]) > 127:
        number |= (byte - 128) << shift
        shift, at = shift + 7, at + 1
        if shift > 63:
            raise ValueError("a number is longer than 64 bits")
    return number | byte << shift, at + 1


def _signed(zigzag: int) -> int:
    return ~(zigzag >> 1) if zigzag & 1 else zigzag >> 1


def _read_bytes(body: bytes, at: int) -> tuple[bytes | None, int]:
    """Return the bytes behind a length, and where they end, which may be beyond the body."""
    if (size := body[at]) < 128:
        at += 1
    else:
        size, at = _read(body, at)
    if size & 1:
        if size != 1:
            raise ValueError("a length is negative")
        return None, at
    end = at + size // 2
    return body[at:end], end


def _read_pairs(body: bytes, at: int) -> tuple[RecordHeaders, int]:
    count, at = _read(body, at)
    if count & 1 or count // 2 > limits.TOPIC_BATCH_HEADERS:
        raise ValueError(f"a record has {_signed(count)} headers")
    pairs = []
    for _ in range(count // 2):
        name, at = _read_bytes(body, at)
        value, at = _read_bytes(body, at)
        if name is None:
            raise ValueError("a header has no name")
        pairs.append((name.decode(), value))
    return tuple(pairs), at


def _unpacked(body: bytes, attributes: int) -> bytes:
    if attributes != _GZIP:
        return body
    stream = zlib.decompressobj(_GZIP_WINDOW)
    records = stream.decompress(body, limits.TOPIC_UNPACKED_BYTES + 1)
    if len(records) > limits.TOPIC_UNPACKED_BYTES:
        raise _too_large("bytes when it is unpacked", "TOPIC_UNPACKED_BYTES")
    if not stream.eof or stream.unused_data:
        raise ValueError("it is not one whole gzip stream")
    return records


# -- checking


def check(batch: bytes, *, is_dated: bool = True) -> Header:
    """Return the header of one batch from outside, once it is sure that it can be decoded.

    Unless the batch `is_dated`, its latest timestamp is taken from its records.

    Raises InvalidInput; TooLarge for more bytes, records or headers than a batch may have.
    """
    found = check_frame(batch)
    if not is_intact(batch):
        raise InvalidInput("the batch fails its CRC-32C", remedy=_REMEDY)
    attributes, _, first, *_ = _COVERED.unpack_from(batch, _FRAME.size)
    _check_attributes(attributes)
    if found.count > limits.TOPIC_BATCH_RECORDS:
        raise _too_large("records", "TOPIC_BATCH_RECORDS")
    with _reading(found):
        stamps = _walk(_unpacked(batch[HEADER_BYTES:], attributes), found.count)
        timestamps = [first + _signed(stamp) for stamp in stamps]
        if not is_dated and max(timestamps) < 2**63:
            found = found._replace(max_timestamp_ms=max(timestamps))
        if min(timestamps) < 0 or max(timestamps) != found.max_timestamp_ms:
            raise ValueError("a timestamp is negative, or the header's maximum timestamp is wrong")
    return found


def check_frame(batch: bytes) -> Header:
    """Check only the format and the size of a batch. Raises InvalidInput, TooLarge."""
    if len(batch) > limits.TOPIC_BATCH_BYTES:
        raise _too_large("bytes", "TOPIC_BATCH_BYTES")
    if len(batch) < HEADER_BYTES or batch[_MAGIC_AT] != _MAGIC:
        raise InvalidInput("the bytes are not a RecordBatch v2", remedy=_REMEDY)
    found = header(batch)
    if found.size != len(batch):
        message = f"the batch says that it has {found.size} bytes, but {len(batch)} were sent"
        raise InvalidInput(message, remedy=_REMEDY)
    return found


def cut(batch: bytes, most_records: int, most_bytes: int) -> Iterator[list[bytes]]:
    """Yield the encoded records of an intact batch in parts, each numbered from 0.

    Only a part of one record exceeds `most_bytes`. The parts still need a `check`.

    Raises InvalidInput, TooLarge.
    """
    found = header(batch)
    _check_attributes(preamble(batch).attributes)
    with _reading(found):
        body = unpacked(batch)
        part: list[bytes] = []
        at = part_at = 0
        for _ in range(found.count):
            record, end = _read_bytes(body, at)
            if record is None:
                raise ValueError("a length is negative")
            if part and (len(part) == most_records or end - part_at > most_bytes):
                yield part
                part, part_at = [], at
            delta_at = _read(record, 1)[1]
            record = record[:delta_at] + _varint(len(part)) + record[_read(record, delta_at)[1] :]
            part.append(_varint(len(record)) + record)
            at = end
        if at != len(body):
            raise ValueError(f"its {found.count} records do not end where it ends")
        yield part


@contextmanager
def _reading(found: Header) -> Iterator[None]:
    """Check a batch's number of records, and turn a failure to read them into InvalidInput."""
    try:
        if not 0 < found.count == found.end - found.base:
            raise ValueError(f"it has {found.count} records for {found.end - found.base} offsets")
        yield
    except IndexError as error:
        raise InvalidInput("the batch ends inside a record", remedy=_REMEDY) from error
    except (ValueError, zlib.error) as error:
        raise InvalidInput(f"the batch is malformed: {error}", remedy=_REMEDY) from error


def _check_attributes(attributes: int) -> None:
    if codec := _CODECS.get(attributes & 7):
        raise InvalidInput(
            f"the batch is compressed with {codec}", remedy="Compress it with gzip, or not at all."
        )
    if attributes & 0x30:
        raise InvalidInput(
            "the batch is a control batch, or part of a transaction",
            remedy="Produce without transactions; an idempotency key makes a repeat safe.",
        )
    if attributes not in (0, _GZIP):
        raise InvalidInput(
            f"the batch has the attributes {attributes & 0xFFFF:#06x}",
            remedy="Set no attribute other than gzip. JobD always keeps the producer's timestamps.",
        )


def _walk(body: bytes, count: int) -> set[int]:
    """Step over every field of `count` records, and return their timestamp deltas in zigzag."""
    stamps = set()
    at = pairs = 0
    for expected in range(0, 2 * count, 2):
        if (size := body[at]) < 128:
            at += 1
        elif (high := body[at + 1]) < 128:
            size, at = size + high * 128 - 128, at + 2
        else:
            size, at = _read(body, at)
            if size > 2 * limits.TOPIC_BATCH_BYTES:  # compressed; no job could be given it
                raise _too_large("bytes in one record", "TOPIC_BATCH_BYTES")
        start = at
        if (stamp := body[at + 1]) < 128:
            at += 2
        else:
            stamp, at = _read(body, at + 1)
        stamps.add(stamp)
        if (delta := body[at]) < 128:
            at += 1
        elif (high := body[at + 1]) < 128:
            delta, at = delta + high * 128 - 128, at + 2
        else:
            delta, at = _read(body, at)
        low = body[at]
        at = at + 1 + low // 2 if low == 1 or not low & 129 else _read_bytes(body, at)[1]
        if (low := body[at]) > 127 and not low & 1 and (high := body[at + 1]) < 128:
            at += low // 2 + high * 64 - 62
        else:
            at = _read_bytes(body, at)[1]
        if body[at]:
            found, at = _read_pairs(body, at)
            if (pairs := pairs + len(found)) > limits.TOPIC_BATCH_HEADERS:
                raise _too_large("headers", "TOPIC_BATCH_HEADERS")
        else:
            at += 1
        if delta != expected or size != 2 * (at - start):
            raise ValueError(f"record {expected // 2} has a wrong offset delta or length")
    if at != len(body):
        raise ValueError(f"its {count} records do not end where it ends")
    return stamps


def _too_large(what: str, limit: str) -> TooLarge:
    return TooLarge(
        f"the batch has more than {getattr(limits, limit)} {what} ({limit})",
        remedy="Send the records in smaller batches.",
    )


# -- keys


def partition_of(key: bytes, partitions: int) -> int:
    """Return the partition of a key, as Kafka's Java client does: by its MurmurHash2."""
    factor, mask = 0x5BD1E995, 0xFFFFFFFF
    words = len(key) // 4
    state = 0x9747B28C ^ len(key)
    for word in struct.unpack_from(f"<{words}I", key):
        word = word * factor & mask
        state = (state * factor ^ (word ^ word >> 24) * factor) & mask
    if rest := key[4 * words :]:
        state = (state ^ int.from_bytes(rest, "little")) * factor & mask
    state = (state ^ state >> 13) * factor & mask
    return ((state ^ state >> 15) & 0x7FFFFFFF) % partitions
