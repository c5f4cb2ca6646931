"""Read batches and offsets for Kafka consumers.

A fetch names many partitions, and returns once any of them has records. A partition without news
gets a *watch*: a long read that outlives the fetch. The next fetches skip the partition until its
watch ends, so idle partitions cost almost nothing beside a busy one.
"""

from __future__ import annotations

import asyncio
from typing import Final, NamedTuple

from actors import limits
from actors.core.topic import batch
from actors.core.topic.requests import Fetch, Fetched
from actors.errors import Corrupt, Forbidden, JobdError, NotFound
from jobd.api.streams.topic_records import read_page
from jobd.node.kafka.session import Rejected, Session, code_of
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.records import (
    FetchedPartition,
    FetchedTopic,
    FetchPartition,
    FetchRequest,
    FetchResponse,
    ListedPartition,
    ListedTopic,
    ListOffsetsPartition,
    ListOffsetsRequest,
    ListOffsetsResponse,
)

_WAVE: Final = 16  # partitions that are read at once; each may return a whole batch
_READ_S: Final = 2.0  # a partition without an owner must not hold up the others for longer
_WATCH_S: Final = 10.0
_AFTER_FAILURE_S: Final = 0.5
_BEYOND: Final = 2**62  # an offset above every end
_LATEST, _EARLIEST = -1, -2
_CODES: Final[dict[type[JobdError], Code]] = {
    NotFound: Code.UNKNOWN_TOPIC_OR_PARTITION,
    Forbidden: Code.TOPIC_AUTHORIZATION_FAILED,
    Corrupt: Code.CORRUPT_MESSAGE,
}


class _Watch(NamedTuple):
    """A partition had nothing new when it was read, and a task is waiting for that to change."""

    idle: FetchedPartition
    task: asyncio.Task[None]


class Fetching:
    """The fetches of one connection."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._watches: dict[str, _Watch] = {}  # by partition
        self._news = asyncio.Event()
        self._first = 0  # the partition that a full response left out, so that none starves

    async def fetch(self, request: FetchRequest) -> FetchResponse:
        """Return batches as soon as there are any, or none after the client's longest wait."""
        wanted = [(topic.name, each) for topic in request.topics for each in topic.partitions]
        room = min(request.max_bytes, limits.KAFKA_FETCH_BYTES)
        wait_s = min(request.max_wait_ms / 1000, limits.TOPIC_WAIT_S)
        deadline_s = asyncio.get_running_loop().time() + (wait_s if request.min_bytes > 0 else 0)
        while True:
            self._news.clear()
            found = await self._read_all(wanted, room)
            if any(each.batches or each.error for each in found.values()):
                break
            try:
                async with asyncio.timeout_at(deadline_s):
                    await self._news.wait()
            except TimeoutError:
                break
        topics: dict[str, list[FetchedPartition]] = {}
        for index, each in sorted(found.items()):
            topics.setdefault(wanted[index][0], []).append(each)
        return FetchResponse(
            topics=[FetchedTopic(name=name, partitions=each) for name, each in topics.items()]
        )

    async def _read_all(
        self, wanted: list[tuple[str, FetchPartition]], room: int
    ) -> dict[int, FetchedPartition]:
        """Read the partitions by their place in the request, until the response is full."""
        order = [(self._first + step) % len(wanted) for step in range(len(wanted))]
        found: dict[int, FetchedPartition] = {}
        size_bytes = 0
        for at in range(0, len(order), _WAVE):
            wave = order[at : at + _WAVE]
            share = (room - size_bytes) // len(wave)
            results = await asyncio.gather(*[self._read(*wanted[index], share) for index in wave])
            for index, result in zip(wave, results, strict=True):
                if size_bytes and size_bytes + len(result.batches) > room:
                    self._first = index
                    return found
                found[index] = result
                size_bytes += len(result.batches)
        return found

    async def _read(self, name: str, wanted: FetchPartition, share: int) -> FetchedPartition:
        session, number, offset = self._session, wanted.partition, wanted.offset
        try:
            session.require("read", "fetch_batches", f"/streams/{name}/batches")
            partition = await session.partition(name, number)
            if session.gateway.cluster.stale_ms:  # the partition would only look idle from here
                raise Rejected(Code.NOT_LEADER_OR_FOLLOWER)
            watch = self._watches.get(partition)
            if watch is not None and watch.idle.end == offset:
                return watch.idle
            most = max(1, min(wanted.max_bytes, share, limits.TOPIC_BATCH_BYTES))
            fetched = await self._within_bounds(Fetch(partition, offset, most))
        except JobdError as error:
            return FetchedPartition(partition=number, error=_code_of(error))
        batches = fetched.batches
        if not batches and fetched.next > offset:
            batches = _gap_up_to(fetched.next)
        end = fetched.end
        result = FetchedPartition(
            partition=number, end=end, stable_end=end, start=fetched.start, batches=batches
        )
        if not batches:
            self._watch(partition, result)
        return result

    async def _within_bounds(self, request: Fetch) -> Fetched:
        """Read at an offset. Raises Rejected if it is outside the partition, and Unavailable."""
        topics = self._session.gateway.topics
        fetched: Fetched = await topics.ask(request, _READ_S)
        if request.offset > fetched.end:  # a former owner's word would make the client skip records
            await self._session.catch_up()
            fetched = await topics.ask(request, _READ_S)
        if not fetched.start <= request.offset <= fetched.end:
            raise Rejected(Code.OFFSET_OUT_OF_RANGE)
        return fetched

    def _watch(self, partition: str, idle: FetchedPartition) -> None:
        service = self._session.service
        if service.watched_partitions < limits.KAFKA_WATCHED_PARTITIONS:
            service.watched_partitions += 1
            task = asyncio.create_task(self._wait_for_news(partition, idle.end))
            self._watches[partition] = _Watch(idle, task)

    async def _wait_for_news(self, partition: str, offset: int) -> None:
        session = self._session
        try:
            await session.gateway.topics.fetch(partition, offset, max_bytes=1, wait_s=_WATCH_S)
        except JobdError:  # the next read reports it, if it lasts
            await asyncio.sleep(_AFTER_FAILURE_S)
        finally:
            session.service.watched_partitions -= 1
            watch = self._watches.get(partition)
            if watch is not None and watch.task is asyncio.current_task():
                del self._watches[partition]
            self._news.set()


