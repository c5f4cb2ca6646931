"""The sequence of epochs: run the current epoch's group, and move from one epoch to the next.

Rules:
- An epoch ends when a reconfiguration is executed, at the same command on every node. Later
  commands are void and are ordered again in the next epoch. The store's session tables ensure that
  they apply exactly once.
- Before this replica sends anything in a new epoch, the epoch's record is durable, and follows the
  records of all commands executed before it.
- A node that hears of a later epoch first catches up on the commands that lead to that epoch. It
  never votes before it has done so.
- A new voter was either a learner first or a founding member of the cluster.

The first replica to end an epoch still sends its remaining messages for that epoch. With two
members, the other member couldn't learn the decision in any other way.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from actors.core.consensus.catch_up import CatchUp
from actors.core.consensus.change import unfit
from actors.core.consensus.contradiction import in_decisions, in_fetched
from actors.core.consensus.executed_commands import ExecutedCommand, ExecutedCommands
from actors.core.consensus.group import (
    Alive,
    Apply,
    Effects,
    GroupStatus,
    Imaged,
    Input,
    NotSynced,
    Read,
    Receive,
    Reconfigure,
    Send,
    Sending,
    Submit,
    Synced,
    Tick,
)
from actors.core.consensus.journal import Journal
from actors.core.consensus.learner import Learner
from actors.core.consensus.messages import Commit, Fetch, Fetched, Message, Packet
from actors.core.consensus.packing import parts
from actors.core.consensus.position import Position, encode_position
from actors.core.consensus.records import EPOCH, encode_record
from actors.core.consensus.solo import Solo
from actors.core.consensus.statement import Statement
from actors.core.consensus.status import pending_of, status_of
from actors.core.consensus.tempo import Tempo
from actors.core.disk.ports import LogEntry
from actors.errors import Conflict, JobdError
from actors.model.epoch import Epoch
from actors.model.reports import PendingCommand

_BUSY_TICK_MS: Final = 20
_IDLE_TICK_MS: Final = 250
_LAZY_MS: Final = 200  # then also lazy records are made durable
_NOTHING: Final = Effects()
_NO_STATEMENT: Final = Statement(0, (), 0)


class Chain:
    """Implements `Group` for one node over all epochs."""

    def __init__(
        self,
        node: str,
        group: Solo | Tempo | Learner,
        epoch: Epoch,
        journal: Journal,
        executed: ExecutedCommands,
        *,
        incarnation: int,
        imaged: int = 0,
        durable_decisions: bool = True,
    ) -> None:
        self._node = node
        self._group = group
        self._epoch = epoch
        self._journal = journal
        self._executed = executed
        self._incarnation = incarnation
        self._imaged = imaged
        self._durable_decisions = durable_decisions
        self._catch_up = CatchUp(executed)
        self._alive: Alive | None = None
        self._refused: list[tuple[int, JobdError]] = []
        self._outbox: dict[str, list[Message]] = {}
        self._farewell: tuple[Send, ...] = ()  # of an epoch that this step has ended
        self._fetched: list[ExecutedCommand] = []
        self._hurried_ms = 0

    # -- a step

    def step(self, event: Input, now_ms: int) -> Effects:
        """Handle one input and return the effects."""
        group, journal = self._group, self._journal
        if isinstance(group, Tempo):
            group.replica.now_ms = now_ms
        again: tuple[LogEntry, ...] = ()
        match event:
            case Receive():
                self._receive(event.sender, event.packet, now_ms)
            case Submit() | Reconfigure():
                refused = unfit(event, self._epoch) or group.submit(event)
                if refused is not None:
                    return Effects(refuse=((event.ticket, refused),))
                is_asking = isinstance(group, Tempo) and group.rounds.is_asking
                if event.more or is_asking or not journal.is_free:
                    return _NOTHING  # it goes with the next command
            case Read():
                group.read(event)
            case Synced(index=index):
                group.synced(index)
                journal.synced(index)
            case NotSynced(error=error):
                journal.refused(now_ms)
                self._refuse(group.not_synced(), error)
            case Tick():
                again = journal.again(now_ms)
                if isinstance(group, Tempo):
                    group.tick()
                self._forget(now_ms)
                if event.is_last or now_ms - self._hurried_ms >= _LAZY_MS:
                    journal.hurry()
                    self._hurried_ms = now_ms
            case Alive():
                self._alive = event
                self._believe()
            case Imaged(index=index):
                self._imaged = max(self._imaged, index)
                self._forget(now_ms)
            case Sending():
                self._catch_up.sending(event, now_ms)
        return self._effects(again, now_ms, is_tick=isinstance(event, Tick))

    def _effects(self, again: tuple[LogEntry, ...], now_ms: int, *, is_tick: bool) -> Effects:
        """Do all that can be done now, then return the effects."""
        applies, catch_up = self._run(), self._catch_up
        group = self._group
        is_learner = isinstance(group, Learner)
        if applies and isinstance(group, Solo):  # which has no ticks
            self._forget(now_ms)
        if is_tick or is_learner:
            self._ask(now_ms)
        for node, answer in catch_up.answers():
            self._outbox.setdefault(node, []).append(answer)
        ready = group.ready()
        forward = group.forward() if isinstance(group, Learner) else []
        refuse, self._refused = self._refused, []
        append = again or self._journal.take()
        send, self._farewell = self._farewell + self._packets(), ()
        behind = catch_up.take_behind()
        if not (append or send or applies or refuse or ready or forward or behind):
            return _NOTHING
        return Effects(
            append, send, tuple(applies), tuple(refuse), tuple(ready), tuple(forward), behind
        )

    def _run(self) -> list[Apply]:
        """Execute what can be, over the ends of epochs."""
        applies: list[Apply] = []
        while True:
            for apply in self._execute():
                if apply.epoch is None:
                    applies.append(apply)
                    continue
                epoch = msgspec.structs.replace(apply.epoch, start=self._executed.index)
                applies.append(msgspec.structs.replace(apply, epoch=epoch))
                self._begin(epoch)
                break
            else:
                return applies

    def _execute(self) -> Iterable[Apply]:
        group = self._group
        if self._fetched and not isinstance(group, Solo):
            return self._execute_fetched(group)
        return group.run()

    def _execute_fetched(self, group: Tempo | Learner) -> Iterator[Apply]:
        while self._fetched:
            yield group.fetched(self._fetched.pop(0))
        yield from group.run()

    # -- epochs

    def _begin(self, epoch: Epoch) -> None:
        """Seal the present epoch and begin the next."""
        self._farewell += self._packets()  # the others wait for the decision that ends it
        old = self._group
        events, reads = old.unanswered(), old.unread()
        self._journal.drop_held()
        self._journal.append(EPOCH, encode_record(epoch))
        self._executed.begin_epoch()
        self._epoch = epoch
        self._group = group = make_group(
            epoch,
            self._node,
            self._incarnation,
            self._journal,
            self._executed,
            durable_decisions=self._durable_decisions,
        )
        if isinstance(old, Tempo) and isinstance(group, Tempo):
            group.rounds.count_on(old.rounds)
        self._believe()
        for event in events:
            if isinstance(event, Reconfigure):
                late = Conflict(
                    "another membership change was committed first",
                    remedy="check `jobctl cluster members`, and retry if you still need the change",
                )
                self._refused.append((event.ticket, late))
            elif refused := group.submit(event):
                self._refused.append((event.ticket, refused))
        for ticket in reads:
            group.read(Read(ticket))

    def _believe(self) -> None:
        if self._alive is not None and isinstance(self._group, Tempo):
            self._group.believe(self._alive.nodes, self._alive.leader)

    def _refuse(self, events: list[Submit | Reconfigure], error: JobdError) -> None:
        self._refused += [(event.ticket, error) for event in events]

    # -- packets

    def contradiction(self, packet: Packet) -> str:
        """Return why a packet contradicts the known order and must not be received; else ""."""
        if packet.cluster != self._epoch.cluster:
            return ""
        group, number, executed = self._group, self._epoch.number, self._executed
        known = group.replica.known if isinstance(group, Tempo) else {}
        votes = packet.messages if isinstance(group, Tempo) and packet.epoch == number else ()
        commands: list[ExecutedCommand] = []
        for message in packet.messages:
            if isinstance(message, Fetched):
                commands += _following(message, executed.index + len(commands))
        found = in_decisions(votes, executed, known)
        if found or not commands:
            return found
        decided = {m.id: m.ts for m in votes if isinstance(m, Commit) and m.id not in executed.ids}
        decided |= {id_: command.ts for id_, command in known.items() if command.is_committed}
        return in_fetched(commands, number, executed, decided)

    def _receive(self, sender: str, packet: Packet, now_ms: int) -> None:
        if packet.cluster != self._epoch.cluster:
            return
        if not self._catch_up.heard(sender, packet, now_ms):
            return
        for message in packet.messages:
            if isinstance(message, Fetch):
                self._catch_up.on_fetch(sender, message)
            elif isinstance(message, Fetched):
                self._take_fetched(sender, message, now_ms)
        if packet.epoch < self._epoch.number:
            if not any(isinstance(message, Fetch) for message in packet.messages):
                self._outbox.setdefault(sender, [])  # so that it learns of this epoch
            return
        group = self._group
        if isinstance(group, Tempo) and packet.epoch == self._epoch.number:
            replica = self._epoch.replica_of(sender)
            if replica is not None and replica == packet.replica:
                group.receive(replica, packet)

    def _take_fetched(self, sender: str, message: Fetched, now_ms: int) -> None:
        """Take the commands that come next, from whichever node they are."""
        self._fetched += _following(message, self._executed.index + len(self._fetched))
        if not message.commands:
            self._catch_up.too_old(sender, message, now_ms)

    def _ask(self, now_ms: int) -> None:
        """Ask for what others have executed, if it is time."""
        if isinstance(self._group, Solo):
            return
        is_learner = isinstance(self._group, Learner)
        ahead = self._catch_up.ahead()  # of a later epoch there may be other voters
        voters = []
        if ahead or is_learner:
            known = dict.fromkeys((*self._epoch.nodes, *ahead))
            voters = [node for node in known if node != self._node]
            if self._alive is not None:
                voters = [node for node in voters if node in self._alive.nodes]
        question = self._catch_up.question(voters, now_ms, is_learner=is_learner)
        if question is not None:
            node, fetch = question
            self._outbox.setdefault(node, []).append(fetch)

    def _packets(self) -> tuple[Send, ...]:
        group = self._group
        if isinstance(group, Tempo):
            for replica, messages in group.outgoing().items():
                self._outbox.setdefault(self._epoch.node_of(replica), []).extend(messages)
        if not self._outbox:
            return ()
        outbox, self._outbox = self._outbox, {}
        return tuple(
            [
                Send(node, self._packet(node, part))
                for node, messages in outbox.items()
                for part in parts(messages)
            ]
        )

    def _packet(self, node: str, messages: tuple[Message, ...]) -> Packet:
        group, replica, statement = self._group, 0, _NO_STATEMENT
        if isinstance(group, Tempo):
            replica = group.replica.me
            to = self._epoch.replica_of(node)
            if to is not None:
                statement = group.statement(to, self._catch_up.executed(node))
        return Packet(
            self._epoch.cluster,
            self._epoch.number,
            replica,
            self._incarnation,
            self._executed.index,
            self._imaged,
            statement.clock,
            statement.attached,
            statement.floor,
            messages,
            self._journal.durable,
        )

    def _forget(self, now_ms: int) -> None:
        """Drop executed commands that no node will ask for."""
        if isinstance(self._group, Solo) and not self._catch_up.places:
            upto = self._executed.index
        else:
            upto = self._catch_up.kept_from(self._epoch.nodes, self._node, self._imaged, now_ms)
        self._executed.drop(upto, self._catch_up.lacked_from(now_ms))
        if isinstance(self._group, Tempo):
            self._group.dropped(self._executed.oldest - 1)

    # -- what it says

    @property
    def epoch(self) -> Epoch:
        """The present epoch."""
        return self._epoch

    @property
    def tick_ms(self) -> int:
        """How soon the next Tick is to come, 0: none is needed."""
        group = self._group
        if group.is_busy:
            return _BUSY_TICK_MS
        if isinstance(group, Solo):  # it needs none, but to try a full disk again
            return _IDLE_TICK_MS if self._journal.is_refused else 0
        return _IDLE_TICK_MS

    @property
    def log_floor(self) -> int:
        """The last log record that can be deleted once the current state is on disk.

        The log keeps undecided commands, and the commands that are retained for lagging nodes.
        """
        kept = self._executed.first_record
        needed = min(self._group.first_needed, self._journal.durable + 1)
        return (needed if kept is None else min(needed, kept)) - 1

    @property
    def executed_record(self) -> int:
        """The last `EXECUTE` record, which must be durable before the current state is written.

        Otherwise a killed node could restart past commands that it can't pass on. After a crash of
        all nodes, a node that lagged by a single command would then need a snapshot.
        """
        return self._journal.last_lazy  # others are durable before anything is executed

    @property
    def index(self) -> int:
        """How many commands are executed."""
        return self._executed.index

    @property
    def logged(self) -> int:
        """The last durable record of the log."""
        return self._journal.durable

    def logged_by(self, node: str) -> int:
        """Return the last durable record of another node's log, as far as it has said."""
        place = self._catch_up.places.get(node)
        return place.logged if place is not None else 0

    def position(self) -> bytes:
        """Return what the image must say of consensus, beside the state of this moment."""
        executed, reserved = self._executed, self._group.reserved
        ids, logged = executed.ids.dump(), self._journal.durable
        return encode_position(
            Position(self._epoch, executed.index, executed.last, ids, reserved, logged)
        )

    def status(self, now_ms: int) -> GroupStatus:
        """Return its status."""
        peers = {node: place.executed for node, place in self._catch_up.places.items()}
        return status_of(self._group, self._epoch, self._executed.index, peers, now_ms)

    def pending(self, now_ms: int) -> list[PendingCommand]:
        """Return the commands that are known here and not executed, oldest first."""
        return pending_of(self._group, self._epoch, now_ms)


def _following(message: Fetched, index: int) -> list[ExecutedCommand]:
    """Return the commands of a message that directly follow an index."""
    skip = index + 1 - message.first
    return [ExecutedCommand(*command) for command in message.commands[skip:]] if skip >= 0 else []


def make_group(
    epoch: Epoch,
    node: str,
    incarnation: int,
    journal: Journal,
    executed: ExecutedCommands,
    *,
    durable_decisions: bool = True,
) -> Solo | Tempo | Learner:
    """Return a node's part in an epoch that it begins with nothing known."""
    me = epoch.replica_of(node)
    if me is None:
        return Learner(journal, executed)
    if len(epoch.members) == 1:
        return Solo(epoch, journal, executed)
    return Tempo(epoch, me, incarnation, journal, executed, durable_decisions=durable_decisions)
