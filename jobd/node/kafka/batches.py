"""Turn a batch from a Kafka producer into batches that the log stores.

The log holds batches that are uncompressed or gzipped, so snappy, lz4 and zstd become gzip. Each
codec unpacks into a buffer of fixed size, whatever the batch says about its own size.

Kafka limits only the bytes that are sent. A batch that exceeds another limit of the log is stored
in parts, and a retry of it is cut at the same records.

Converting to gzip means that the log's other readers need no further codec.
"""

from __future__ import annotations

import gzip
import mmap
from collections.abc import Callable, Iterator
from typing import Any, Final

import cramjam

from actors import limits
from actors.core.topic import batch
from actors.core.topic.intake import with_cause
from actors.errors import InvalidInput, TooLarge
from actors.model.cause import Cause

_CODEC: Final = 0b111  # of the attributes
_OF_PRODUCER: Final = 0b110111  # the codec and the marks of transactions; a broker sets the rest
_NO_TIMESTAMP: Final = -1
_PART_RECORDS: Final = 2_000  # leaves room for a cause in each record
_PART_BYTES: Final = 64 * 1024  # too few for TOPIC_BATCH_HEADERS
_GZIP, _SNAPPY, _LZ4, _ZSTD = 1, 2, 3, 4
_JAVA_SNAPPY: Final = b"\x82SNAPPY\x00"  # then two versions, then blocks behind their lengths
_JAVA_SNAPPY_HEADER_BYTES: Final = 16
_SNAPPY_BLOCKS: Final = 4_096  # Java's blocks hold 32 KiB


def is_packed(sent: bytes) -> bool:
    """Return whether a batch, which has at least a header, is compressed with any codec."""
    return bool(batch.preamble(sent).attributes & _CODEC)


def storable(
    sent: bytes, cause: Cause | None, now_ms: int, needs_keys: bool = False
) -> list[bytes]:
    """Return an intact batch as it is stored, usually in one part. Raises InvalidInput."""
    whole = _converted(sent, now_ms)
    try:
        parts = [_checked(whole, cause)]
    except InvalidInput:  # cutting also corrects the records' numbers, as Kafka does
        parts = [_checked(part, cause) for part in _parts(whole)]
    if needs_keys and any(each.key is None for part in parts for each in batch.decode(part)):
        raise InvalidInput("the topic is compacted", remedy="give every record a key")
    return parts


def _converted(sent: bytes, now_ms: int) -> bytes:
    """Return a batch in a codec of the log, and with timestamps."""
    given, body = batch.preamble(sent), sent[batch.HEADER_BYTES :]
    if given.producer_id >= 0 > given.sequence:
        raise InvalidInput("the batch has a producer id, but no sequence number")
    fields = given._replace(attributes=given.attributes & _OF_PRODUCER)
    if unpack := _UNPACKERS.get(fields.attributes & _CODEC):
        body = _gzipped(_unpacked(unpack, body))
        fields = fields._replace(attributes=fields.attributes & ~_CODEC | _GZIP)
    if fields.first_timestamp_ms == fields.max_timestamp_ms == _NO_TIMESTAMP:
        fields = fields._replace(first_timestamp_ms=now_ms)
    return sent if fields == given else batch.assemble(fields, body)


def _checked(part: bytes, cause: Cause | None) -> bytes:
    fields, newest = batch.preamble(part), batch.check(part, is_dated=False).max_timestamp_ms
    if fields.max_timestamp_ms != newest:  # Sarama and kafka-go leave it to the broker
        part = batch.assemble(fields._replace(max_timestamp_ms=newest), part[batch.HEADER_BYTES :])
    return with_cause(part, cause)


def _parts(whole: bytes) -> Iterator[bytes]:
    for records in batch.cut(whole, _PART_RECORDS, _PART_BYTES):
        fields = batch.preamble(whole)._replace(last_delta=len(records) - 1, records=len(records))
        body = b"".join(records)
        yield batch.assemble(fields, _gzipped(body) if batch.is_compressed(whole) else body)


def _gzipped(body: bytes) -> bytes:
    return gzip.compress(body, 1, mtime=0)


def _unpacked(unpack: Callable[[bytes, Any], int], packed: bytes) -> bytes:
    # Only the pages that are written take memory. The last byte shows that the records don't fit.
    with mmap.mmap(-1, limits.TOPIC_UNPACKED_BYTES + 1, flags=mmap.MAP_PRIVATE) as buffer:
        try:
            size = unpack(packed, buffer)
        except cramjam.DecompressionError as error:
            if "whole buffer" in str(error):
                raise _too_large() from None
            raise InvalidInput(f"the batch can't be decompressed: {error}") from None
        if size > limits.TOPIC_UNPACKED_BYTES:
            raise _too_large()
        return buffer[:size]


def _snappy(packed: bytes, buffer: mmap.mmap) -> int:
    size = 0
    for block in _snappy_blocks(packed):
        if size + cramjam.snappy.decompress_raw_len(block) > len(buffer):
            raise _too_large()
        size += buffer.write(cramjam.snappy.decompress_raw(block))
    return size


def _snappy_blocks(packed: bytes) -> Iterator[bytes]:
    """Yield the raw blocks: librdkafka sends one, and Java frames several."""
    if not packed.startswith(_JAVA_SNAPPY):
        yield packed
        return
    at = _JAVA_SNAPPY_HEADER_BYTES
    for _ in range(_SNAPPY_BLOCKS):
        start = at + 4
        at = start + int.from_bytes(packed[at:start])
        yield packed[start:at]
        if at >= len(packed):
            return
    raise InvalidInput(f"the batch has more than {_SNAPPY_BLOCKS} blocks of snappy")


def _too_large() -> TooLarge:
    return TooLarge(
        f"the batch has more than {limits.TOPIC_UNPACKED_BYTES} bytes when it is unpacked "
        "(TOPIC_UNPACKED_BYTES)",
        remedy="Send the records in smaller batches.",
    )


_UNPACKERS: Final[dict[int, Callable[[bytes, Any], int]]] = {
    _SNAPPY: _snappy,
    _LZ4: cramjam.lz4.decompress_into,
    _ZSTD: cramjam.zstd.decompress_into,
}