def _gap_up_to(offset: int) -> bytes:
    """Return an empty batch, which moves a client over offsets that have no records."""
    return batch.assemble(batch.Preamble(0, 0, -1, -1, -1, -1, -1, 0), b"", base=offset - 1)


async def list_offsets(session: Session, request: ListOffsetsRequest) -> ListOffsetsResponse:
    """Look up the start, the end or a time in each partition."""
    topics = []
    for topic in request.topics:
        listed: list[ListedPartition] = []
        for at in range(0, len(topic.partitions), _WAVE):
            wave = topic.partitions[at : at + _WAVE]
            listed += await asyncio.gather(*[_look_up(session, topic.name, each) for each in wave])
        topics.append(ListedTopic(name=topic.name, partitions=listed))
    return ListOffsetsResponse(topics=topics)


async def _look_up(session: Session, name: str, wanted: ListOffsetsPartition) -> ListedPartition:
    topics, number, time_ms = session.gateway.topics, wanted.partition, wanted.timestamp_ms
    try:
        session.require("read", "get_topic", f"/streams/{name}")
        partition = await session.partition(name, number)
        if time_ms in (_LATEST, _EARLIEST):
            bounds: Fetched = await topics.ask(Fetch(partition, _BEYOND, 1), _READ_S)
            offset = bounds.end if time_ms == _LATEST else bounds.start
            return ListedPartition(partition=number, offset=offset)
        if time_ms < 0:
            raise Rejected(Code.UNSUPPORTED_VERSION)
        offset = await topics.offset_at(partition, time_ms)
        fetched = await topics.fetch(partition, offset, max_bytes=1)
        records = await read_page(fetched, offset, 1, lambda page: page.records)
    except JobdError as error:
        return ListedPartition(partition=number, error=_code_of(error))
    if not records:
        return ListedPartition(partition=number)
    first = records[0]
    return ListedPartition(partition=number, offset=first.offset, timestamp_ms=first.timestamp_ms)


def _code_of(error: JobdError) -> Code:
    return code_of(error, _CODES, Code.NOT_LEADER_OR_FOLLOWER)
