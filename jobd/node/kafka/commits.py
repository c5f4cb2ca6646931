"""Commit the offsets of a connection in their order, while it goes on reading requests.

Rules of this file:
- The commits that arrive during a write are merged into the next write, in which the latest offset
  of each partition wins. So a row of commits takes two writes, and doesn't grow if writes are slow.
- Only neighbors are merged, and only if they name the same group, member and generation.
- A commit is answered once its offsets, or later ones, are durable.
- A member's commit counts as a heartbeat.

librdkafka starts a new partition only when none of its commits is in flight, and a cooperative
member keeps committing meanwhile. A commit therefore waits for nothing but the store.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from actors import limits
from actors.core.topic.groups import group_at
from actors.core.topic.seats import Position, seat_in
from actors.errors import JobdError, NotFound
from actors.model import keys
from jobd.api.base.catch_up import CatchUp
from jobd.node.kafka.membership import check_group_name, member_path, renew
from jobd.node.kafka.offsets import offset_code
from jobd.node.kafka.session import Rejected, Session
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.groups import (
    CommitPartition,
    CommittedPartition,
    CommittedTopic,
    OffsetCommitRequest,
    OffsetCommitResponse,
)

_CURSOR_BYTES: Final = 1024  # that a cursor takes at most in a transaction, without its metadata


class _Sender(NamedTuple):
    group: str
    member: str
    generation: int

    def path(self, topic: str) -> str:
        return member_path(topic, self.group, self.member or "-") + "/commit"


class _Commit(NamedTuple):
    request: OffsetCommitRequest
    response: asyncio.Future[OffsetCommitResponse]

    @property
    def sender(self) -> _Sender:
        return _Sender(self.request.group, self.request.member, self.request.generation)

    @property
    def items(self) -> int:
        return sum(1 + len(topic.partitions) for topic in self.request.topics)


class Committing:
    """The commits of one connection."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._waiting: asyncio.Queue[_Commit] = asyncio.Queue(limits.KAFKA_PIPELINE)

    async def commit(self, request: OffsetCommitRequest) -> asyncio.Future[OffsetCommitResponse]:
        """Queue a commit, and return its response as a future."""
        commit = _Commit(request, asyncio.get_running_loop().create_future())
        await self._waiting.put(commit)
        return commit.response

    async def finish(self) -> None:
        """Wait until every commit so far has its response."""
        await self._waiting.join()

    async def run(self) -> None:
        """Write the commits as they come. Raises Unauthenticated once the token has ended."""
        while True:
            commits = [await self._waiting.get()]
            commits += [self._waiting.get_nowait() for _ in range(self._waiting.qsize())]
            for row in _rows(commits):
                await self._write(row)

    async def _write(self, row: list[_Commit]) -> None:
        session = self._session
        wanted: dict[str, list[CommitPartition]] = defaultdict(list)
        for commit in row:
            for topic in commit.request.topics:
                wanted[topic.name] += topic.partitions
        with CatchUp(lambda: session.principal.credentials(session.view)):
            codes = await _commit_topics(session, row[0].sender, wanted)
        for request, response in row:
            if not response.cancelled():  # the connection is closing
                response.set_result(_response(request, codes))
            self._waiting.task_done()


def _rows(commits: list[_Commit]) -> Iterator[list[_Commit]]:
    """Divide commits into those that are written together. A row is no larger than a request."""
    row: list[_Commit] = []
    items = 0
    for commit in commits:
        is_full = items + commit.items > limits.KAFKA_REQUEST_ITEMS
        if row and (is_full or commit.sender != row[0].sender):
            yield row
            row, items = [], 0
        row.append(commit)
        items += commit.items
    yield row


def _response(
    request: OffsetCommitRequest, codes: dict[str, Iterator[Code]]
) -> OffsetCommitResponse:
    """Take the outcomes of a request's offsets from those of its row."""
    topics = []
    for topic in request.topics:
        errors = {each.partition: next(codes[topic.name]) for each in topic.partitions}
        results = [CommittedPartition(partition=n, error=error) for n, error in errors.items()]
        topics.append(CommittedTopic(name=topic.name, partitions=results))
    return OffsetCommitResponse(topics=topics)


async def _commit_topics(
    session: Session, sender: _Sender, wanted: dict[str, list[CommitPartition]]
) -> dict[str, Iterator[Code]]:
    """Commit offsets topic by topic, and return their outcomes in the same order."""
    refusal = await _refusal(session, sender) if session.principal.may("write") else Code.NONE
    codes: dict[str, Iterator[Code]] = {}
    async for topic, offsets in session.each(wanted.items()):
        try:
            session.require("write", "commit_offsets", sender.path(topic))
            if refusal:
                raise Rejected(refusal)
            codes[topic] = iter(await _commit(session, sender, topic, offsets))
        except JobdError as error:
            codes[topic] = iter([offset_code(error)] * len(offsets))
    return codes


async def _refusal(session: Session, sender: _Sender) -> Code:
    """Return the error that applies to all of a commit's topics, if there is any."""
    try:
        check_group_name(sender.group)
        if sender.generation >= 0:
            await renew(session, *sender)
    except NotFound:
        return Code.UNKNOWN_MEMBER_ID
    except JobdError as error:
        return offset_code(error)
    return Code.NONE


async def _commit(
    session: Session, sender: _Sender, topic: str, offsets: list[CommitPartition]
) -> list[Code]:
    """Commit the last valid offset of each partition, and return the outcome of every offset."""
    stored = await session.topic(topic)
    found = group_at(session.view, keys.group(stored.id, sender.group))
    seated = seat_in(found, sender.member) if found and sender.generation >= 0 else None
    codes, latest = [], {}
    for each in offsets:
        code = _check(each, stored.partitions)
        if not code and seated and not seated.may_commit(each.partition):
            code = Code.REBALANCE_IN_PROGRESS
        if not code:
            latest[each.partition] = Position(each.offset, each.metadata or "")
        codes.append(code)
    for part in _parts(latest):
        with session.change("commit_offsets", sender.path(topic), counted=True):
            await session.gateway.groups.commit_positions(topic, *sender, part)
    return codes


def _parts(positions: dict[int, Position]) -> list[dict[int, Position]]:
    """Divide a topic's offsets among transactions. Only very much metadata needs a second one."""
    pairs = list(positions.items())
    longest = max([len(position.metadata.encode()) for _, position in pairs], default=0)
    count = limits.TXN_BYTES // (longest + _CURSOR_BYTES)
    return [dict(pairs[at : at + count]) for at in range(0, len(pairs), count)]


def _check(wanted: CommitPartition, partitions: int) -> Code:
    if not 0 <= wanted.partition < partitions:
        return Code.UNKNOWN_TOPIC_OR_PARTITION
    if len((wanted.metadata or "").encode()) > limits.KAFKA_OFFSET_METADATA_BYTES:
        return Code.OFFSET_METADATA_TOO_LARGE
    return Code.NONE
