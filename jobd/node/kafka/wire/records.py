"""The messages that produce and fetch records, and that look up offsets."""

from __future__ import annotations

from typing import Annotated

from jobd.node.kafka.wire.codec import Int8, Int16, Int32, Int64, Message, Versions


class InitProducerIdRequest(Message, frozen=True, kw_only=True):
    """Asks for the id of an idempotent producer."""

    transactional_id: str | None
    timeout_ms: Int32


class InitProducerIdResponse(Message, frozen=True, kw_only=True):
    """The producer's id."""

    throttle_ms: Int32 = 0
    error: Int16 = 0
    producer_id: Int64 = -1
    epoch: Int16 = -1


class ProducePartition(Message, frozen=True, kw_only=True):
    """One record batch."""

    partition: Int32
    batch: bytes | None


class ProduceTopic(Message, frozen=True, kw_only=True):
    """The batches for one topic."""

    name: str
    partitions: list[ProducePartition]


class ProduceRequest(Message, frozen=True, kw_only=True):
    """Appends batches. With `acks` 0, it gets no response."""

    transactional_id: Annotated[str | None, Versions(3)] = None
    acks: Int16
    timeout_ms: Int32
    topics: list[ProduceTopic]


class RecordError(Message, frozen=True, kw_only=True):
    """A record that caused its batch to be rejected."""

    index: Int32
    message: str | None


class ProducedPartition(Message, frozen=True, kw_only=True):
    """The offset of a batch's first record."""

    partition: Int32
    error: Int16 = 0
    base: Int64 = -1
    append_time_ms: Annotated[Int64, Versions(2)] = -1
    start: Annotated[Int64, Versions(5)] = -1
    record_errors: Annotated[list[RecordError], Versions(8)] = []
    message: Annotated[str | None, Versions(8)] = None


class ProducedTopic(Message, frozen=True, kw_only=True):
    """The results for one topic."""

    name: str
    partitions: list[ProducedPartition]


class ProduceResponse(Message, frozen=True, kw_only=True):
    """The result for each batch."""

    topics: list[ProducedTopic]
    throttle_ms: Annotated[Int32, Versions(1)] = 0


class FetchPartition(Message, frozen=True, kw_only=True):
    """The offset to read from."""

    partition: Int32
    leader_epoch: Annotated[Int32, Versions(9)] = -1
    offset: Int64
    start: Annotated[Int64, Versions(5)] = -1
    max_bytes: Int32


class FetchTopic(Message, frozen=True, kw_only=True):
    """The partitions to read of one topic."""

    name: str
    partitions: list[FetchPartition]


class TopicPartitions(Message, frozen=True, kw_only=True):
    """Some partitions of a topic."""

    name: str
    partitions: list[Int32]


class FetchRequest(Message, frozen=True, kw_only=True):
    """Reads batches, and waits if there are none."""

    replica: Int32
    max_wait_ms: Int32
    min_bytes: Int32
    max_bytes: Int32
    isolation: Int8
    session: Annotated[Int32, Versions(7)] = 0
    session_epoch: Annotated[Int32, Versions(7)] = -1
    topics: list[FetchTopic]
    forgotten: Annotated[list[TopicPartitions], Versions(7)] = []
    rack: Annotated[str, Versions(11)] = ""


class AbortedTransaction(Message, frozen=True, kw_only=True):
    """Where an aborted transaction begins. JobD has none."""

    producer_id: Int64
    offset: Int64


class FetchedPartition(Message, frozen=True, kw_only=True):
    """Whole batches, and the partition's bounds."""

    partition: Int32
    error: Int16 = 0
    end: Int64 = -1
    stable_end: Int64 = -1
    start: Annotated[Int64, Versions(5)] = -1
    aborted: list[AbortedTransaction] = []
    preferred_replica: Annotated[Int32, Versions(11)] = -1
    batches: bytes = b""


class FetchedTopic(Message, frozen=True, kw_only=True):
    """The batches of one topic."""

    name: str
    partitions: list[FetchedPartition]


class FetchResponse(Message, frozen=True, kw_only=True):
    """The session 0 tells a client to name all its partitions in each request."""

    throttle_ms: Int32 = 0
    error: Annotated[Int16, Versions(7)] = 0
    session: Annotated[Int32, Versions(7)] = 0
    topics: list[FetchedTopic]


class ListOffsetsPartition(Message, frozen=True, kw_only=True):
    """A timestamp, or -1 for the partition's end, or -2 for its start."""

    partition: Int32
    leader_epoch: Annotated[Int32, Versions(4)] = -1
    timestamp_ms: Int64


class ListOffsetsTopic(Message, frozen=True, kw_only=True):
    """The partitions to look up in one topic."""

    name: str
    partitions: list[ListOffsetsPartition]


class ListOffsetsRequest(Message, frozen=True, kw_only=True):
    """Looks up offsets by time."""

    replica: Int32
    isolation: Annotated[Int8, Versions(2)] = 0
    topics: list[ListOffsetsTopic]


class ListedPartition(Message, frozen=True, kw_only=True):
    """The first record at or after the time. The offset is -1 if there is none."""

    partition: Int32
    error: Int16 = 0
    timestamp_ms: Int64 = -1
    offset: Int64 = -1
    leader_epoch: Annotated[Int32, Versions(4)] = -1


class ListedTopic(Message, frozen=True, kw_only=True):
    """The offsets in one topic."""

    name: str
    partitions: list[ListedPartition]


class ListOffsetsResponse(Message, frozen=True, kw_only=True):
    """The offsets that were looked up."""

    throttle_ms: Annotated[Int32, Versions(2)] = 0
    topics: list[ListedTopic]
