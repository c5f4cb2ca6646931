"""Fetch the committed offsets of a Kafka group. They are the cursors of JobD's groups."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from actors.core.store.view import View
from actors.core.topic.groups import Found, groups_named
from actors.errors import Conflict, Forbidden, JobdError, NotFound
from jobd.node.kafka.session import Session, code_of
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.groups import (
    OffsetFetchRequest,
    OffsetFetchResponse,
    PartitionOffset,
    TopicOffsets,
)
from jobd.node.kafka.wire.records import TopicPartitions

_CODES: Final[dict[type[JobdError], Code]] = {
    Forbidden: Code.GROUP_AUTHORIZATION_FAILED,
    NotFound: Code.UNKNOWN_TOPIC_OR_PARTITION,
    Conflict: Code.UNKNOWN_MEMBER_ID,
}


async def fetch_offsets(session: Session, request: OffsetFetchRequest) -> OffsetFetchResponse:
    """Return committed offsets, including those that another node has just acknowledged.

    Raises the errors that are worth a retry, which closes the connection. librdkafka then asks
    again, whereas NOT_COORDINATOR would make it leave the partitions unread until a rebalance.
    It doesn't ask again if its assignment has changed in the meantime, and no response can make it:
    the only code after which it would still start the partitions, UNSTABLE_OFFSET_COMMIT, makes it
    follow `auto.offset.reset`, which can skip records. It reports an error to its program instead.
    """
    try:
        session.require("read", "get_group", f"/streams/*/groups/{request.group}")
        await session.catch_up()
    except JobdError as error:
        if error.retryable:
            raise
        code = offset_code(error)
        failed = [
            TopicOffsets(
                name=topic.name,
                partitions=[PartitionOffset(partition=n, error=code) for n in topic.partitions],
            )
            for topic in request.topics or ()
        ]
        return OffsetFetchResponse(topics=failed, error=code)
    view = session.view
    groups = {found.group.topic: found for found in groups_named(view, request.group)}
    wanted = request.topics if request.topics is not None else _all_committed(view, groups)
    topics = [
        TopicOffsets(
            name=topic.name,
            partitions=[_offset(view, groups.get(topic.name), n) for n in topic.partitions],
        )
        for topic in wanted
    ]
    return OffsetFetchResponse(topics=topics)


def _all_committed(view: View, groups: Mapping[str, Found]) -> list[TopicPartitions]:
    topics = []
    for name, found in groups.items():
        numbers = [n for n in range(found.topic.partitions) if _offset(view, found, n).offset >= 0]
        if numbers:
            topics.append(TopicPartitions(name=name, partitions=numbers))
    return topics


def _offset(view: View, found: Found | None, number: int) -> PartitionOffset:
    if found is not None and 0 <= number < found.topic.partitions:
        cursor = found.cursor(view, number).record
        if cursor.updated_ms:
            return PartitionOffset(partition=number, offset=cursor.offset, metadata=cursor.metadata)
    return PartitionOffset(partition=number)


def offset_code(error: JobdError) -> Code:
    """Return the code with which a commit or a fetch of offsets fails."""
    return code_of(error, _CODES, Code.NOT_COORDINATOR)
