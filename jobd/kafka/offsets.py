"""Commit and fetch the offsets of a Kafka group. They are the cursors of JobD's groups."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from actors import limits
from actors.core.store.view import View
from actors.core.topic.groups import Found, group_at, groups_named
from actors.core.topic.seats import Position, seat_in
from actors.errors import Conflict, Forbidden, JobdError, NotFound
from actors.model import keys
from jobd.kafka.membership import check_group_name, member_path, renew
from jobd.kafka.session import Rejected, Session, code_of
from jobd.kafka.wire.codes import Code
from jobd.kafka.wire.groups import (
    CommitPartition,
    CommittedPartition,
    CommittedTopic,
    CommitTopic,
    OffsetCommitRequest,
    OffsetCommitResponse,
    OffsetFetchRequest,
    OffsetFetchResponse,
    PartitionOffset,
    TopicOffsets,
)
from jobd.kafka.wire.records import TopicPartitions

_CURSOR_BYTES: Final = 1024  # that a cursor takes at most in a transaction, without its metadata
_CODES: Final[dict[type[JobdError], Code]] = {
    Forbidden: Code.GROUP_AUTHORIZATION_FAILED,
    NotFound: Code.UNKNOWN_TOPIC_OR_PARTITION,
    Conflict: Code.UNKNOWN_MEMBER_ID,
}


async def commit_offsets(session: Session, request: OffsetCommitRequest) -> OffsetCommitResponse:
    """Commit offsets topic by topic. A member's commit counts as a heartbeat."""
    refusal = await _refusal(session, request) if session.principal.may("write") else Code.NONE
    topics = []
    async for topic in session.each(request.topics):
        try:
            session.require("write", "commit_offsets", _path(request, topic.name))
            if refusal:
                raise Rejected(refusal)
            errors = await _commit(session, request, topic)
        except JobdError as error:
            errors = {each.partition: _code_of(error) for each in topic.partitions}
        results = [CommittedPartition(partition=n, error=error) for n, error in errors.items()]
        topics.append(CommittedTopic(name=topic.name, partitions=results))
    return OffsetCommitResponse(topics=topics)


async def _refusal(session: Session, request: OffsetCommitRequest) -> Code:
    """Return the error that applies to all of a commit's topics, if there is any."""
    try:
        check_group_name(request.group)
        if request.generation >= 0:
            await renew(session, request.group, request.member, request.generation)
    except NotFound:
        return Code.UNKNOWN_MEMBER_ID
    except JobdError as error:
        return _code_of(error)
    return Code.NONE


def _path(request: OffsetCommitRequest, topic: str) -> str:
    return member_path(topic, request.group, request.member or "-") + "/commit"


async def _commit(
    session: Session, request: OffsetCommitRequest, topic: CommitTopic
) -> dict[int, Code]:
    """Commit the offsets that are valid, and return the outcome for each partition."""
    name, id_, generation = request.group, request.member, request.generation
    stored = await session.topic(topic.name)
    wanted = {each.partition: each for each in topic.partitions}
    errors = {number: _check(each, stored.partitions) for number, each in wanted.items()}
    found = group_at(session.view, keys.group(stored.id, name))
    if generation >= 0 and found and (seated := seat_in(found, id_)):
        for number, error in errors.items():
            if not error and not seated.may_commit(number):
                errors[number] = Code.REBALANCE_IN_PROGRESS
    for part in _parts([each for number, each in wanted.items() if not errors[number]]):
        with session.change("commit_offsets", _path(request, topic.name), counted=True):
            await session.gateway.groups.commit_positions(topic.name, name, id_, generation, part)
    return errors


def _parts(wanted: list[CommitPartition]) -> list[dict[int, Position]]:
    """Divide a topic's offsets among transactions. Only very much metadata needs a second one."""
    pairs = [(each.partition, Position(each.offset, each.metadata or "")) for each in wanted]
    longest = max([len(position.metadata.encode()) for _, position in pairs], default=0)
    count = limits.TXN_BYTES // (longest + _CURSOR_BYTES)
    return [dict(pairs[at : at + count]) for at in range(0, len(pairs), count)]


def _check(wanted: CommitPartition, partitions: int) -> Code:
    if not 0 <= wanted.partition < partitions:
        return Code.UNKNOWN_TOPIC_OR_PARTITION
    if len((wanted.metadata or "").encode()) > limits.KAFKA_OFFSET_METADATA_BYTES:
        return Code.OFFSET_METADATA_TOO_LARGE
    return Code.NONE


async def fetch_offsets(session: Session, request: OffsetFetchRequest) -> OffsetFetchResponse:
    """Return committed offsets, including those that another node has just acknowledged.

    Raises the errors that are worth a retry, which closes the connection. librdkafka then asks
    again, whereas NOT_COORDINATOR would make it leave the partitions unread until a rebalance.
    """
    try:
        session.require("read", "get_group", f"/streams/*/groups/{request.group}")
        await session.catch_up()
    except JobdError as error:
        if error.retryable:
            raise
        code = _code_of(error)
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


def _code_of(error: JobdError) -> Code:
    return code_of(error, _CODES, Code.NOT_COORDINATOR)
