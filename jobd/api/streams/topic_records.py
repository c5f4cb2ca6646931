"""Handlers that produce and read records, as JSON or in the stored batch format."""

from __future__ import annotations

import zlib
from collections.abc import Callable
from functools import partial
from typing import Annotated, Any, Final, NamedTuple, TypeVar

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.topic import batch
from actors.core.topic.intake import admitted, split
from actors.core.topic.json_form import NewRecord, RecordView, view_of
from actors.core.topic.page import Page, page_at
from actors.core.topic.requests import Fetched, Produced
from actors.core.topic.start import check_partition
from actors.core.topic.topics import find_topic, is_awaited, new_topic
from actors.errors import InvalidInput, NotFound
from actors.model.topic import Topic
from jobd.api.base.catch_up import CatchUp, catch_up_of_request
from jobd.api.base.reading import beside_loop
from jobd.api.gateway import Written
from jobd.api.kv import BYTES
from jobd.api.routing.call import Call, Reply, once
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import (
    ChangeQuery,
    Number,
    ReadQuery,
    Since,
    Wait,
    moment_or_ago,
    wait_seconds,
)
from jobd.api.routing.route import decode_body
from jobd.api.routing.submitter import submitter_of
from jobd.api.views.topic_views import (
    END,
    FROM,
    GAP,
    NEXT,
    START,
    Placed,
    PlacedBatch,
    PlacedRecords,
)

T = TypeVar("T")

_ON_LOOP_BYTES: Final = 256 * 1024
_ON_LOOP_RECORDS: Final = 2_000  # some five milliseconds

Partition = Annotated[int, Meta(ge=0, lt=limits.TOPIC_PARTITIONS)]

ROUTES: Final = Routes()


class RecordsBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Records to produce."""

    records: Annotated[list[NewRecord], Meta(min_length=1, max_length=limits.TOPIC_BATCH_RECORDS)]


class BatchQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `topic_id`, a topic that was deleted and made again is not found."""

    partition: Partition = 0
    topic_id: str | None = None


class FromQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """From `offset` on, or from the first record `since` a moment or so long ago (`10m`).

    Without either, or below the partition's start, from its start. Where there is no record yet,
    the answer waits for one for up to `wait`.
    """

    offset: Number | None = None
    since: Since | None = None
    wait: Wait | None = None


