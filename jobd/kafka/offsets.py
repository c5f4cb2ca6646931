"""Commit and fetch the offsets of a Kafka group. They are the cursors of JobD's groups."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from actors import limits
from actors.core.store.view import View
from actors.core.topic.groups import Found, groups_named
from actors.core.topic.seats import Position
from actors.errors import Conflict, Forbidden, JobdError, NotFound
from jobd.kafka.membership import check_group_name, current_seats, member_path, renew
from jobd.kafka.session import Session, code_of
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

_CODES: Final[dict[type[JobdError], Code]] = {
    Forbidden: Code.GROUP_AUTHORIZATION_FAILED,
    NotFound: Code.UNKNOWN_TOPIC_OR_PARTITION,
    Conflict: Code.UNKNOWN_MEMBER_ID,
}


async def commit_offsets(session: Session, request: OffsetCommitRequest) -> OffsetCommitResponse:
    """Commit offsets, with one transaction for each topic."""
    if request.generation >= 0 and session.principal.may("write"):
        with suppress(JobdError):  # a commit counts as a heartbeat; each topic reports any error
            await renew(session, request.group, request.member, request.generation)
    topics = []
    async for topic in session.each(request.topics):
        try:
            errors = await _commit(session, request, topic)
        except JobdError as error:
            errors = {each.partition: _code_of(error) for each in topic.partitions}
        results = [CommittedPartition(partition=n, error=error) for n, error in errors.items()]
        topics.append(CommittedTopic(name=topic.name, partitions=results))
    return OffsetCommitResponse(topics=topics)


async def _commit(
    session: Session, request: OffsetCommitRequest, topic: CommitTopic
) -> dict[int, Code]:
    """Commit the offsets that are valid, and return the outcome for each partition."""
    name, id_, generation = request.group, request.member, request.generation
    path = member_path(topic.name, name, id_ or "-") + "/commit"
    session.require("write", "commit_offsets", path)
    check_group_name(name)
    count = (await session.topic(topic.name)).partitions
    wanted = {each.partition: each for each in topic.partitions}
    errors = {number: _check(each, count) for number, each in wanted.items()}
    if generation >= 0:
        seats = await current_seats(session, name, id_, generation)
        seated = next((each for each in seats if each.found.group.topic == topic.name), None)
        for number, error in errors.items():
            if seated and not error and not seated.may_commit(number):
                errors[number] = Code.REBALANCE_IN_PROGRESS
    positions = {
        number: Position(each.offset, each.metadata or "")
        for number, each in wanted.items()
        if not errors[number]
    }
    if positions:
        with session.change("commit_offsets", path, counted=True):
            await session.gateway.groups.commit_positions(
                topic.name, name, id_, generation, positions
            )
    return errors


def _check(wanted: CommitPartition, partitions: int) -> Code:
    if not 0 <= wanted.partition < partitions:
        return Code.UNKNOWN_TOPIC_OR_PARTITION
    if len((wanted.metadata or "").encode()) > limits.KAFKA_OFFSET_METADATA_BYTES:
        return Code.OFFSET_METADATA_TOO_LARGE
    return Code.NONE


async def fetch_offsets(session: Session, request: OffsetFetchRequest) -> OffsetFetchResponse:
    """Return committed offsets, including those that another node has just acknowledged."""
    try:
        session.require("read", "get_group", f"/streams/*/groups/{request.group}")
        await session.catch_up()
    except JobdError as error:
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
        cursor = found.cursor(view, number).noun
        if cursor.updated_ms:
            return PartitionOffset(partition=number, offset=cursor.offset, metadata=cursor.metadata)
    return PartitionOffset(partition=number)


def _code_of(error: JobdError) -> Code:
    return code_of(error, _CODES, Code.NOT_COORDINATOR)
