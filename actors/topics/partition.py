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

This file follows the grant, and routes each message to the object for the actor's role: `NoCopy` or
`Following` in `roles.py`, or `Owning` in `owning.py`.

Rules of this file:
- An outdated view of the store must never make the actor delete a copy that an owner relies on. So
  the actor waits until its view has the node's session, and accepts no epoch that the view lacks.
- After a failed write, the actor discards its in-memory state, as if it had crashed.
- A copy that finds damage keeps its files, and repairs them from other copies. Reads wait for the
  first repair attempt. If that fails and another copy may have the batches, an owner hands over its
  ownership.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from typing import Any, ClassVar, Final

import msgspec

from actors import limits
from actors.core.store.txn import Stale, Txn, at
from actors.core.topic.damage import Damaged
from actors.core.topic.messages import AppendBatches, Seal
from actors.core.topic.port import LogState
from actors.core.topic.requests import Describe, Fetch, OffsetAt, Produce, Request
from actors.errors import NotFound, Unavailable
from actors.model import keys
from actors.model.codec import encode
from actors.model.reports import PartitionReport, Report
from actors.model.topic import Grant, partition_number
from actors.runtime import (
    After,
    Answered,
    Context,
    Effect,
    Effects,
    Fail,
    Failed,
    LoopActor,
    Reply,
    handles,
)
from actors.store.replica_messages import SubmitTxn
from actors.topics.local import LocalNode
from actors.topics.local_copy import LocalCopy
from actors.topics.mending import Lending, Mending
from actors.topics.owning import Owning
from actors.topics.replication import Asking, PauseIsOver
from actors.topics.roles import Following, NoCopy, WithCopy
from actors.topics.serving import Reading, WaitIsOver
from actors.topics.tasks import Begun, OpenTasks, Task

_log: Final = logging.getLogger(__name__)
_RETRY_S: Final = 1.0


class Look(msgspec.Struct, frozen=True):
    """The store may say something new about the partition or its nodes."""

    system_lane: ClassVar[bool] = True


class _Retry(msgspec.Struct, frozen=True):
    """A timer: repeat a failed request, such as a write or a transaction."""

    what: Task


class _Advance(msgspec.Struct, frozen=True):
    pass


class _Upkeep(msgspec.Struct, frozen=True):
    pass