class RecordQuery(FromQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A page has at most `limit` records, and ends early after 1 MiB."""

    limit: Annotated[int, Meta(ge=1, le=limits.TOPIC_PAGE_RECORDS)] = 100


class FetchQuery(FromQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `topic_id`, a topic that was deleted and made again is not found."""

    partition: Partition = 0
    topic_id: str | None = None
    max_bytes: Annotated[int, Meta(ge=1, le=limits.TOPIC_BATCH_BYTES)] = limits.TOPIC_BATCH_BYTES


class RecordPage(msgspec.Struct, frozen=True):
    """A page of records, in order.

    The next page starts at `next_offset`, and you have read everything when that equals `end`.
    `start` and `end` are the partition's offsets. Some offsets between them may have no record.
    `gap` is true if retention has removed records from the `offset` or the time that you asked for.
    """

    items: list[RecordView]
    next_offset: int
    start: int
    end: int
    gap: bool = False


def topic_of(call: Call[Any, Any], topic_id: str | None = None) -> Topic:
    """Return the topic of the path, if it is the one of this id. Raises NotFound."""
    name = call.path("topic")
    topic = find_topic(call.gateway.view, name)
    if topic_id not in (None, topic.id):
        raise NotFound(f"the topic {name!r} was deleted, and a new topic now has the same name")
    return topic


# -- producing


def _destination(call: Call[Any, Any], topic_id: str | None = None) -> Topic:
    """Return the topic of the path. One that the records will create has no id. Raises NotFound."""
    if topic_id is None and is_awaited(call.gateway.view, call.path("topic")):
        return new_topic("", {}, call.clock())
    return topic_of(call, topic_id)


async def _create(call: Call[Any, Any]) -> None:
    """Create the topic. This leaves no receipt, or a script's repeat would skip its records."""
    with CatchUp(lambda: call.principal.credentials(call.gateway.view)):
        await call.gateway.topics.put(call.path("topic"), {})


@ROUTES.add(
    "POST",
    "/streams/{topic}/records",
    "write",
    "Produce records",
    large_body=RecordsBody,
    example={"records": [{"key": "customer-7", "data": {"orderId": 1}}]},
    returns=PlacedRecords,
    status=201,
    repeatable=True,
    counted=True,
)
async def produce_records(call: Call[ChangeQuery, bytes]) -> Reply:
    """Produce records. The response comes once a majority of the replicas have them on disk.

    A record goes to the partition that it specifies, or else to the partition for its key (murmur2,
    as in Kafka). All other records in a request go to a single partition. The records for each
    partition are appended together and in order, and may total at most 1 MiB.

    A request that spans several partitions is not atomic. After `outcome_unknown`, only some
    partitions may have their records. Send the same body with the same Idempotency-Key to add the
    missing records.

    If the topic is missing and a trigger waits for it, it is created with the default settings.
    """
    topic, cause = _destination(call), await submitter_of(call)
    is_small = len(call.body) <= _ON_LOOP_BYTES
    body: RecordsBody = await _done(partial(_records_body, call.body), is_small)
    repeat = _Repeat.of(call)
    work = partial(split, topic, body.records, repeat.id, cause, call.clock())
    batches, partitions = await _done(work, is_small and len(body.records) <= _ON_LOOP_RECORDS)
    if not topic.id:
        await _create(call)
        return await produce_records(call)  # someone may have been first, with more partitions
    produced = await _produce(call, topic, batches, repeat)
    offsets = {number: iter(range(each.base, each.end)) for number, each in produced.items()}
    items = [Placed(number, next(offsets[number])) for number in partitions]
    return _reply(call, repeat, produced, PlacedRecords(items))


class _Repeat(NamedTuple):
    """What a repeat of a request is known by: its key, that key with its token, and its body."""

    key: str
    id: str
    fingerprint: bytes

    @classmethod
    def of(cls, call: Call[Any, bytes]) -> _Repeat:
        key = call.idempotency_key
        if key is None and (script := catch_up_of_request().script) is not None:
            key = f"{script.attempt}/{script.fence}/{script.call}"
        key = key or call.gateway.topics.new_id()
        checksum = zlib.crc32(call.body)  # a batch has room for no more than 31 bits of it
        return cls(key, f"{call.principal.token_id} {key}", checksum.to_bytes(4))


async def _produce(
    call: Call[Any, bytes], topic: Topic, batches: dict[int, bytes], repeat: _Repeat
) -> dict[int, Produced]:
    known = {n: batch.with_id(each, repeat.id, repeat.fingerprint) for n, each in batches.items()}
    return await call.gateway.topics.produce(topic, known, repeat.key)


def _reply(
    call: Call[Any, bytes], repeat: _Repeat, produced: dict[int, Produced], value: Any
) -> Reply:
    is_repeat = all(each.is_repeat for each in produced.values())
    return once(Written(call.gateway.view.revision, is_repeat, repeat.key), value)


def _records_body(body: bytes) -> RecordsBody:
    try:
        body.decode()  # `data` is taken as it is, and its strings are not looked at
    except UnicodeDecodeError as error:
        raise InvalidInput(f"the body is not UTF-8 at byte {error.start}") from None
    records: RecordsBody = decode_body(RecordsBody, body)
    return records


# -- reading


@ROUTES.add(
    "GET",
    "/streams/{topic}/partitions/{partition}/records",
    "read",
    "Read the records of a partition",
    returns=RecordPage,
    errors=("corrupt",),
)
async def list_records(call: Call[RecordQuery, None]) -> Reply:
    """Read a partition's records in order. Only acknowledged records are returned."""
    text = call.path("partition")
    if not (text.isascii() and text.isdecimal() and len(text) < 10):
        raise InvalidInput(f"a partition must be a number, 0 or greater, not {text[:40]!r}")
    number = int(text)
    offset, fetched, gap = await _fetch(call, topic_of(call), number, limits.TOPIC_BATCH_BYTES)

    def shown(page: Page) -> RecordPage:
        items = [view_of(number, record) for record in page.records]
        return RecordPage(items, page.next, fetched.start, fetched.end, gap)

    return Reply(await read_page(fetched, offset, call.query.limit, shown))


@ROUTES.add(
    "POST",
    "/streams/{topic}/batches",
    "write",
    "Produce a binary record batch",
    accepts=(BYTES,),
    body_limit="TOPIC_BATCH_BYTES",
    returns=PlacedBatch,
    status=201,
    repeatable=True,
    counted=True,
)
async def produce_batch(call: Call[BatchQuery, bytes]) -> Reply:
    """Produce one RecordBatch v2, uncompressed or gzipped. The batch is stored as you send it."""
    topic, number = _destination(call, call.query.topic_id), call.query.partition
    check_partition(topic, number)
    cause, repeat = await submitter_of(call), _Repeat.of(call)
    checked = await _done(partial(admitted, call.body, cause), is_light(call.body))
    if not topic.id:
        await _create(call)
        topic = topic_of(call)
    produced = await _produce(call, topic, {number: checked}, repeat)
    placed = PlacedBatch(number, produced[number].base, produced[number].end)
    return _reply(call, repeat, produced, placed)


@ROUTES.add(
    "GET",
    "/streams/{topic}/batches",
    "read",
    "Read binary record batches",
    returns=bytes,
    produces=BYTES,
    headers=(FROM, NEXT, START, END, GAP),
    errors=("corrupt",),
)
async def fetch_batches(call: Call[FetchQuery, None]) -> Reply:
    """Read whole batches (RecordBatch v2) from a partition, in their stored form.

    The response contains up to `max_bytes`, but at least one batch if any record is available. The
    first batch may include records before the requested offset. The headers give the start of this
    read, the start of the next read, and the partition's start and end offsets. Another
    header is present if retention has removed records that you asked for.
    """
    query = call.query
    offset, fetched, gap = await _fetch(
        call, topic_of(call, query.topic_id), query.partition, query.max_bytes
    )
    offsets = {FROM: offset, NEXT: fetched.next, START: fetched.start, END: fetched.end}
    headers = {name: str(at) for name, at in offsets.items()}
    return Reply(fetched.batches, headers=headers | ({GAP: "true"} if gap else {}))


async def _fetch(
    call: Call[Any, None], topic: Topic, number: int, max_bytes: int
) -> tuple[int, Fetched, bool]:
    """Return the offset at which the read begins, what is there, and whether it lacks records."""
    query: FromQuery = call.query
    check_partition(topic, number)
    topics, partition = call.gateway.topics, topic.partition_id(number)
    offset, wait_s = query.offset or 0, wait_seconds(query.wait or "0")
    has_lost = False
    if query.since is not None:
        if query.offset is not None:
            raise InvalidInput("`offset` can't be combined with `since`")
        since_ms = moment_or_ago("since", query.since, call.clock())
        offset, has_lost = await topics.period_start(topic, number, max(since_ms, 0), call.clock())
    fetched = await topics.fetch(partition, offset, max_bytes=max_bytes, wait_s=wait_s)
    is_from_start = query.offset is None and query.since is None
    has_lost = has_lost or (offset < fetched.start and not is_from_start)
    return max(offset, fetched.start), fetched, has_lost


async def read_page(fetched: Fetched, offset: int, limit: int, use: Callable[[Page], T]) -> T:
    """Return what a function makes of the first records that were fetched from an offset on.

    Raises Busy, Corrupt.
    """
    return await _done(lambda: use(page_at(fetched, offset, limit)), is_light(fetched.batches))


# -- keeping the loop free


def is_light(batches: bytes) -> bool:
    """Return whether it takes little to go through the records of these batches."""
    if len(batches) > _ON_LOOP_BYTES:
        return False
    at = records = 0
    while at + batch.HEADER_BYTES <= len(batches):
        header = batch.header(batches, at)
        records += max(header.count, 1)
        if records > _ON_LOOP_RECORDS or batch.is_compressed(batches, at):
            return False
        at += max(header.size, batch.HEADER_BYTES)
    return True


async def _done(work: Callable[[], T], is_quick: bool) -> T:
    return work() if is_quick else await beside_loop(work)
