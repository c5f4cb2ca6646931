"""The stream partition: the actor that keeps one copy of a partition of a topic.

A partition is an ordered log of records. Each node with a copy has this actor, at
`/partition/<id>`. One of them is the owner, which serves requests, and the others follow its log.
The records bypass the store, which holds only the *grant*: the owner, the nodes with copies, and
the *epoch*, a number that rises with each new owner. If the owner's node fails, another copy takes
over by committing a new grant, and keeps every acknowledged record. Messages for users call a copy
a replica, but it has nothing to do with the store's actor of that name.

The actor starts no jobs. A consumer (`actors/controllers/consumers.py`) fetches records for that,
and keeps a cursor in the store. The cursor moves past a record only once its job has succeeded or
has reported the record as done, so a record may be processed twice. A failed batch is halved until
the bad record is alone, and by default that record is then set aside as a dead letter.

It takes:
- `Produce`, `Fetch`, `Describe` and `OffsetAt` from a topic router, which finds the owner.
- `Seal` and `AppendBatches` from the owner: reject earlier epochs, and append these batches.
- `Look` from `/partitions` when the grant or the nodes may have changed.
- `Report` from anyone who wants to know how far the copies have got.

It sends:
- `Persist` to the topic journal, reads to the topic reader, and `Compact` to the topics' upkeep.
- `Seal` and `AppendBatches` to the followers, which respond with their `CopyState`.
- `SubmitTxn` to the store's replica, to change the grant.

For example, a client appends a batch to a partition with three copies:

1. The owner takes `Produce`, and gives the records their offsets.
2. It sends `Persist` to its journal, and `AppendBatches` to both followers.
3. The owner responds with `Produced` once the batch is durable on a majority that includes itself.
4. Only now are the records visible, so a `Fetch` that was waiting for them gets its response.

Rules of this file:
- An outdated view of the store must never make the actor delete a copy that an owner relies on. So
  the actor waits until its view has the node's session, and accepts no epoch that the view lacks.
- A copy responds only with durable data, and only after all earlier writes have finished.
- After a failed write, the actor discards its in-memory state, as if it had crashed.
- A copy that finds damage keeps its files, and repairs them from other copies. Reads wait for the
  first repair attempt. If that fails and another copy may have the batches, an owner hands over its
  ownership.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from typing import Any, ClassVar, Final, Literal, NamedTuple

import msgspec

from actors import addresses, limits
from actors.core.store.txn import Stale, Txn, at
from actors.core.topic import grants
from actors.core.topic.copy import Copy, first_safe_epoch
from actors.core.topic.damage import Damaged, Ranges, offsets_text, skip_command
from actors.core.topic.messages import AppendBatches, CopyState, Seal
from actors.core.topic.owner import Owner
from actors.core.topic.port import LogState, Slice
from actors.core.topic.recent_ids import RecentIds, ids_kept
from actors.core.topic.requests import Describe, Fetch, OffsetAt, Produce, Request
from actors.errors import Corrupt, JobdError, NotFound, Unavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.reports import PartitionReport, Report
from actors.model.topic import Grant, Topic, partition_number
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Fail,
    Failed,
    LoopActor,
    Reply,
    ReplyTo,
    handles,
)
from actors.store.replica_messages import SubmitTxn
from actors.topics.journal import Persist
from actors.topics.local import LocalNode
from actors.topics.mending import Lending, Mending
from actors.topics.reader import FindExpired, ReadIds
from actors.topics.replication import Asking, PauseIsOver, Replication
from actors.topics.serving import Reading, Serving, WaitIsOver
from actors.topics.upkeep import Compact

_log: Final = logging.getLogger(__name__)
_RETRY_S: Final = 1.0


class Look(msgspec.Struct, frozen=True):
    """The store may say something new about the partition or its nodes."""

    system_lane: ClassVar[bool] = True


class _Retry(msgspec.Struct, frozen=True):
    """A timer: repeat a failed request, such as a write or a transaction."""

    what: str


class _Advance(msgspec.Struct, frozen=True):
    pass


class _Upkeep(msgspec.Struct, frozen=True):
    pass


class _Task(NamedTuple):
    """The tag of a request that this actor has sent. Only one of each kind is open at a time."""

    what: str
    epoch: int = 0


class Partition(LoopActor):
    """One partition on one node. Without a copy, the actor sets no timer, and stops when idle."""

    mailbox_limit = limits.TOPIC_REQUESTS

    def __init__(self, local: LocalNode, partition: str) -> None:
        super().__init__()
        self._local = local
        self._id = partition
        self._key = keys.partition(partition)
        self._revision = -1  # the grant's revision in the store
        self._grant: Grant | None = None  # also None if the grant doesn't name this node
        self._plan: grants.GrantPlan | None = None
        self._copy: Copy | None = None
        self._afresh = False  # the files are to be removed
        self._mending: Mending | None = None
        self._owner: Owner | None = None
        self._replication: Replication | None = None
        self._serving: Serving | None = None
        self._heir = ""
        self._tasks: set[str] = set()
        self._answers: list[ReplyTo | None] = []  # the responses that wait for the next write
        self._answers_writing: list[ReplyTo | None] = []
        local.release(partition)
        local.note_damage(partition, ())

    # -- the store

    def on_start(self) -> Effects:
        """Find out whether this node is the owner, a follower or neither."""
        return [*self._follow(), *self._advance()]

    @handles(Look)
    def look(self, message: Look, context: Context) -> Effects:
        """Read the store again."""
        return self.on_start()

    def _follow(self) -> Iterator[Effect]:
        """Read the grant, and become the owner, resign or drop the copy accordingly."""
        local = self._local
        if self._revision < 0 and local.session is None:
            return
        entry = local.view.get(self._key)
        had_copy = self._revision < 0 or self._grant is not None
        self._revision = entry.revision if entry is not None else 0
        self._grant = grant = entry.record if entry and local.id in entry.record.nodes else None
        if grant is None:
            yield from self._forget()
            self._afresh |= had_copy
            return
        self._plan = plan = grants.plan_of(local.view, local.voters(), self._id, grant)
        is_mine = grant.owner == local.id and grant.session == local.session
        if self._owner is not None and (not is_mine or self._owner.epoch != grant.epoch):
            yield from self._resign()
        if is_mine and self._owner is None and self._copy is not None:
            self._owner = Owner(grant, self._copy)
            self._replication = Replication(local, self._id, self._owner, self.clock.monotonic_s)
        if self._owner is not None and self._replication is not None:
            self._owner.grant = grant
            self._replication.follow(plan.sessions)

    def _catch_up(self) -> Iterator[Effect]:
        """Follow the store before a message is handled, if the grant has changed."""
        entry = self._local.view.get(self._key)
        if (entry.revision if entry is not None else 0) != self._revision:
            yield from self._follow()

    def _resign(self) -> Iterator[Effect]:
        if self._serving is not None:
            yield from self._serving.close()
        self._owner = self._replication = self._serving = None
        self._heir = ""
        self._local.release(self._id)

    def _forget(self) -> Iterator[Effect]:
        """Discard the copy's in-memory state, and fail the requests that wait for it."""
        yield from self._resign()
        error = Unavailable("the partition's replica is not available on this node")
        yield from [Fail(reply, error) for reply in (*self._answers_writing, *self._answers)]
        self._copy, self._answers, self._answers_writing = None, [], []
        self._mending = None

    # -- every step ends here

    def _advance(self) -> Iterator[Effect]:
        """Acknowledge, replicate and write batches, and change the grant, as far as needed."""
        owner, copy = self._owner, self._copy
        self._local.note_damage(self._id, self._damage)
        if owner is not None and copy is not None and self._replication is not None:
            done = owner.advance()
            copy.acknowledged = max(copy.acknowledged, owner.acknowledged)
            self._local.count_unacknowledged(self._id, owner.tail_bytes)
            if done and self._serving is not None:
                yield from self._serving.acknowledged(done)
            yield from self._replication.send()
            if self._serving is None and owner.has_majority:
                kept = ids_kept(self._topic().partitions)
                yield from self._begin("ids", addresses.TOPIC_READER, ReadIds(self._id, kept))
        yield from self._persist()
        yield from self._change_grant()

    def _persist(self) -> Iterator[Effect]:
        """Send the pending writes to the journal, or load a copy that is not in memory."""
        copy = self._copy
        if "write" in self._tasks:
            return
        if self._afresh or (copy.writes if copy is not None else self._grant):
            writes = copy.writes if copy is not None else []
            yield from self._begin(
                "write", addresses.TOPIC_JOURNAL, Persist(self._id, tuple(writes), self._afresh)
            )
            writes.clear()
            self._afresh = False
            self._answers_writing, self._answers = self._answers, []
        elif self._answers:
            yield from self._report(self._answers)

    def _change_grant(self) -> Iterator[Effect]:
        grant, plan, owner = self._grant, self._plan, self._owner
        if grant is None or plan is None or self._copy is None:
            return
        if owner is None:
            wanted = grants.claimed(grant, plan, self._local.id)
        else:
            is_unfit = self._is_unfit()
            self._heir = grants.heir_of(owner, plan, is_unfit=is_unfit) if owner.is_serving else ""
            wanted = grants.owners_change(owner, plan, self._heir)
        if wanted is not None and "grant" not in self._tasks:
            checks, ops = (at(self._key, self._revision),), ((self._key, encode(wanted)),)
            txn = Txn(checks, ops, now_ms=self.clock.now_ms())
            yield from self._begin("grant", addresses.REPLICA, SubmitTxn(txn))

    def _begin(self, what: str, address: str, question: Any) -> Iterator[Effect]:
        if what not in self._tasks:
            self._tasks.add(what)
            epoch = self._owner.epoch if self._owner is not None else 0
            yield Ask(address, question, _Task(what, epoch), timeout_s=None)

    def _is_unfit(self) -> bool:
        is_repairable = self._mending is not None and self._mending.is_repairable
        return self._local.is_stopping or is_repairable or not self._local.has_room()

    @property
    def _damage(self) -> Ranges:
        return self._mending.damage if self._mending is not None else ()

    @property
    def _role(self) -> Literal["none", "follower", "owner"]:
        if self._copy is None:
            return "none"
        return "follower" if self._owner is None else "owner"

    def _other_copies(self) -> list[tuple[str, bool]]:
        """Return the nodes of the other copies, each with whether it is up."""
        assert self._grant is not None and self._plan is not None, "only a copy asks"
        others = [node for node in self._grant.copies if node != self._local.id]
        return [(node, node in self._plan.sessions) for node in others]

    def _topic(self) -> Topic:
        assert self._grant is not None, "only a copy asks"
        entry = self._local.view.get(keys.topic(self._grant.topic))
        assert entry is not None, "a topic goes with its grants"
        return entry.record

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Say how far this copy has got and, on the owner, how far the others have."""
        entry, copy = self._local.view.get(self._key), self._copy
        if entry is None:
            return [Fail(context.reply, NotFound("its node doesn't know this partition"))]
        followers = list(self._replication.followers()) if self._replication is not None else []
        start = end = acknowledged = 0
        if copy is not None:
            start, end, acknowledged = copy.durable.start, copy.durable.end, copy.acknowledged
        report = PartitionReport(
            topic=entry.record.topic,
            partition=partition_number(self._id),
            role=self._role,
            owner=entry.record.owner,
            epoch=entry.record.epoch,
            start=start,
            end=end,
            acknowledged=acknowledged,
            followers=tuple(followers[: message.limit]),
            followers_total=len(followers),
        )
        return [Reply(context.reply, report)]

    # -- as a follower

    @handles(Seal, AppendBatches)
    def follow_owner(self, message: Seal | AppendBatches, context: Context) -> Iterator[Effect]:
        """Accept the owner's epoch or append its batches, and respond once that is durable."""
        yield from self._catch_up()
        copy, grant = self._copy, self._grant
        if copy is None or grant is None or message.epoch > grant.epoch:
            yield Fail(context.reply, Unavailable("the replica does not know this epoch yet"))
        else:
            self._answers.append(context.reply)
            if isinstance(message, Seal):
                copy.promise(message.epoch)
            elif not message.batches or self._local.has_room():
                copy.take(message)
        yield from self._advance()

    def _report(self, replies: list[ReplyTo | None]) -> Iterator[Effect]:
        if replies and (copy := self._copy) is not None:
            is_unfit, is_full = self._is_unfit(), not self._local.has_room()
            state = CopyState(copy.report(), is_unfit, is_full, copy.compacted, self._damage)
            yield from [Reply(reply, state) for reply in replies]
            replies.clear()

    # -- as the owner

    @handles(Produce, Fetch, Describe, OffsetAt)
    def request(self, message: Request, context: Context) -> Iterator[Effect]:
        """Serve a request, or fail it so that the router tries again."""
        yield from self._catch_up()
        serving, owner, reply = self._serving, self._owner, context.reply
        if isinstance(message, Fetch) and message.from_copy and self._mending is not None:
            yield self._mending.lend(message, reply)
        elif serving is None or owner is None or not owner.is_serving:
            yield Fail(reply, self._why_not_serving())
        elif isinstance(message, Fetch):
            yield from serving.fetch(message, reply)
        elif not isinstance(message, Produce):
            yield from serving.look_up(message, self._damage, reply)
        elif self._heir:
            yield Fail(reply, Unavailable("the partition is moving to another owner node"))
        else:
            yield from serving.produce(message, reply)
            self._local.count_unacknowledged(self._id, owner.tail_bytes)
            if self.next_is(Produce):
                yield After(0, _Advance(), key="advance")  # the next request may have expired
                return
        yield from self._advance()

    def _why_not_serving(self) -> Unavailable:
        if self._owner is None:
            return Unavailable("the partition is moving to another owner node")
        if self._owner.is_lost:
            return Unavailable(
                "too many replicas of the partition have lost their files",
                remedy="restore a backup, or delete the topic",
            )
        return Unavailable("the partition's owner is waiting for a majority of its replicas")

    @handles(WaitIsOver)
    def wait_is_over(self, message: WaitIsOver, context: Context) -> Effects:
        """Respond to a `Fetch` whose wait has ended without new records."""
        return self._serving.give_up(message.number) if self._serving is not None else None

    @handles(PauseIsOver)
    def pause_is_over(self, message: PauseIsOver, context: Context) -> Iterator[Effect]:
        """Resume sending to a follower after a pause."""
        yield from self._catch_up()
        if self._replication is not None:
            self._replication.resume(message.node)
        yield from self._advance()

    # -- retention and compaction

    @handles(_Upkeep)
    def upkeep(self, message: _Upkeep, context: Context) -> Iterator[Effect]:
        """Repair or compact this copy's log. The owner also applies retention for all copies."""
        yield from self._catch_up()
        copy, owner, grant = self._copy, self._owner, self._grant
        if copy is not None and grant is not None:
            yield After(limits.TOPIC_UPKEEP_S, _Upkeep(), key="upkeep")
            topic, now_ms = self._topic(), self._local.ageing.now_ms()
            if owner is not None and owner.is_serving:
                copy.everywhere = owner.everywhere
                yield from self._retain(owner, copy, topic, now_ms)
            if self._mending is not None and self._damage:
                yield from self._mending.retry()
            elif topic.compact and (below := self._held(copy)) > copy.log.start:
                since_ms = now_ms - limits.TOMBSTONE_KEEP_S * 1000
                asked = Compact(self._id, below, min(below, copy.everywhere), since_ms)
                yield from self._begin("compact", addresses.TOPIC_UPKEEP, asked)
        yield from self._advance()

    def _retain(self, owner: Owner, copy: Copy, topic: Topic, now_ms: int) -> Iterator[Effect]:
        for node in owner.grant.nodes if topic.compact or self._damage or owner.damaged else ():
            # A follower compacts and shares only the records that it knows to be acknowledged.
            owner.ask_again(node)
        is_limited = topic.retention_ms or topic.retention_bytes
        if is_limited and (held := self._held(copy)) > copy.log.start:
            since_ms = now_ms - topic.retention_ms if topic.retention_ms else 0
            asked = FindExpired(self._id, since_ms, topic.retention_bytes, held)
            yield from self._begin("retain", addresses.TOPIC_READER, asked)

    def _held(self, copy: Copy) -> int:
        """Return the first offset to keep, because a job needs it or it isn't acknowledged yet."""
        cursors = [entry.record for _, entry in self._local.view.scan(keys.cursor(self._id, ""))]
        in_jobs: list[int] = [cursor.offset for cursor in cursors if cursor.job]
        return min([copy.acknowledged, copy.durable.end, *in_jobs])

    # -- responses

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Handle a response. A response from an earlier epoch no longer counts."""
        yield from self._catch_up()
        tag, value = message.tag, message.value
        if isinstance(tag, Mending | Lending):
            yield from self._mend(tag, value)
            return
        assert isinstance(tag, _Task | Asking | Reading), "it asks nothing else"
        is_current = self._owner is not None and self._owner.epoch == tag.epoch
        if isinstance(tag, _Task) and isinstance(value, Stale):  # the node needs a new session
            yield _later(tag)
        elif isinstance(tag, _Task):
            self._tasks.discard(tag.what)
            yield from self._done(tag.what, value, is_current=is_current)
        elif isinstance(tag, Asking):
            if is_current and self._replication is not None:
                yield from self._replication.answered(tag, value)
        elif is_current and self._serving is not None:
            answer = self._serving.fetched(*value) if isinstance(value, Slice) else value
            yield Reply(tag.reply, answer)
        else:
            yield Fail(tag.reply, self._why_not_serving())
        yield from self._advance()

    def _done(self, what: str, value: Any, *, is_current: bool) -> Iterator[Effect]:
        copy, owner = self._copy, self._owner
        if what == "write":
            yield from self._written(value)
        elif what == "compact" and copy is not None:
            copy.compacted = value
        elif copy is None or owner is None or not is_current:
            return
        elif what == "ids":
            ids = RecentIds(
                ids_kept(self._topic().partitions), value, is_compacted=self._topic().compact
            )
            self._serving = Serving(self._local, owner, copy, ids)
        elif what == "retain":
            copy.trim(value)

    def _written(self, stored: LogState) -> Iterator[Effect]:
        if self._afresh or self._grant is None:
            return  # this state describes files that are about to be removed
        if self._copy is not None:
            self._copy.durable = stored
            yield from self._report(self._answers_writing)
            return
        session = self._local.session or self._local.view.revision + 1
        self._copy = Copy(self._id, stored, first_safe_epoch(self._grant, session))
        self._mending = Mending(self._id, self._copy, self._other_copies)
        yield After(limits.TOPIC_UPKEEP_S * self.rng.random(), _Upkeep(), key="upkeep")
        yield from self._follow()

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Iterator[Effect]:
        """Try again in a moment, or fail the request."""
        yield from self._catch_up()
        tag, error = message.tag, message.error
        if isinstance(error, Damaged) and self._mending is not None:
            yield from self._mending.found(error)
        if isinstance(tag, Mending | Lending):
            yield from self._mend(tag, error)
            return
        assert isinstance(tag, _Task | Asking | Reading), "it asks nothing else"
        is_current = self._owner is not None and self._owner.epoch == tag.epoch
        if isinstance(tag, _Task):
            yield _later(tag)
            if tag.what == "write":
                _log.warning("a replica of a partition could not be written: %s", error)
                yield from self._forget()
        elif isinstance(tag, Asking) and is_current and self._replication is not None:
            yield from self._replication.answered(tag, None)
        yield from self._advance()
        if isinstance(tag, Reading):
            yield Fail(tag.reply, self._why_unread(tag, error, is_current and not self._heir))

    def _mend(self, tag: Mending | Lending, outcome: object) -> Iterator[Effect]:
        if isinstance(tag, Lending):
            yield Mending.lent(tag, outcome)
        elif tag is self._mending:
            yield from tag.go_on(outcome)
        yield from self._advance()

    def _why_unread(self, tag: Reading, error: BaseException, stays_owner: bool) -> JobdError:
        """Return the error of a read: Unavailable if the router is to try it again."""
        grant, mending = self._grant, self._mending
        if not (isinstance(error, Corrupt) and stays_owner and grant and mending):
            return Unavailable(str(error))
        if not isinstance(error, Damaged):
            return error
        offset = error.offset if tag.offset is None else tag.offset
        end, number = mending.given_up(max(offset, error.offset)), partition_number(self._id)
        if end is None:
            return Unavailable(str(error))
        skip = skip_command(grant.topic, "GROUP", number, end - offset)
        return Damaged(
            f"partition {number} of {grant.topic} is damaged on disk at "
            f"{offsets_text(error.offset, end)}, and no available replica has these records",
            error.offset,
            end,
            remedy="Start any node that is down, restore a backup, or continue at "
            f"offset {end}. For a group that has reached the damage: `{skip}`.",
        )

    @handles(_Retry, _Advance)
    def retry(self, message: _Retry | _Advance, context: Context) -> Iterator[Effect]:
        """Continue after a timer, and repeat the failed request if there is one."""
        if isinstance(message, _Retry):
            self._tasks.discard(message.what)
        yield from self._catch_up()
        yield from self._advance()


def _later(task: _Task) -> Effect:
    return After(_RETRY_S, _Retry(task.what))
