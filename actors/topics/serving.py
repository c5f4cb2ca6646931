"""Serves reads at a partition's owner, and tracks produce requests until they are acknowledged."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from typing import Any, NamedTuple

import msgspec

from actors import addresses, limits
from actors.core.topic import batch
from actors.core.topic.copy import Copy
from actors.core.topic.damage import Ranges
from actors.core.topic.owner import Appended, Owner
from actors.core.topic.recent_ids import RecentIds
from actors.core.topic.requests import Describe, Fetch, Fetched, OffsetAt, Produce, Produced
from actors.errors import Busy, Conflict, ReadOnly, Unavailable
from actors.runtime import After, Ask, CancelTimer, Effect, Fail, Reply, ReplyTo
from actors.topics.local import LocalNode
from actors.topics.reader import Count, FindTime, ReadBatches


class Reading(msgspec.Struct, frozen=True):
    """The tag of a read for a request. A fetch has the `offset` at which it begins."""

    epoch: int
    reply: ReplyTo | None
    offset: int | None = None


class WaitIsOver(msgspec.Struct, frozen=True):
    """No record has come for a fetch."""

    number: int


class _Waiting(NamedTuple):
    fetch: Fetch
    reply: ReplyTo | None


class Serving:
    """A part of the partition's actor, for one epoch."""

    def __init__(self, local: LocalNode, owner: Owner, copy: Copy, ids: RecentIds) -> None:
        self._local = local
        self._owner = owner
        self._copy = copy
        self._ids = ids
        self._producers: dict[int, list[tuple[ReplyTo | None, Produced]]] = {}  # by base
        self._waiting: dict[int, _Waiting] = {}
        self._numbers = count()

    def produce(self, request: Produce, reply: ReplyTo | None) -> Iterator[Effect]:
        """Append a batch, unless the log has it. The answer waits until it is acknowledged."""
        header = batch.header(request.batch)
        try:
            produced = self._ids.repeated(header)
            if produced is None or (request.must_be_kept and produced.end <= self._copy.log.start):
                self._ids.check_epoch(request.producer, request.after)
                self._ids.check_order(header, request.after, is_strict=request.is_strict)
                self._check_room()
                base, end, _ = self._owner.append(request.batch)
                self._ids.add(header, base, end, request.producer)
                produced = Produced(base, end)
        except (Busy, Conflict, ReadOnly) as error:
            yield Fail(reply, error)
            return
        if produced.end <= self._owner.acknowledged:
            yield Reply(reply, produced)
            return
        # A producer that repeats has given up its earlier questions, or does so soon.
        replies = self._producers.setdefault(produced.base, [])
        replies.append((reply, produced))
        if len(replies) > limits.TOPIC_REPEATS:
            yield Fail(replies.pop(0)[0], Unavailable("the batch is not acknowledged yet"))

    def _check_room(self) -> None:
        if not self._local.has_room() or not self._owner.has_room:
            raise self._no_room()
        if (
            self._owner.tail_bytes >= limits.PARTITION_PENDING_BYTES
            or self._local.unacknowledged_bytes >= limits.TOPICS_PENDING_BYTES
        ):
            raise Busy(
                "too many records are waiting to be written to their replicas; the limits are "
                f"{limits.PARTITION_PENDING_BYTES} bytes for a partition (PARTITION_PENDING_BYTES) "
                f"and {limits.TOPICS_PENDING_BYTES} for a node (TOPICS_PENDING_BYTES)",
                remedy="try again in a moment; `jobctl stream get` shows which replicas keep up",
            )

    def _no_room(self) -> ReadOnly:
        is_full = "has less free space than storage.min_free"
        share = f"their share of {limits.TOPICS_DISK_PERCENT}% (TOPICS_DISK_PERCENT)"
        if self._local.has_room():
            return ReadOnly(
                f"too many replicas of the partition are out of space: each one's disk {is_full}, "
                f"or its topics have used {share}",
                remedy="check the disks of the nodes that `jobctl stream get` lists",
            )
        if self._local.is_disk_full():
            return ReadOnly(
                f"the partition's disk {is_full}",
                remedy="free up space on the disk of the owner that `jobctl stream get` shows; "
                "other programs may have filled it",
            )
        return ReadOnly(
            f"topics have used {share} of the disk",
            remedy="shorten the retention of a topic, delete a topic, or enlarge the disk",
        )

    def acknowledged(self, batches: list[Appended]) -> Iterator[Effect]:
        """Answer the producers of these batches, and the fetches that wait for them."""
        for each in batches:
            for reply, produced in self._producers.pop(each.base):
                yield Reply(reply, produced)
        if not self._waiting:
            return
        base, end = batches[0].base, batches[-1].end
        fetched = self.fetched(b"".join([each.batch for each in batches]), end)
        for number, (fetch, reply) in list(self._waiting.items()):
            if fetch.offset < end:
                del self._waiting[number]
                yield CancelTimer(number)
                is_all = fetch.offset <= base and len(fetched.batches) <= fetch.max_bytes
                yield Reply(reply, fetched) if is_all else self._read_batches(fetch, reply)

    def fetch(self, request: Fetch, reply: ReplyTo | None) -> Iterator[Effect]:
        """Read from the disk, or wait for a record."""
        offset = max(request.offset, self._copy.log.start)
        if offset < self._owner.acknowledged:
            yield self._read_batches(request, reply)
        elif request.wait_ms <= 0 or offset > request.offset:
            yield Reply(reply, self.fetched(b"", offset))
        elif len(self._waiting) >= limits.PARTITION_WAITING_READS:
            busy = f"{len(self._waiting)} reads are already waiting at this partition"
            yield Fail(reply, Busy(f"{busy} (PARTITION_WAITING_READS)", remedy="try again soon"))
        else:
            number = next(self._numbers)
            self._waiting[number] = _Waiting(request, reply)
            wait_s = min(request.wait_ms / 1000, limits.TOPIC_WAIT_S)
            yield After(wait_s, WaitIsOver(number), key=number)

    def give_up(self, number: int) -> Iterator[Effect]:
        """Answer a fetch without a record."""
        waiting = self._waiting.pop(number, None)
        if waiting is not None:
            yield Reply(waiting.reply, self.fetched(b"", waiting.fetch.offset))

    def fetched(self, batches: bytes, next_offset: int) -> Fetched:
        """Return the answer of a fetch."""
        return Fetched(batches, next_offset, self._copy.log.start, self._owner.acknowledged)

    def look_up(
        self, request: Describe | OffsetAt, damage: Ranges, reply: ReplyTo | None
    ) -> Iterator[Effect]:
        """Have the reader answer. `damage` is that of the own copy."""
        owner, partition = self._owner, request.partition
        if isinstance(request, OffsetAt):
            yield self._read(FindTime(partition, request.timestamp_ms, owner.acknowledged), reply)
            return
        in_sync = tuple(filter(owner.is_in_sync, owner.grant.nodes))
        start, now_ms = self._copy.log.start, self._local.ageing.now_ms()
        damaged = (*[(self._local.id, *each) for each in damage], *owner.damaged)
        end, offsets = owner.acknowledged, request.offsets
        asked = Count(partition, start, end, in_sync, offsets, now_ms, damaged, owner.ends)
        yield self._read(asked, reply)

    def close(self) -> Iterator[Effect]:
        """Fail all that waits; the router asks the next owner."""
        error = Unavailable("the partition is moving to another owner node")
        for replies in self._producers.values():
            yield from [Fail(reply, error) for reply, _ in replies]
        for number, waiting in self._waiting.items():
            yield CancelTimer(number)
            yield Fail(waiting.reply, error)

    def _read_batches(self, fetch: Fetch, reply: ReplyTo | None) -> Effect:
        offset = max(fetch.offset, self._copy.log.start)
        most = min(fetch.max_bytes, limits.TOPIC_BATCH_BYTES)
        question = ReadBatches(fetch.partition, offset, self._owner.acknowledged, most)
        return self._read(question, reply, offset)

    def _read(self, question: Any, reply: ReplyTo | None, offset: int | None = None) -> Effect:
        return Ask(addresses.TOPIC_READER, question, Reading(self._owner.epoch, reply, offset))
