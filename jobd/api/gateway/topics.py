"""Access topics for the API: settings are in the store, and records go through `/topic_router`."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Final

from actors import addresses, limits
from actors.core.cluster.peers import Peers
from actors.core.store.txn import Txn
from actors.core.topic.period import has_lost_since
from actors.core.topic.requests import (
    Describe,
    Described,
    Fetch,
    Fetched,
    Located,
    OffsetAt,
    Produce,
    Produced,
    Request,
)
from actors.core.topic.topics import change_topic, create_topic, delete_topic, new_topic
from actors.errors import Busy, JobdError, MailboxFull, NoQuorum, OutcomeUnknown, ReadOnly
from actors.model import keys
from actors.model.topic import Topic
from actors.runtime import LoopFuture, LoopHost
from jobd.api.gateway.contact import Contact
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import check_place

_ANSWER_S: Final = limits.TOPIC_REQUEST_S + 1  # the router gives up first, and says why
_WAVE: Final = 256  # questions that are sent at once: the router's mailbox is bounded
_WAVE_S: Final = 0.05  # the longest that the next ones wait for their answers
_NOT_APPENDED: Final = (Busy, MailboxFull, NoQuorum, ReadOnly)


class Topics:
    """Makes, changes and deletes topics, and asks their partitions."""

    def __init__(self, repeats: Repeats, host: LoopHost, peers: Peers, contact: Contact) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._host = host
        self._peers = peers
        self._contact = contact
        self._tailed = 0  # partitions, of all tails
        self.new_id = repeats.new_id

    # -- settings

    async def put(
        self,
        name: str,
        settings: Mapping[str, Any],
        *,
        if_match: int | None = None,
        if_none_match: bool = False,
    ) -> bool:
        """Make a topic or change it; return whether it is new. `settings` are fields of Topic.

        Raises Conflict for another number of partitions, PreconditionFailed, Busy.
        """
        is_new = False

        def decide() -> Txn | int:
            nonlocal is_new
            entry = check_place(self._state, keys.topic(name), if_match, if_none_match)
            is_new, now_ms = entry is None, self._clock.now_ms()
            if entry is None:
                topic = new_topic(self.new_id(), settings, now_ms)
                return create_topic(self._state, self._peers.voters(), name, topic)
            return change_topic(name, entry, settings, now_ms) or entry.revision

        await self._writer.write(decide)
        return is_new

    async def delete(self, name: str, *, if_match: int | None = None) -> int:
        """Delete a topic with its records. Raises NotFound, PreconditionFailed."""

        def decide() -> Txn:
            txn = delete_topic(self._state, name, self._clock.now_ms())
            check_place(self._state, keys.topic(name), if_match)
            return txn

        return await self._writer.write(decide, frees=True)

    # -- records

    def ask(self, request: Request, timeout_s: float = _ANSWER_S) -> LoopFuture[Any]:
        """Ask about a partition; `actors/core/topic/requests.py` has the answers and errors."""
        return self._host.ask(addresses.TOPIC_ROUTER, request, timeout_s=timeout_s)

    async def produce(
        self, topic: Topic, batches: Mapping[int, bytes], key: str
    ) -> dict[int, Produced]:
        """Append a batch with an id to each of these partitions; return where they are.

        Raises OutcomeUnknown, with the idempotency key, when some of them are or may be there;
        else NoQuorum, Busy, ReadOnly, NotFound, IdempotencyMismatch.
        """
        self._contact.check("no record was produced")
        asked = {n: self.ask(Produce(topic.partition_id(n), each)) for n, each in batches.items()}
        done: dict[int, Produced] = {}
        failed: dict[int, JobdError] = {}
        for number, answer in asked.items():
            try:
                done[number] = await self._contact.answer(answer)
            except JobdError as error:
                failed[number] = error
        if failed:
            raise _failure(failed, key, is_partly_done=bool(done))
        return done

    async def append(self, request: Produce) -> Produced:
        """Append one batch. Raises NoQuorum, and the errors that `Produce` names."""
        self._contact.check("no record was produced")
        produced: Produced = await self._contact.answer(self.ask(request))
        return produced

    async def fetch(
        self,
        partition: str,
        offset: int,
        *,
        max_bytes: int = limits.TOPIC_BATCH_BYTES,
        wait_s: float = 0.0,
    ) -> Fetched:
        """Read batches from an offset on. Raises NotFound, Unavailable, Corrupt."""
        request = Fetch(partition, offset, max_bytes, int(wait_s * 1000))
        fetched: Fetched = await self.ask(request, wait_s + _ANSWER_S)
        return fetched

    async def offset_at(self, partition: str, timestamp_ms: int) -> int:
        """Return the offset of the first record of this time or later, else the end."""
        offset: int = (await self.ask(OffsetAt(partition, timestamp_ms))).offset
        return offset

    async def period_start(
        self, topic: Topic, number: int, since_ms: int, now_ms: int
    ) -> tuple[int, bool]:
        """Return a period's first kept offset, and whether retention has removed any of its own."""
        partition = topic.partition_id(number)
        first: Located = await self.ask(OffsetAt(partition, since_ms))
        start = (await self.fetch(partition, first.offset, max_bytes=1)).start
        has_lost = has_lost_since(topic, since_ms, first, start=start, now_ms=now_ms)
        return first.offset, has_lost or first.offset < start

    async def describe(self, requests: Sequence[Describe]) -> list[Described | None]:
        """Return how partitions are; None for one that has not answered in TOPIC_DESCRIBE_S."""
        asked: list[LoopFuture[Any]] = []
        for at in range(0, len(requests), _WAVE):
            with suppress(TimeoutError):
                async with asyncio.timeout(_WAVE_S):
                    await _answers(asked[-_WAVE:])
            asked += [self.ask(each, limits.TOPIC_DESCRIBE_S) for each in requests[at : at + _WAVE]]
        return await _answers(asked)

    # -- tails

    def check_tail(self, partitions: int) -> None:
        """Raise Busy unless there is room for a tail of so many partitions."""
        if self._tailed + partitions > limits.TAILED_PARTITIONS:
            raise Busy(
                f"tails on this node would follow {self._tailed + partitions} partitions; the "
                f"limit is {limits.TAILED_PARTITIONS} (TAILED_PARTITIONS)",
                remedy="Try again in a few seconds, follow fewer partitions, or use another node.",
            )

    @contextmanager
    def tailing(self, partitions: int, wait_s: float) -> Iterator[None]:
        """Count the partitions of a tail while it is open, and while its last fetches may wait."""
        self._count_tailed(partitions)
        try:
            yield
        finally:
            self._host.call_later(wait_s, self._count_tailed, -partitions)

    def _count_tailed(self, partitions: int) -> None:
        self._tailed += partitions


async def _answers(asked: Sequence[LoopFuture[Any]]) -> list[Any]:
    """Return the answers of questions, None for each that failed."""
    answers = []
    for future in asked:
        try:
            answers.append(await future)
        except JobdError:
            answers.append(None)
    return answers


def _failure(failed: Mapping[int, JobdError], key: str, *, is_partly_done: bool) -> JobdError:
    """Return the one error of a request of which these partitions have failed."""
    for error in failed.values():
        if not error.retryable:
            return error
    number, error = next(iter(failed.items()))
    if not is_partly_done and all(isinstance(each, _NOT_APPENDED) for each in failed.values()):
        return error
    return OutcomeUnknown(
        f"records may have been produced, but partition {number} has not acknowledged its records: "
        + error.message,
        idempotency_key=key,
        job_id="",
        remedy=f"repeat the request with the idempotency key {key}, on this node or another",
    )
