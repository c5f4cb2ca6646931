"""Turn the records that the API receives into one validated batch for each partition.

Reserved headers are removed from incoming records. Records that a job produces get its cause.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from actors import limits
from actors.core.topic import batch
from actors.core.topic.batch import Record
from actors.core.topic.json_form import RESERVED_PREFIX, NewRecord, cause_header, record_of
from actors.core.topic.start import check_partition
from actors.errors import InvalidInput
from actors.model.cause import Cause
from actors.model.topic import Topic

_RESERVED: Final = RESERVED_PREFIX.encode()


class Split(NamedTuple):
    """The batch of each partition, and the partition of each record."""

    batches: dict[int, bytes]
    partitions: list[int]


def split(
    topic: Topic, records: Sequence[NewRecord], key: str, cause: Cause | None, now_ms: int
) -> Split:
    """Return records as batches, in their order.

    They are at most TOPIC_BATCH_RECORDS. Those with neither a partition nor a key stay together,
    where the idempotency key says: a repeat finds them there. Raises InvalidInput, TooLarge.
    """
    count = topic.partitions
    of_keys: dict[bytes | None, int] = {None: batch.partition_of(key.encode(), count)}
    parts: dict[int, list[Record]] = {}
    partitions: list[int] = []
    try:
        for new in records:
            record, number = record_of(new, now_ms), new.partition
            if number is not None:
                check_partition(topic, number)
            elif (number := of_keys.get(record.key)) is None:
                assert record.key is not None, "no key has its partition"
                number = of_keys[record.key] = batch.partition_of(record.key, count)
            parts.setdefault(number, []).append(record)
            partitions.append(number)
    except InvalidInput as error:
        message = f"record {len(partitions)}: {error.message}"
        raise InvalidInput(message, remedy=error.remedy) from None
    return Split({n: _encoded(part, cause) for n, part in parts.items()}, partitions)


def admitted(sent: bytes, cause: Cause | None) -> bytes:
    """Return a batch from outside as it is stored: as a rule, as it came.

    Raises InvalidInput, TooLarge.
    """
    batch.check(sent)
    return with_cause(sent, cause)


def with_cause(sent: bytes, cause: Cause | None) -> bytes:
    """Return a checked batch with no reserved header other than this cause. Raises TooLarge."""
    if cause is None and _RESERVED not in batch.unpacked(sent):
        return sent
    records = [
        record._replace(
            headers=tuple([h for h in record.headers if not h[0].startswith(RESERVED_PREFIX)])
        )
        if record.headers
        else record
        for record in batch.decode(sent)
    ]
    return _encoded(records, cause, gzip=batch.is_compressed(sent))


def _encoded(records: list[Record], cause: Cause | None, *, gzip: bool = False) -> bytes:
    if cause is not None:
        header = cause_header(cause)
        records = [record._replace(headers=(*record.headers, header)) for record in records]
    made = batch.encode(records, gzip=gzip)
    headers = sum([len(record.headers) for record in records])
    if gzip or len(made) > limits.TOPIC_BATCH_BYTES or headers > limits.TOPIC_BATCH_HEADERS:
        batch.check(made)  # what was encoded here can only be too large
    return made
