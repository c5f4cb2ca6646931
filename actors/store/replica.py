"""The replica: the actor that commits a node's transactions, and keeps its copy of the store.

Each node has one, at `/replica`, to which the node's other actors submit transactions. Consensus
(`actors/core/consensus`) puts the transactions of all nodes in one order, and every replica applies
them in that order. A transaction commits only if the keys that it checks are still as its author
saw them. The replica stamps each transaction with the node's session and a sequence number, so that
a repeat is applied only once. Other actors read the applied state directly, without a message.

Only the nodes that are *voters* take part in consensus. Without a majority of them, transactions
wait, and a node that is cut off rejects the API's writes. The replica is never restarted alone: its
crash ends the node's process, and the next start recovers from the on-disk state and the log.

It takes:
- `SubmitTxn` from the API and other actors. It responds once the transaction is durable and
  applied, with `Committed`, `Conflict`, or `Stale` if the node's session has ended.
- `Subscribe` from an actor that follows the change feed, and `Barrier` before a linearizable read.
- `Packet` from other replicas, and `Forward` from a worker, which is a node without a vote.
- `Synced` or `NotSynced` from the log's writer, and `DiskRoom` from the actor that watches disks.
- `ChangeEpoch` to change the membership, `Settle` before a clean stop, and `Report`.

It sends:
- `Append` to the log's writer, `Packet` to other replicas and, on a worker, `Forward` to a voter.
- `Nudge` to the subscribers of the changed kinds of keys, and `Published` to the event bus.
- The changed rows to the writer of the on-disk state, in the background.

For example, the schedulers of two nodes claim the same job:

1. Each sends `SubmitTxn` to its own replica. Both claims check the same revision of the job.
2. The replicas exchange packets and append to their logs, until both claims are ordered and durable
   on a majority of the voters.
3. Every replica applies the first claim, which changes the job, so the second one's check fails.
4. One scheduler gets `Committed` and the other `Conflict`. Subscribers on all nodes get a `Nudge`.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from typing import Final

import msgspec

from actors import addresses, limits
from actors.core.cluster.node_names import name_of
from actors.core.consensus.group import (
    Alive,
    Apply,
    Group,
    GroupStatus,
    Imaged,
    Input,
    NotSynced,
    Read,
    Receive,
    Reconfigure,
    Sending,
    Submit,
    Synced,
    Tick,
)
from actors.core.consensus.messages import Packet
from actors.core.store.level import not_yet
from actors.core.store.state import State
from actors.core.store.subscribers import Subscribers
from actors.core.store.txn import Committed, Result, SessionRef
from actors.errors import Busy, ReadOnly, Unavailable
from actors.model import keys
from actors.model.epoch import Epoch
from actors.model.reports import ReplicaPeer, ReplicaReport, Report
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
    ReplyTo,
    Tell,
    handles,
)
from actors.runtime.messages.address import at_node, node_of
from actors.store.forwarding import Forward, ForwardAgain, Forwarded, Forwarding, Judged
from actors.store.image_backlog import ImageBacklog
from actors.store.image_writer import ImageWritten
from actors.store.log_writer import Append
from actors.store.replica_messages import (
    EVENTS,
    Barrier,
    ChangeEpoch,
    DiskRoom,
    Nudge,
    Published,
    Settle,
    SubmitTxn,
    Subscribe,
)

__all__ = ["ConsensusReplica", "Nudge", "Published", "Settle", "SubmitTxn", "Subscribe"]

_log: Final = logging.getLogger(__name__)
_IMAGE_EVERY_S: Final = 0.25  # so a short job is written once, and its attempt never
_RETRY_S: Final = 1.0


class _WriteImageNow(msgspec.Struct, frozen=True):
    pass


class _Waiter(msgspec.Struct, frozen=True):
    """The caller that waits for a numbered request. A remote caller also gets the revision."""

    reply: ReplyTo
    is_remote: bool = False


class ConsensusReplica(LoopActor):
    """Drives the consensus group, with the log and the state of one node.

    `is_linked(node)` returns whether a message would reach that node now. `fetch_snapshot(donor,
    index)` starts fetching the state from another node. `on_epoch(epoch)` is called when an epoch
    begins.
    """

    mailbox_limit = 65_536  # the group's queue is shorter, and responds with Busy when full
    is_urgent = True

    def __init__(
        self,
        group: Group,
        state: State,
        *,
        node: str,
        backlog: ImageBacklog,
        is_linked: Callable[[str], bool] = lambda _: False,
        fetch_snapshot: Callable[[str, int], object] = lambda _donor, _executed: None,
        on_epoch: Callable[[Epoch], object] = lambda _: None,
    ) -> None:
        super().__init__()
        self._group = group
        self._state = state
        self._node = node
        self._is_linked = is_linked
        self._fetch_snapshot = fetch_snapshot
        self._on_epoch = on_epoch
        self._session = 0
        self._ticket = 0
        self._waiting: dict[int, _Waiter] = {}  # in order of ticket
        self._opening: int | None = None
        self._early: list[tuple[SubmitTxn, Context]] = []  # submitted before there is a session
        self._forwarding = Forwarding(node, is_linked)
        self._ignored: dict[str, int] = {}  # node → its incarnation that contradicted this replica
        self._still_ignored: set[str] = set()  # those that haven't restarted since
        self._subscribers = Subscribers()
        self._backlog = backlog
        self._write_is_due = False
        self._settling: list[ReplyTo] = []
        self._full_since: float | None = None
        self._has_room = True
        self._tick_ms = 0  # the delay of the pending `Tick`, or 0 if there is none

    @property
    def read_only(self) -> str | None:
        """Why writes are rejected, or None: the last write failed, or the disk is nearly full."""
        if self._full_since is not None:
            return "the disk is full"
        if self._has_room:
            return None
        return "the disk's free space is below storage.min_free, or it is out of inodes"

    def group_status(self) -> GroupStatus:
        """Return the state of consensus."""
        return self._group.status(self.monotonic_ms())

    def on_start(self) -> Iterator[Effect]:
        """Save the changes from the log's replay, and announce this replica to the others."""
        yield from self._image_soon()
        if self._group.epoch.nodes == (self._node,):  # nobody else has commands for the workers
            for key, _ in self._state.scan(keys.NODES):
                if (node := keys.last(key)) != self._node:
                    yield from self._step(Sending(node, 0))
        yield from self._step(Tick())

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Say which commands are pending, and how far the other replicas have got."""
        status, pending = self.group_status(), self._group.pending(self.monotonic_ms())
        others = sorted({*status.epoch.nodes, *status.peers} - {self._node})
        peers = [ReplicaPeer(n, self._is_linked(n), status.peers.get(n)) for n in others]
        ignored = sorted(self._still_ignored)
        report = ReplicaReport(
            role=status.role,
            epoch=status.epoch.number,
            executed=status.index,
            waiting=len(self._waiting) + len(self._early),
            pending=tuple(pending[: message.limit]),
            pending_total=len(pending),
            peers=tuple(peers[: message.limit]),
            peers_total=len(peers),
            ignored=tuple(ignored[: message.limit]),
            ignored_total=len(ignored),
        )
        return [Reply(context.reply, report)]

    # -- submitting

    @handles(SubmitTxn)
    def submit(self, message: SubmitTxn, context: Context) -> Iterator[Effect]:
        """Stamp a transaction with the session, and submit it to consensus."""
        assert context.reply is not None, "SubmitTxn is an ask"
        if self._session == 0 and not message.opens_session:
            if len(self._early) < limits.PENDING_TXNS:
                self._early.append((message, context))
            else:
                early = f"{limits.PENDING_TXNS} writes are already waiting for the node to start"
                yield Fail(context.reply, Busy(early, remedy="try again in a moment"))
            return
        full = self._full(grows=message.grows)
        if error := full or not_yet(self._state, message.txn):
            yield Fail(context.reply, error)
            return
        ticket = self._wait(context.reply)
        number = 0 if message.opens_session else self._session
        ref = SessionRef(self._node, number, ticket, done_below=next(iter(self._waiting)))
        txn = msgspec.structs.replace(message.txn, session=ref)
        if message.opens_session:
            self._opening = ticket
        yield from self._step(Submit(ticket, txn, more=self.next_is(SubmitTxn)))

    def _wait(self, reply: ReplyTo, *, is_remote: bool = False) -> int:
        self._ticket += 1
        self._waiting[self._ticket] = _Waiter(reply, is_remote)
        return self._ticket

    def _full(self, *, grows: bool) -> ReadOnly | None:
        little_room = grows and not self._has_room
        if not little_room and (self._full_since is None or self._may_probe()):
            return None
        remedy = f"free some space; see `jobctl node disk {name_of(self._state, self._node)}`"
        return ReadOnly(f"{self.read_only}: the node is read-only", remedy=remedy)

    def _may_probe(self) -> bool:
        """While the disk is full, let one transaction through each second to see if it still is."""
        now = self.clock.monotonic_s()
        assert self._full_since is not None
        if now - self._full_since < _RETRY_S:
            return False
        self._full_since = now
        return True

    @handles(ChangeEpoch)
    def change_epoch(self, message: ChangeEpoch, context: Context) -> Iterator[Effect]:
        """Submit a change of membership to consensus."""
        assert context.reply is not None, "ChangeEpoch is an ask"
        ticket = self._wait(context.reply)
        yield from self._step(Reconfigure(ticket, message.txn, message.epoch))

    @handles(Barrier)
    def barrier(self, message: Barrier, context: Context) -> Iterator[Effect]:
        """Begin a linearizable read."""
        assert context.reply is not None, "Barrier is an ask"
        yield from self._step(Read(self._wait(context.reply)))

    @handles(DiskRoom)
    def room(self, message: DiskRoom, context: Context) -> Effects:
        """Note whether the disk has space for new work."""
        self._has_room = message.there
        return None

    # -- other nodes

    @handles(Packet)
    def packet(self, message: Packet, context: Context) -> Iterator[Effect]:
        """Handle a message of another replica, unless that process has contradicted this one."""
        sender = node_of(context.sender or "")
        if not sender or self._ignored.get(sender) == message.incarnation:
            return
        if contradiction := self._group.contradiction(message):
            self._ignored[sender] = message.incarnation
            self._still_ignored.add(sender)
            entry = self._state.get(keys.node(sender))
            _log.error(
                "node %s contradicts this node and is ignored until it restarts: %s; if a node runs"
                " on an old copy of its data directory, replace it with a new node",
                entry.record.name if entry is not None else sender,
                contradiction,
            )
            return
        self._still_ignored.discard(sender)
        yield from self._step(Receive(sender, message))

    @handles(Forward)
    def forward(self, message: Forward, context: Context) -> Iterator[Effect]:
        """Submit a worker's transaction, or tell the worker which revision a read must wait for."""
        assert context.reply is not None, "Forward is an ask"
        if message.txn is not None and (full := self._full(grows=False)):
            yield Fail(context.reply, full)
            return
        ticket = self._wait(context.reply, is_remote=True)
        yield from self._step(Read(ticket) if message.txn is None else Submit(ticket, message.txn))

    @handles(Answered)
    def judged(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Note a voter's response to a forwarded transaction or read."""
        assert isinstance(message.tag, Forwarded), "only that is asked here"
        self._forwarding.judged(message.tag.ticket, message.value)
        yield from self._pass_on()

    @handles(Failed)
    def not_judged(self, message: Failed, context: Context) -> Effects:
        """Retry soon, because the voter didn't respond or rejected the request."""
        assert isinstance(message.tag, Forwarded), "only that is asked here"
        return [self._forwarding.later(message.tag.ticket)]

    @handles(ForwardAgain)
    def forward_again(self, message: ForwardAgain, context: Context) -> Effects:
        """Try the next voter."""
        return self._forwarding.again(message.ticket, self._group.epoch)

    def _pass_on(self) -> Iterator[Effect]:
        for ticket in self._forwarding.shown(self._state.revision):
            yield from self._answer(ticket, None)

    # -- messages from the log, the failure detector and the clock

    @handles(Synced)
    def synced(self, message: Synced, context: Context) -> Iterator[Effect]:
        """Note that a record is durable."""
        self._full_since = None
        yield from self._step(message)
        yield from self._send_image(message.index)

    @handles(NotSynced)
    def not_synced(self, message: NotSynced, context: Context) -> Effects:
        """Note that the disk is full.

        Nothing was written, so the group fails the pending writes.
        """
        self._full_since = self.clock.monotonic_s()
        return self._step(message)

    @handles(Alive, Imaged, Sending)
    def hint(self, message: Alive | Imaged | Sending, context: Context) -> Effects:
        """Tell the group which nodes are alive, or how far an on-disk state has got."""
        return self._step(message)

    @handles(Tick)
    def tick(self, message: Tick, context: Context) -> Effects:
        """Let the group handle its timeouts."""
        self._tick_ms = 0
        return self._step(message)

    def _step(self, event: Input) -> Iterator[Effect]:
        effects = self._group.step(event, self.monotonic_ms())
        if effects.append:
            yield Tell(addresses.LOG, Append(effects.append))
        for to, packet in effects.send:
            if self._is_linked(to):
                yield Tell(at_node(to, addresses.REPLICA), packet)
        for batch in effects.apply:
            yield from self._apply(batch)
        for ticket, error in effects.refuse:
            yield Fail(self._waiting.pop(ticket).reply, error)
        for ticket in effects.ready:
            yield from self._answer(ticket, None)
        for own in effects.forward:
            # Nothing is forwarded twice. The sender tries the next voter instead.
            if self._waiting[own.ticket].is_remote:
                yield Fail(
                    self._waiting.pop(own.ticket).reply,
                    Unavailable("this node is no longer a voter"),
                )
            else:
                yield self._forwarding.begin(own, self._group.epoch)
        if effects.behind is not None:
            self._fetch_snapshot(*effects.behind)
        tick_ms = self._group.tick_ms
        if tick_ms and (not self._tick_ms or tick_ms < self._tick_ms):
            self._tick_ms = tick_ms
            yield After(tick_ms / 1000, Tick(), key="tick")

    # -- applying

    def _apply(self, batch: Apply) -> Iterator[Effect]:
        state = self._state
        before = state.revision
        for ticket, txn in zip(batch.tickets, batch.txns, strict=True):
            last = state.revision
            result = state.apply(txn)
            if state.revision > last:  # a repeat is answered as before, and changes nothing now
                self._backlog.changed(txn.ops, state.revision)
            if ticket:
                yield from self._answer(ticket, result)
            if own := self._forwarding.executed(txn):
                yield from self._answer(own, result)
        if batch.epoch is not None:
            self._on_epoch(batch.epoch)
        self._backlog.executed()
        if state.revision > before:
            kinds, events = state.kinds_after(before), state.take_events()
            if events:
                kinds.add(EVENTS)
                self._backlog.emitted(events)
                yield Tell(addresses.EVENT_BUS, Published(tuple(events)))
            for subscriber in self._subscribers.concerned(kinds, state.revision):
                yield Tell(subscriber, Nudge())
            yield from self._pass_on()
        yield from self._image_soon()

    def _answer(self, ticket: int, result: Result | None) -> Iterator[Effect]:
        waiter = self._waiting.pop(ticket)
        if waiter.is_remote:
            yield Reply(waiter.reply, Judged(result, self._state.revision))
            return
        yield Reply(waiter.reply, result)
        if ticket == self._opening and isinstance(result, Committed):
            self._session = result.revision
            self._opening = None
            early, self._early = self._early, []
            for message, context in early:
                yield from self.submit(message, context)

    @handles(Subscribe)
    def subscribe(self, message: Subscribe, context: Context) -> Effects:
        """Add a subscriber to the change feed. A restarted actor subscribes again."""
        assert context.sender is not None, "a subscriber is an actor"
        self._subscribers.add(context.sender, message.kinds, self._state.revision)
        return [Tell(context.sender, Nudge())]

    # -- the image, or on-disk state, which is written in the background

    def _image_soon(self) -> Iterator[Effect]:
        # The timer is set only once, so that a steady flow of commits can't postpone it forever.
        if not self._write_is_due and not self._backlog.is_writing and self._backlog:
            self._write_is_due = True
            yield After(_IMAGE_EVERY_S, _WriteImageNow(), key="image")

    @handles(_WriteImageNow)
    def write_image(self, message: _WriteImageNow, context: Context) -> Iterator[Effect]:
        """Pass the changed rows to the writer of the on-disk state, one batch at a time."""
        self._write_is_due = False
        if not self._backlog.is_writing:
            self._backlog.gather(self._state, self._group)
            yield from self._send_image()

    def _send_image(self, durable: int = 0) -> Iterator[Effect]:
        if image := self._backlog.take_image(durable):
            yield Tell(addresses.IMAGE, image)

    @handles(Settle)
    def settle(self, message: Settle, context: Context) -> Iterator[Effect]:
        """Respond once the on-disk state has every change."""
        assert context.reply is not None, "Settle is an ask"
        self._settling.append(context.reply)
        yield from self._step(Tick(is_last=True))
        yield from self._settled()

    def _settled(self) -> Iterator[Effect]:
        if self._settling and not self._backlog.is_writing:
            if self._backlog:
                yield Tell(self.address, _WriteImageNow())
                return
            yield from map(Reply, self._settling)
            self._settling = []

    @handles(ImageWritten)
    def image_written(self, message: ImageWritten, context: Context) -> Iterator[Effect]:
        """Continue with later changes. If the disk was full, keep the rows for another try."""
        if message.error is None:
            self._backlog.written()
            yield from self._settled()
            yield from self._image_soon()
            return
        self._backlog.take_back()
        self._write_is_due = True
        yield After(_RETRY_S, _WriteImageNow(), key="image")
