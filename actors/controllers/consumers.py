"""The actor that starts jobs for the records of topics, as `actors/core/consumer` decides.

Rules of this file:
- The actor decides for the consumer groups of the partitions that this node owns. It is harmless if
  two nodes briefly decide at once, because the store arbitrates.
- The actor waits for records with one fetch for all groups that are at the same offset.
- The actor follows changes to jobs only while one of its own jobs is active, so idle groups don't
  slow down other jobs.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from typing import ClassVar, Final, NamedTuple

import msgspec

from actors import addresses, limits
from actors.core.cluster.hold import is_on_hold
from actors.core.cluster.peers import Peers
from actors.core.consumer.advance import Known, advance
from actors.core.consumer.consumer import Consumer, consumer_at, consumers_of
from actors.core.consumer.dead_letters import Failure, dead_letter
from actors.core.consumer.definition import late_group
from actors.core.consumer.window import read_of
from actors.core.job import cancel
from actors.core.records import buckets
from actors.core.store.txn import Result
from actors.core.store.view import Change, View
from actors.core.timing.due import DueIndex
from actors.core.topic.batch import decode
from actors.core.topic.damage import Damaged
from actors.core.topic.requests import Fetch, Fetched
from actors.core.topic.topics import create_topic
from actors.errors import Busy, Corrupt, NotFound, Unavailable
from actors.model import keys
from actors.model.topic import Topic, partition_number
from actors.model.trigger import StreamSource
from actors.runtime import After, Answered, Ask, Context, Effect, Effects, Failed, handles
from actors.store.store_actor import RETRY_FAILED_MS, StoreActor

_log: Final = logging.getLogger(__name__)
_IDLE: Final = ("consumer", "cursor", "partition", "trigger")
_PER_TURN: Final = 64
_READ_BYTES: Final = 256 * 1024
_RETRY_MS: Final = 500
_NO_ROOM_MS: Final = 5_000


class _Reading(NamedTuple):
    """A fetch ahead of cursors. The first of a window does not wait: what it finds is overdue."""

    partition: str
    offset: int
    waits: bool


class _Copying(NamedTuple):
    """A dead letter on its way: its record is read, then it is produced."""

    key: str
    failure: Failure


class _Tick(msgspec.Struct, frozen=True):
    pass


class Consumers(StoreActor):
    """One per node. Its entities are cursors, claims that lack a group, and jobs to cancel."""

    grows: ClassVar = True
    follows: ClassVar = (*_IDLE, "job")

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__(view)
        self._peers = peers
        self._due = DueIndex()
        self._known: dict[str, Known] = {}  # by cursor, of those that it decides for
        self._jobs: dict[str, set[str]] = {}  # likewise: the keys of their jobs
        self._cursor_of: dict[str, str] = {}  # by the key of a job
        self._readers: dict[_Reading, dict[str, None]] = {}
        self._copying: set[str] = set()

    # -- the feed

    def needed(self) -> tuple[str, ...]:
        """Return the kinds to follow. Idle groups ignore jobs, so as not to slow them down."""
        return self.follows if self._cursor_of else _IDLE

    def rescan(self) -> Effects:
        """Look at all cursors again."""
        for key in self._known:
            self._due.set(key, 0)
        for key, _ in self.view.scan(keys.partition("")):
            self._partition_changed(keys.last(key))
        return None

    def changed(self, change: Change) -> Effects:
        """Note what a changed key concerns."""
        key = change.key
        match keys.kind(key):
            case "job" if key in self._cursor_of:
                self._due.set(self._cursor_of[key], 0)
            case "cursor":
                self._due.set(key, 0)
                _, partition, group = key.split("/")
                if change.deleted and (grant := self.view.get(keys.partition(partition))):
                    self._due.set(keys.consumer(grant.record.topic, group), 0)
            case "partition":
                self._partition_changed(keys.last(key))
            case "consumer":
                _, topic, group = key.split("/")
                self._source_changed(StreamSource(topic, group))
            case _ if keys.is_under(key, keys.TRIGGERS):
                if (entry := self.view.get(key)) and entry.record.stream is not None:
                    self._source_changed(entry.record.stream)
        return None

    def _partition_changed(self, partition: str) -> None:
        for key, _ in self.view.scan(keys.cursor(partition, "")):
            self._due.set(key, 0)
        grant = self.view.get(keys.partition(partition))
        if grant is not None and partition_number(partition) == 0:
            for claim, _ in self.view.scan(keys.consumer(grant.record.topic, "")):
                self._due.set(claim, 0)

    def _source_changed(self, source: StreamSource) -> None:
        self._due.set(keys.consumer(source.topic, source.group), 0)
        for consumer in consumers_of(self.view, source):
            self._due.set(consumer.key, 0)

    # -- deciding

    def decide(self) -> Iterator[Effect]:
        """Take the next step for what has changed or is due."""
        if is_on_hold(self.view):
            yield self.look_again()
            return
        now_ms = self.clock.now_ms()
        for key in self._due.pop(now_ms, _PER_TURN):
            if self.undecided(key):
                continue
            try:
                yield from self._act(key, now_ms)
            except Exception as error:  # after a crash, the same records would be read again
                self.report_failure(key, error)
                self._due.set(key, now_ms + RETRY_FAILED_MS)
        yield from self.subscribe_again()
        if (next_ms := self._due.next_ms) is not None:
            yield After(max(next_ms - now_ms, 0) / 1000, _Tick(), key="due")

    def _act(self, key: str, now_ms: int) -> Iterator[Effect]:
        match keys.kind(key):
            case "cursor":
                yield from self._advance(key, now_ms)
            case "consumer":
                yield from self._make_group(key, now_ms)
            case "job":
                why = "its consumer group has moved past this batch, or was reset or deleted"
                yield from self.submit(key, cancel(self.view, keys.last(key), why, now_ms))

    @handles(_Tick)
    def tick(self, message: _Tick, context: Context) -> Effects:
        """Decide what is due by now."""
        return self.decide()

    def landed(self, entity: str) -> None:
        """Continue from what the transaction has written."""
        self._due.set(entity, 0)

    def decided(self, entity: str, result: Result) -> Effects:
        """Decide again after a conflict."""
        self._due.set(entity, 0)
        return None

    def refused(self, entity: str) -> None:
        """Try again in a moment: the disk is full, for instance."""
        self._due.set(entity, self.clock.now_ms() + _RETRY_MS)

    def _owns(self, partition: str) -> bool:
        grant = self.view.get(keys.partition(partition))
        return grant is not None and grant.record.owner == self._peers.node

    def _make_group(self, key: str, now_ms: int) -> Iterator[Effect]:
        topic = self.view.get(keys.topic(key.split("/")[1]))
        if topic is not None and self._owns(topic.record.partition_id(0)):
            try:
                yield from self.submit(key, late_group(self.view, key, now_ms))
            except Busy:  # the trigger shows that it waits
                self._due.set(key, now_ms + _NO_ROOM_MS)

    def _advance(self, key: str, now_ms: int) -> Iterator[Effect]:
        consumer = consumer_at(self.view, key) if self._owns(key.split("/")[1]) else None
        self._follow_jobs(key, consumer)
        if consumer is None:
            self._known.pop(key, None)
            return
        known = self._known.get(key, Known())
        plan = advance(
            self.view,
            consumer,
            known,
            new_id=lambda: buckets.mint(self.view, now_ms, self.rng.getrandbits(80)),
            now_ms=now_ms,
        )
        self._known[key] = Known(plan.window)  # after a conflict the rest is found out again
        if plan.txn is not None:
            yield from self.submit(key, plan.txn)
            return
        self._due.set(key, plan.due_ms)
        if plan.reads:
            waits = bool(plan.window.ends)
            yield from self._read(key, _Reading(consumer.partition_id, plan.window.next, waits))
        if plan.letter is not None and key not in self._copying:
            yield from self._copy(consumer, plan.letter, now_ms)

    def _follow_jobs(self, key: str, consumer: Consumer | None) -> None:
        """Note the jobs of a cursor, and cancel those that it has dropped: it was reset, say."""
        has_topic = self.view.get(keys.partition(key.split("/")[1])) is not None
        entry = self.view.get(key) if has_topic and keys.is_under(key, keys.CURSORS) else None
        spans = entry.record.spans if entry is not None else ()
        jobs: set[str] = {keys.job(span.job) for span in spans if span.job}
        for job in self._jobs.pop(key, ()):
            del self._cursor_of[job]
            if job not in jobs:
                self._due.set(job, 0)
        if consumer is not None and jobs:
            self._jobs[key] = jobs
            self._cursor_of.update(dict.fromkeys(jobs, key))

    # -- reading ahead

    def _read(self, key: str, reading: _Reading) -> Iterator[Effect]:
        if reading not in self._readers:
            wait_ms = limits.TOPIC_WAIT_S * 1000 if reading.waits else 0
            fetch = Fetch(reading.partition, reading.offset, _READ_BYTES, wait_ms)
            yield Ask(addresses.TOPIC_ROUTER, fetch, reading, timeout_s=None)
        self._readers.setdefault(reading, {})[key] = None

    def _was_read(self, reading: _Reading, fetched: Fetched) -> None:
        read, now_ms = read_of(reading.offset, fetched), self.clock.now_ms()
        for key in self._readers.pop(reading):
            if (known := self._known.get(key)) is not None:
                self._learn(key, known._replace(window=known.window.extended(read, now_ms)))

    def _learn(self, key: str, known: Known) -> None:
        if key in self._known:
            self._known[key] = known
            self._due.set(key, 0)

    # -- dead letters

    def _copy(self, consumer: Consumer, failure: Failure, now_ms: int) -> Iterator[Effect]:
        """Make the topic of dead letters if there is none, else read the record to copy."""
        assert consumer.source is not None, "a trigger gives a record up"
        name, key = consumer.source.dead_letters, consumer.key
        if self.view.get(keys.topic(name)) is not None:
            self._copying.add(key)
            fetch = Fetch(consumer.partition_id, failure.offset, 1)
            yield Ask(addresses.TOPIC_ROUTER, fetch, _Copying(key, failure))
            return
        try:
            topic = Topic(self.new_id(), 1, now_ms, retention_ms=0)
            yield from self.submit(key, create_topic(self.view, self._peers.voters(), name, topic))
        except Busy as error:
            self._learn(key, Known(obstacle=f"{name} can't be created: {error.message}"))

    def _produce(self, copying: _Copying, fetched: Fetched) -> Iterator[Effect]:
        key, failure = copying
        records, consumer = decode(fetched.batches, failure.offset, 1), consumer_at(self.view, key)
        source = consumer.source if consumer is not None else None
        into = self.view.get(keys.topic(source.dead_letters)) if source is not None else None
        is_there = bool(records) and records[0].offset == failure.offset
        if is_there and consumer is not None and into is not None:
            produce = dead_letter(consumer, failure, records[0], into.record)
            yield Ask(addresses.TOPIC_ROUTER, produce, copying)
        else:
            self._copying.discard(key)
            self._learn(key, Known() if is_there else Known(missing=failure.offset))

    # -- answers

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Continue with what was read, copied or decided."""
        tag = message.tag
        if not isinstance(tag, _Reading | _Copying):
            yield from super().answered(message, context)
            return
        try:
            if isinstance(tag, _Reading):
                self._was_read(tag, message.value)
            elif isinstance(message.value, Fetched):
                yield from self._produce(tag, message.value)
            else:
                self._copying.discard(tag.key)
                window = self._known.get(tag.key, Known()).window
                self._learn(tag.key, Known(window, copied=tag.failure.offset))
        except Corrupt as error:
            self._not_done(tag, error)
        yield from self.decide()

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Try again in a moment what a partition or the store has refused."""
        if not isinstance(message.tag, _Reading | _Copying):
            return super().failed(message, context)
        self._not_done(message.tag, message.error)
        return self.decide()

    def _not_done(self, tag: _Reading | _Copying, error: BaseException) -> None:
        if isinstance(tag, _Reading):
            for key in self._readers.pop(tag):
                self._not_read(key, tag.offset, error)
            return
        self._copying.discard(tag.key)
        if isinstance(error, Corrupt):  # the window is read again, and meets the damage
            self._learn(tag.key, Known(missing=tag.failure.offset))
        elif isinstance(error, Unavailable | NotFound):
            self._due.set(tag.key, self.clock.now_ms() + _RETRY_MS)
        else:
            _log.warning("a dead letter of %s has not been copied yet: %s", tag.key, error)
            self._due.set(tag.key, self.clock.now_ms() + _NO_ROOM_MS)

    def _not_read(self, key: str, offset: int, error: BaseException) -> None:
        window = self._known.get(key, Known()).window
        if not isinstance(error, Corrupt) or window.next != offset:
            self._due.set(key, self.clock.now_ms() + _RETRY_MS)
        elif isinstance(error, Damaged):
            self._learn(key, Known(window, damage=error))
        else:
            self._learn(key, Known(window, damage=Damaged(error.message, offset, offset + 1)))
