"""Append the batches of Kafka producers, once each and in their order.

Rules of this file:
- A batch's id is made of its producer and of the sequence number at which it ends. The owner of the
  partition therefore knows a repeat, and can look up the batch that must precede it.
- A producer that is not idempotent is numbered by its connection, so that the node's own retries
  are safe.
- A batch is sent on while its predecessor is unacknowledged, but only the owner that has the
  predecessor accepts it. Otherwise it waits for the predecessor's outcome.
- After a failure that the client will retry, the connection appends nothing more and closes. The
  client then sends its batches again, in order.
- The parts of a large batch are sent on together, and each is appended only after the part before
  it. If another producer's records come between them, the client is told no offset.

These checks have three limits. A partition that has forgotten all batches of a producer accepts any
sequence number from it. Only the owner's memory holds the producers' epochs, so a new owner accepts
an old epoch until it sees a later one. And the log identifies a producer by a hash of 31 bits, so a
collision between two remembered producers rejects a batch as out of order.
"""

from __future__ import annotations

import asyncio
import secrets
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.job import within
from actors.core.topic import batch
from actors.core.topic.requests import Produce, Produced, Producer
from actors.errors import (
    Busy,
    Conflict,
    Forbidden,
    IdempotencyMismatch,
    InvalidInput,
    JobdError,
    NotFound,
    ReadOnly,
    TooLarge,
    Unavailable,
)
from actors.model.keys import attempt_parts
from jobd.api.base.reading import beside_loop
from jobd.api.streams.topic_records import is_light
from jobd.node.kafka.batches import is_packed, storable
from jobd.node.kafka.session import Rejected, Session, code_of, explained
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.records import (
    InitProducerIdRequest,
    InitProducerIdResponse,
    ProducedPartition,
    ProducedTopic,
    ProducePartition,
    ProduceRequest,
    ProduceResponse,
)

_OPERATION: Final = "produce_batch"
_SEQUENCES: Final = 2**31  # then the numbers start again at 0
_CODES: Final[dict[type[JobdError], Code]] = {
    TooLarge: Code.MESSAGE_TOO_LARGE,
    InvalidInput: Code.INVALID_RECORD,
    NotFound: Code.UNKNOWN_TOPIC_OR_PARTITION,
    Forbidden: Code.TOPIC_AUTHORIZATION_FAILED,
    IdempotencyMismatch: Code.INVALID_PRODUCER_EPOCH,
    Conflict: Code.OUT_OF_ORDER_SEQUENCE_NUMBER,
    ReadOnly: Code.KAFKA_STORAGE_ERROR,
}


class _Append(NamedTuple):
    """A batch that is on its way to its partition."""

    id: int
    outcome: asyncio.Future[ProducedPartition]


