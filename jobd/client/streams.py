"""The methods of `client.streams`: topics and their records."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple, TypeVar

from actors import limits
from actors.core.topic import batch
from actors.core.topic.batch import Record
from actors.core.topic.json_form import RecordView
from actors.errors import Forbidden, NotFound
from jobd.api.base.message import ApiReply
from jobd.api.views.topic_views import (
    END,
    FROM,
    GAP,
    NEXT,
    START,
    Placed,
    PlacedRecords,
    TopicDetail,
    TopicPage,
    TopicSettings,
    TopicView,
)
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow, Items, pages
from jobd.client.follow import Follow, Gap
from jobd.client.json_value import json_of
from jobd.client.left_records import deleting_topic
from jobd.client.lost_data import lost_records
from jobd.client.nodes import filters_of
from jobd.client.operation import Operation
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Records(NamedTuple):
    """Records of a partition, in order. The next read begins at `next_offset`.

    `start` and `end` are the partition's: all is read when `next_offset` is `end`.
    """

    records: list[Record]
    next_offset: int
    start: int
    end: int


def get_topic(topic: str) -> Operation[TopicDetail]:
    """Return a topic with its partitions."""
    return Ops.get_topic(topic).into(TopicDetail)


def topic_for_producer(topic: str) -> Flow[TopicSettings]:
    """Return a topic's settings. Create the topic if a trigger waits for it. Raises NotFound."""
    try:
        found: TopicSettings = yield get_topic(topic)
    except NotFound as missing:
        creation = Ops.put_topic(topic, body=b"{}", if_awaited=True).into(TopicSettings)
        try:
            created: TopicSettings = yield creation
        except Forbidden:
            raise missing from None
        return created
    return found


def fetch_records(
    topic: str,
    partition: int,
    offset: int | None,
    *,
    since: str | None = None,
    wait_s: float = 0.0,
    max_bytes: int | None = None,
    topic_id: str | None = None,
) -> Operation[Records]:
    """Read batches as they are stored, and decode them here."""

    def decoded(reply: ApiReply) -> Records:
        after, start, end = (int(reply.headers[name]) for name in (NEXT, START, END))
        read = Records(batch.decode(reply.body, int(reply.headers[FROM])), after, start, end)
        if GAP in reply.headers or (offset is not None and offset < start):
            raise lost_records(partition, offset or 0, start, rest=read)
        return read

    fetch = Ops.fetch_batches(
        topic,
        partition=partition,
        offset=offset,
        since=since,
        max_bytes=max_bytes,
        topic_id=topic_id,
    )
    return fetch.waiting(wait_s).reading(decoded)


class Streams(Section[C]):
    """Topics: durable, partitioned logs of records."""

    @verb
    def create(
        self,
        topic: str,
        *,
        partitions: int | None = None,
        retention: str | None = None,
        retention_size: str | None = None,
        compact: bool | None = None,
        allow_loops: bool | None = None,
    ) -> Operation[TopicSettings]:
        """Create a topic, or update the settings that you pass, such as `retention="30d"`.

        Raises Conflict if the topic exists with a different number of partitions.
        """
        settings = {
            "partitions": partitions,
            "retention": retention,
            "retention_size": retention_size,
            "compact": compact,
            "allow_loops": allow_loops,
        }
        body = json_of(settings)
        return Ops.put_topic(topic, body=body).into(TopicSettings)

    @verb
    def get(self, topic: str) -> Operation[TopicDetail]:
        """Return a topic with its partitions. Raises NotFound."""
        return get_topic(topic)

    @listing
    def list(self, prefix: str = "") -> Items[TopicView]:
        """Yield the topics by name."""
        return pages(Ops.list_topics(prefix=prefix), TopicPage)

    @verb
    def delete(self, topic: str) -> Flow[None]:
        """Delete a topic with all its records. Raises NotFound."""
        return deleting_topic(topic, Ops.delete_topic(topic))

    @verb
    def produce(
        self,
        topic: str,
        records: Iterable[Mapping[str, Any] | RecordView],
        *,
        idempotency_key: str | None = None,
    ) -> Operation[Sequence[Placed]]:
        """Produce records such as `{"key": "a", "data": {"id": 1}}` and return their offsets.

        The records are stored durably, and only once, when this method returns. For many records,
        `Producer` is faster.
        """
        return (
            Ops.produce_records(topic, body=json_of({"records": [*records]}))
            .with_key(idempotency_key)
            .into_items(PlacedRecords)
        )

    @verb
    def fetch(
        self,
        topic: str,
        partition: int = 0,
        offset: int | None = None,
        *,
        since: str | None = None,
        wait_s: float = 0.0,
        max_bytes: int = limits.TOPIC_BATCH_BYTES,
    ) -> Operation[Records]:
        """Read a partition from its start, an offset, or `since` a timestamp or duration (`10m`).

        Keys and values are bytes. If there are no records yet, the call waits for up to `wait_s`.
        Raises Incomplete, with the rest as its `result`, if retention has removed requested ones.
        """
        return fetch_records(
            topic, partition, offset, since=since, wait_s=wait_s, max_bytes=max_bytes
        )

    @listing
    def tail(
        self,
        topic: str,
        *,
        partitions: Sequence[int] = (),
        key: str | None = None,
        headers: Mapping[str, str] | None = None,
        where: Mapping[str, Any] | None = None,
        last: int | None = None,
        since: str | None = None,
    ) -> Items[RecordView | Gap]:
        """Yield records as they arrive, starting with the `last` N or those `since` a given time.

        `where` filters on the record's data by path. No records are lost if the connection breaks.
        A `Gap` marks records that are no longer stored. Raises NotFound if the topic is deleted.
        """
        query = {
            "partition": partitions,
            "key": key,
            "header": [f"{name}={value}" for name, value in (headers or {}).items()],
            "filter": filters_of(where),
            "last": last,
            "since": since,
        }
        stream = Ops.tail_topic(topic, **query)
        yield Follow(stream, {"record": RecordView})