class Partition(LoopActor):
    """One partition on one node. Without a copy, the actor sets no timer, and stops when idle."""

    mailbox_limit = limits.TOPIC_REQUESTS

    def __init__(self, local: LocalNode, partition: str) -> None:
        super().__init__()
        self._local = local
        self._id = partition
        self._key = keys.partition(partition)
        self._revision = -1  # the grant's revision in the store
        self._tasks = OpenTasks()
        self._role: NoCopy | Following | Owning = NoCopy(partition, self._tasks)
        local.release(partition)
        local.note_damage(partition, ())

    # -- the grant decides the role

    def on_start(self) -> Effects:
        """Find out whether this node is the owner, a follower or neither."""
        return [*self._follow(), *self._advance()]

    @handles(Look)
    def look(self, message: Look, context: Context) -> Effects:
        """Read the store again."""
        return self.on_start()

    def _catch_up(self) -> Iterator[Effect]:
        """Follow the store before a message is handled, if the grant has changed."""
        entry = self._local.view.get(self._key)
        if (entry.revision if entry else 0) != self._revision:
            yield from self._follow()

    def _follow(self) -> Iterator[Effect]:
        """Read the grant, and become the owner, resign or drop the copy accordingly."""
        is_first = self._revision < 0
        if is_first and self._local.session is None:
            return
        entry, role = self._local.view.get(self._key), self._role
        self._revision = entry.revision if entry else 0
        grant = entry.record if entry and self._local.id in entry.record.nodes else None
        if isinstance(role, NoCopy):
            may_have_files = is_first or role.grant is not None
            role.afresh |= may_have_files and grant is None
            role.grant = grant
        elif grant is None:
            yield from self._forget(role, None)
        else:
            role.copy.follow(grant)
            yield from self._own_or_follow(role, grant)

    def _own_or_follow(self, role: Following | Owning, grant: Grant) -> Iterator[Effect]:
        is_mine = grant.owner == self._local.id and grant.session == self._local.session
        if isinstance(role, Owning) and not (is_mine and role.epoch == grant.epoch):
            yield from role.resign()
            self._role = role = Following(role.copy, self._tasks)
        if is_mine and isinstance(role, Following):
            self._role = role = Owning(role.copy, self._tasks, self.clock.monotonic_s)
        if isinstance(role, Owning):
            role.follow_grant()

    def _forget(self, role: Following | Owning, grant: Grant | None) -> Iterator[Effect]:
        """Discard the copy's in-memory state. Load it again with a `grant`, or else remove it."""
        yield from role.close()
        self._role = NoCopy(self._id, self._tasks, grant, afresh=grant is None)
        self._local.note_damage(self._id, ())

    def _advance(self) -> Iterator[Effect]:
        """Let the role do what it can, and change the grant if needed. Every step ends here."""
        role = self._role
        yield from role.advance()
        if (wanted := role.wanted_grant()) and Task.GRANT not in self._tasks:
            checks, ops = (at(self._key, self._revision),), ((self._key, encode(wanted)),)
            txn = Txn(checks, ops, now_ms=self.clock.now_ms())
            yield from self._tasks.begin(SubmitTxn(txn), role.epoch)

    # -- requests

    @handles(Produce, Fetch, Describe, OffsetAt)
    def request(self, message: Request, context: Context) -> Iterator[Effect]:
        """Serve a router as the owner, or lend batches to a damaged copy."""
        yield from self._catch_up()
        role = self._role
        if isinstance(message, Fetch) and message.from_copy and isinstance(role, WithCopy):
            yield role.copy.mending.lend(message, context.reply)
        else:
            yield from role.serve(message, context.reply)
        if isinstance(message, Produce) and role.takes_records and self.next_is(Produce):
            yield After(0, _Advance(), key="advance")  # the next request may have expired
        else:
            yield from self._advance()

    @handles(Seal, AppendBatches)
    def follow_owner(self, message: Seal | AppendBatches, context: Context) -> Iterator[Effect]:
        """Accept the owner's epoch or append its batches, and respond once that is durable."""
        yield from self._catch_up()
        role = self._role
        if isinstance(role, WithCopy) and message.epoch <= role.copy.grant.epoch:
            role.copy.accept(message, context.reply)
        else:
            yield Fail(context.reply, Unavailable("the replica does not know this epoch yet"))
        yield from self._advance()

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Say how far this copy has got and, on the owner, how far the others have."""
        entry, role = self._local.view.get(self._key), self._role
        if entry is None:
            return [Fail(context.reply, NotFound("its node doesn't know this partition"))]
        followers = list(role.replication.followers()) if isinstance(role, Owning) else []
        start = end = acknowledged = 0
        if isinstance(role, WithCopy):
            copy = role.copy
            start, end, acknowledged = copy.durable.start, copy.durable.end, copy.acknowledged
        report = PartitionReport(
            topic=entry.record.topic,
            partition=partition_number(self._id),
            role=role.name,
            owner=entry.record.owner,
            epoch=entry.record.epoch,
            start=start,
            end=end,
            acknowledged=acknowledged,
            followers=tuple(followers[: message.limit]),
            followers_total=len(followers),
        )
        return [Reply(context.reply, report)]

    # -- timers

    @handles(WaitIsOver)
    def wait_is_over(self, message: WaitIsOver, context: Context) -> Effects:
        """Respond to a `Fetch` whose wait has ended without new records."""
        return self._role.give_up(message.number) if isinstance(self._role, Owning) else None

    @handles(PauseIsOver)
    def pause_is_over(self, message: PauseIsOver, context: Context) -> Iterator[Effect]:
        """Resume sending to a follower after a pause."""
        yield from self._catch_up()
        if isinstance(self._role, Owning):
            self._role.replication.resume(message.node)
        yield from self._advance()

    @handles(_Upkeep)
    def upkeep(self, message: _Upkeep, context: Context) -> Iterator[Effect]:
        """Repair or compact this copy's log. The owner also applies retention for all copies."""
        yield from self._catch_up()
        if isinstance(self._role, WithCopy):
            yield After(limits.TOPIC_UPKEEP_S, _Upkeep(), key="upkeep")
            yield from self._role.keep_up(self._local.ageing.now_ms())
        yield from self._advance()

    @handles(_Retry, _Advance)
    def retry(self, message: _Retry | _Advance, context: Context) -> Iterator[Effect]:
        """Continue after a timer, and repeat the failed request if there is one."""
        if isinstance(message, _Retry):
            self._tasks.end(message.what)
        yield from self._catch_up()
        yield from self._advance()

    # -- responses

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Handle a response. A response from an earlier epoch no longer counts."""
        yield from self._catch_up()
        tag, value = message.tag, message.value
        match tag:
            case Begun() if isinstance(value, Stale):  # the node needs a new session
                yield After(_RETRY_S, _Retry(tag.task))
            case Begun():
                self._tasks.end(tag.task)
                yield from self._done(tag, value)
            case Asking() if owner := self._owner_in(tag.epoch):
                yield from owner.replication.answered(tag, value)
            case Reading() if owner := self._owner_in(tag.epoch):
                yield owner.read(tag, value)
            case Reading():
                yield Fail(tag.reply, self._role.why_not_serving())
            case Mending() | Lending():
                yield from self._mend(tag, value)
        yield from self._advance()

    def _done(self, tag: Begun, value: Any) -> Iterator[Effect]:
        match tag.task:
            case Task.WRITE:
                yield from self._written(value)
            case Task.COMPACT if isinstance(self._role, WithCopy):
                self._role.copy.compacted = value
            case Task.IDS if owner := self._owner_in(tag.epoch):
                owner.start_serving(value)
            case Task.RETAIN if owner := self._owner_in(tag.epoch):
                owner.copy.trim(value)

    def _written(self, stored: LogState) -> Iterator[Effect]:
        role = self._role
        if isinstance(role, WithCopy):
            yield from role.copy.written(stored)
        elif role.grant and not role.afresh:  # otherwise these files are about to be removed
            copy = LocalCopy(self._local, self._id, stored, role.grant)
            self._role = Following(copy, self._tasks)
            yield After(limits.TOPIC_UPKEEP_S * self.rng.random(), _Upkeep(), key="upkeep")
            yield from self._follow()

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Iterator[Effect]:
        """Try again in a moment, or fail the request."""
        yield from self._catch_up()
        tag, error, role = message.tag, message.error, self._role
        if isinstance(error, Damaged) and isinstance(role, WithCopy):
            yield from role.copy.mending.found(error)
        match tag:
            case Begun():
                yield After(_RETRY_S, _Retry(tag.task))
                if tag.task is Task.WRITE:
                    yield from self._not_written(error)
            case Asking() if owner := self._owner_in(tag.epoch):
                yield from owner.replication.answered(tag, None)
            case Mending() | Lending():
                yield from self._mend(tag, error)
        yield from self._advance()
        if isinstance(tag, Reading):  # only now does the owner know whether it has an heir
            owner = self._owner_in(tag.epoch)
            yield Fail(
                tag.reply, owner.why_unread(tag, error) if owner else Unavailable(str(error))
            )

    def _not_written(self, error: BaseException) -> Iterator[Effect]:
        _log.warning("a replica of a partition could not be written: %s", error)
        if isinstance(role := self._role, WithCopy):
            yield from self._forget(role, role.copy.grant)

    def _mend(self, tag: Mending | Lending, outcome: object) -> Iterator[Effect]:
        if isinstance(tag, Lending):
            yield Mending.lent(tag, outcome)
        elif isinstance(self._role, WithCopy) and tag is self._role.copy.mending:
            yield from tag.go_on(outcome)

    def _owner_in(self, epoch: int) -> Owning | None:
        """Return the role, if this node is still the owner in that epoch."""
        role = self._role
        return role if isinstance(role, Owning) and role.epoch == epoch else None