async def init_producer_id(request: InitProducerIdRequest) -> InitProducerIdResponse:
    """Give an idempotent producer a random id, which needs no record."""
    if request.transactional_id is not None:
        return InitProducerIdResponse(error=Code.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    return InitProducerIdResponse(producer_id=secrets.randbits(63), epoch=0)


class Producing:
    """The appends of one connection."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._name = secrets.token_hex(16)
        self._numbers = count()
        self._latest: dict[str, _Append] = {}  # by partition, until it has its outcome
        self._has_failed = False

    async def produce(self, request: ProduceRequest) -> asyncio.Future[ProduceResponse | None]:
        """Start to append the batches, and return the response as a future."""
        paced = self._session.each
        started = [
            [await self._start(request, topic.name, each) async for each in paced(topic.partitions)]
            for topic in request.topics
        ]
        return asyncio.ensure_future(
            self._response(request.acks, [t.name for t in request.topics], started)
        )

    async def _response(
        self, acks: int, names: list[str], started: list[list[asyncio.Future[ProducedPartition]]]
    ) -> ProduceResponse | None:
        topics = [
            ProducedTopic(name=name, partitions=[await asyncio.shield(each) for each in outcomes])
            for name, outcomes in zip(names, started, strict=True)
        ]
        if acks != 0:
            return ProduceResponse(topics=topics)
        if any(each.error for topic in topics for each in topic.partitions):
            self._session.is_closing = True  # the only way to tell this client
        return None

    async def _start(
        self, request: ProduceRequest, name: str, sent: ProducePartition
    ) -> asyncio.Future[ProducedPartition]:
        number, data = sent.partition, sent.batch or b""
        try:
            self._session.require("write", _OPERATION, _subject(name))
            if request.acks not in (-1, 0, 1):
                raise Rejected(Code.INVALID_REQUIRED_ACKS, "acks must be 0, 1 or all")
            partition = await self._session.partition(name, number)
            parts = await self._checked(data, needs_keys=(await self._session.topic(name)).compact)
        except JobdError as error:
            return _settled(self._failure(number, error))
        fields, outcomes = batch.preamble(data), {}  # by the number of records before the part
        before = 0
        for part in parts:
            previous = self._latest.get(partition)
            append = self._numbered(Produce(partition, part), fields, before, previous)
            outcome = asyncio.ensure_future(self._outcome(name, number, append, previous))
            header = batch.header(append.batch)
            self._latest[partition] = _Append(header.id, outcome)
            outcome.add_done_callback(partial(self._forget, partition))
            outcomes[before] = outcome
            before += header.count
        # Parts can be much larger than the request, so a connection holds only one batch of them.
        return outcomes[0] if len(parts) == 1 else _settled(await _combined(outcomes))

    def _numbered(
        self, request: Produce, fields: batch.Preamble, before: int, previous: _Append | None
    ) -> Produce:
        """Give an id and a predecessor to a part, which has so many records `before` it."""
        if fields.producer_id < 0:
            producer, name, end = None, self._name, next(self._numbers)
            after = previous.id if previous else -1
        else:
            first = (fields.sequence + before) % _SEQUENCES
            producer = Producer(fields.producer_id, fields.producer_epoch, first)
            name = f"kafka {producer.id} {producer.epoch}"
            end = (first + batch.header(request.batch).count) % _SEQUENCES
            after = batch.id_of(f"{name} {first}")
        known = batch.with_id(request.batch, f"{name} {end}", name.encode())
        return replace(request, batch=known, after=after, is_strict=before > 0, producer=producer)

    async def _checked(self, sent: bytes, *, needs_keys: bool) -> list[bytes]:
        """Return the parts in which a batch is stored. Raises InvalidInput, Rejected, Busy."""
        session = self._session
        batch.check_frame(sent)
        if not batch.is_intact(sent):
            raise Rejected(Code.CORRUPT_MESSAGE, "the batch fails its CRC-32C")
        attempt = session.principal.attempt
        cause = within(session.view, attempt_parts(attempt)[0]) if attempt else None
        convert = partial(storable, sent, cause, session.service.clock(), needs_keys)
        if is_packed(sent) or not is_light(sent):
            return await beside_loop(convert)
        await asyncio.sleep(0)  # a request may have many batches
        return convert()

    def _forget(self, partition: str, outcome: object) -> None:
        latest = self._latest.get(partition)
        if latest is not None and latest.outcome is outcome:
            del self._latest[partition]

    async def _outcome(
        self, name: str, number: int, request: Produce, previous: _Append | None
    ) -> ProducedPartition:
        try:
            with self._session.change(_OPERATION, _subject(name), counted=True):
                produced = await self._append(request, previous)
                if produced.end - produced.base != batch.header(request.batch).count:
                    raise Conflict("another batch of the producer ends at this sequence number")
        except JobdError as error:
            return self._failure(number, error)
        return ProducedPartition(partition=number, base=produced.base)

    async def _append(self, request: Produce, previous: _Append | None) -> Produced:
        topics = self._session.gateway.topics
        if previous is not None:
            if previous.id == request.after and not self._has_failed:
                with suppress(Conflict, Busy):
                    return await topics.append(replace(request, is_strict=True))
            await asyncio.shield(previous.outcome)
        if self._has_failed:
            raise Unavailable("an earlier batch of this connection has failed")
        return await topics.append(request)

    def _failure(self, number: int, error: JobdError) -> ProducedPartition:
        code = code_of(error, _CODES, Code.NOT_LEADER_OR_FOLLOWER)
        if error.retryable or code == Code.CORRUPT_MESSAGE:
            self._has_failed = self._session.is_closing = True
        return ProducedPartition(partition=number, error=code, message=explained(error))


def _settled(outcome: ProducedPartition) -> asyncio.Future[ProducedPartition]:
    future = asyncio.get_running_loop().create_future()
    future.set_result(outcome)
    return future


async def _combined(outcomes: dict[int, asyncio.Task[ProducedPartition]]) -> ProducedPartition:
    """Return the outcome of a batch from those of its parts."""
    parts = {before: await asyncio.shield(each) for before, each in outcomes.items()}
    if failed := [each for each in parts.values() if each.error]:
        return failed[0]
    is_together = all(each.base == parts[0].base + before for before, each in parts.items())
    return parts[0] if is_together else replace(parts[0], base=-1)


def _subject(topic: str) -> str:
    return f"/streams/{topic}/batches"
