"""Take a command from proposal to decision, on the fast or the slow path (Tempo paper, §3.2).

Rules:
- A member proposes at least the coordinator's timestamp, and the highest proposal is final. It is
  decided at once if at least f members proposed it. Otherwise it takes a round of accepts at the
  coordinator's own ballot.
- A replica that has joined a ballot no longer acknowledges or counts proposals.
- A decision is durable before any node sees it, including this one. (Without durable decisions it
  is visible at once, and a restarted coordinator must stay silent on commands that it may have
  decided.)
- A value accepted at a ballot replaces only a value from a lower ballot.
- A coordinator has one proposal in flight at a time. Transactions submitted meanwhile form the next
  command, which shares the decision's fsync and packets. An unanswered proposal delays the next
  command by at most `_COMPANY_MS`.

Proposing whenever the log is free would make smaller commands and cost more CPU time.
Waiting for a fixed time or batch size would slow down a single writer.

A replica that has left a proposal unanswered is chosen last for fast quorums, until it responds or
makes a proposal.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from actors.core.consensus.apply_order import ApplyOrder
from actors.core.consensus.intake import Batch
from actors.core.consensus.known_command import Accepting, KnownCommand, Phase
from actors.core.consensus.messages import (
    Accept,
    Accepted,
    CommandId,
    Commit,
    Payload,
    Propose,
    ProposeAck,
    Quorum,
    RecoverNack,
)
from actors.core.consensus.records import (
    ACCEPT,
    COMMIT,
    PROPOSE,
    Committed,
    encode_record,
)
from actors.core.consensus.replica import Replica

_COMPANY_MS: Final = 50


class Rounds:
    """Coordinates commands, and takes part in the rounds of others."""

    def __init__(self, replica: Replica, order: ApplyOrder, *, durable_decisions: bool) -> None:
        self._replica = replica
        self._order = order
        self._durable = durable_decisions
        self._number = 0
        self._newest: KnownCommand | None = None  # of those that began here
        self._silent: set[int] = set()  # who left a proposal unanswered, until its disk is heard of
        self.fast = 0
        self.slow = 0
        self.recovered = 0

    def count_on(self, before: Rounds) -> None:
        """Continue the count of the last epoch's rounds."""
        self.fast, self.slow, self.recovered = before.fast, before.slow, before.recovered

    # -- the coordinator

    def begin(self, batch: Batch) -> CommandId:
        """Propose a command and return its id."""
        r = self._replica
        self._number += 1
        command = self._newest = r.command((r.me, r.incarnation, self._number))
        command.take_payload(batch.command, self._choose_quorum())
        command.phase = Phase.PROPOSED
        command.seen_at_once = not self._durable
        command.acks = {}
        r.propose(command, 0)
        r.record(PROPOSE, command, issued=True)
        payload = Payload(command.id, batch.command, command.quorum)
        for j in r.others:
            r.tell_durably(j, self.proposal(command) if j in command.quorum else payload)
        r.tell_durably(r.me, ProposeAck(command.id, command.proposal))
        return command.id

    @property
    def is_asking(self) -> bool:
        """Whether the newest proposal will be answered soon, so new transactions wait for it."""
        newest = self._newest
        if newest is None or newest.acks is None:
            return False
        return self._replica.now_ms - newest.born_ms < _COMPANY_MS

    def _choose_quorum(self) -> Quorum:
        """Itself and whom it believes alive and able, the next ones first."""
        r = self._replica

        def rank(j: int) -> tuple[bool, bool, int]:
            return j not in r.alive, j in self._silent, (j - r.me) % r.quorums.n

        return tuple(sorted((r.me, *sorted(r.others, key=rank)[: r.quorums.fast - 1])))

    def unanswered(self, command: KnownCommand) -> None:
        """Record that members have not answered in time: their disk may be full, or hang."""
        self._silent.update(j for j in command.quorum if j not in (command.acks or ()))

    def _heard(self, sender: int, id_: CommandId) -> None:
        """Record that the coordinator's own proposal is durable."""
        if sender == id_[0]:
            self._silent.discard(sender)

    def proposal(self, command: KnownCommand) -> Propose:
        """Return the coordinator's proposal; also sent again to who is silent."""
        assert command.command is not None, "a coordinator has its command"
        return Propose(command.id, command.command, command.quorum, command.proposal)

    def on_propose_ack(self, sender: int, message: ProposeAck) -> None:
        """Count a member's proposal; decide when all are there."""
        self._silent.discard(sender)
        command = self._replica.known.get(message.id)
        if command is None or command.acks is None or not self._counts(command):
            return
        command.acks[sender] = message.ts
        if all(j in command.acks for j in command.quorum):
            self._conclude(command, [command.acks[j] for j in command.quorum])

    def _counts(self, command: KnownCommand) -> bool:
        """No acknowledgement counts once this replica has joined a ballot."""
        return command.phase is Phase.PROPOSED and command.ballot == 0

    def _conclude(self, command: KnownCommand, proposals: list[int]) -> None:
        """The highest proposal wins, at once if enough members made it."""
        r = self._replica
        ts = self._highest(proposals)
        command.acks = None
        if proposals.count(ts) >= self._fast_threshold():
            self.fast += 1
            self.decide(command, ts)
        else:
            self.slow += 1
            self.accept(command, ts, r.me)

    def _highest(self, proposals: list[int]) -> int:
        return max(proposals)

    def _fast_threshold(self) -> int:
        return self._replica.quorums.f

    def accept(self, command: KnownCommand, ts: int, ballot: int) -> None:
        """Ask all to accept a timestamp at a ballot that this replica owns."""
        r = self._replica
        command.accepting = Accepting(ballot, ts)
        for j in r.everyone:
            r.tell_durably(j, self.acceptance(command))

    def acceptance(self, command: KnownCommand) -> Accept:
        """Return what is to be accepted."""
        accepting = command.accepting
        assert accepting is not None and command.command is not None, "it leads this ballot"
        return Accept(command.id, command.command, command.quorum, accepting.ts, accepting.ballot)

    def on_accepted(self, sender: int, message: Accepted) -> None:
        """Count an acceptance; f + 1 decide."""
        command = self._replica.known.get(message.id)
        if command is None or command.accepting is None or command.is_committed:
            return
        accepting = command.accepting
        if accepting.ballot != message.ballot or command.ballot != message.ballot:
            return
        accepting.acks.add(sender)
        if len(accepting.acks) >= self._slow_quorum():
            self.decide(command, accepting.ts)

    def _slow_quorum(self) -> int:
        return self._replica.quorums.slow

    def decide(self, command: KnownCommand, ts: int) -> None:
        """Make a decision durable before any node sees it."""
        if command.is_deciding or command.is_committed:
            return
        command.is_deciding = True
        r = self._replica
        record = Committed(r.epoch.number, command.id, ts)
        r.journal.append(COMMIT, encode_record(record), lazy=not self._durable)
        if self._durable:
            r.journal.behind(partial(self._decided, command, ts))
        else:
            self._decided(command, ts)

    def _decided(self, command: KnownCommand, ts: int) -> None:
        r = self._replica
        for j in r.others:
            r.tell(j, Commit(command.id, ts))
        if r.known.get(command.id) is command:  # else another one was faster to decide the same
            self.learn(command, ts)

    def may_have_decided(self, command: KnownCommand) -> bool:
        """Return whether a restarted coordinator may have decided before, and not remember it.

        A ballot says nothing: a process between may have led a recovery without its own answer.
        What counts is how the process decided that proposed it.
        """
        return command.seen_at_once and command.phase is Phase.PROPOSED

    # -- everyone

    def on_payload(self, sender: int, message: Payload) -> None:
        """Remember a command."""
        r = self._replica
        self._heard(sender, message.id)
        if r.known.get(message.id) is not None or not r.helped(sender, message.id):
            r.command(message.id).take_payload(message.command, message.quorum)

    def on_propose(self, sender: int, message: Propose) -> None:
        """Propose a timestamp for another's command, at least its own."""
        r = self._replica
        self._heard(sender, message.id)
        if r.helped(sender, message.id):
            return
        command = r.command(message.id)
        if self._may_propose(command):
            command.take_payload(message.command, message.quorum)
            command.phase = Phase.PROPOSED
            r.propose(command, self._lowest(message.ts))
            r.record(PROPOSE, command, issued=True)
        elif not self._counts(command):
            # A recovery has taken the command over.
            return
        r.tell_durably(sender, ProposeAck(command.id, command.proposal))

    def _may_propose(self, command: KnownCommand) -> bool:
        return command.phase <= Phase.PAYLOAD and command.ballot == 0

    def _lowest(self, ts: int) -> int:
        return ts

    def on_accept(self, sender: int, message: Accept) -> None:
        """Accept a timestamp, unless a higher ballot was joined."""
        r = self._replica
        if r.helped(sender, message.id):
            return
        command = r.command(message.id)
        if command.ballot > message.ballot:
            r.tell_durably(sender, RecoverNack(command.id, command.ballot))
            return
        command.take_payload(message.command, message.quorum)
        command.ballot = command.accepted_ballot = message.ballot
        command.accepted_ts = message.ts
        r.record(ACCEPT, command)
        r.bump(message.ts)
        r.tell_durably(sender, Accepted(command.id, message.ballot))

    def on_commit(self, sender: int, message: Commit) -> None:
        """Take a decision."""
        r = self._replica
        if message.id in r.executed.ids:
            return
        command = r.command(message.id)
        command.take_payload(message.command, message.quorum)
        self.learn(command, message.ts)

    def learn(self, command: KnownCommand, ts: int) -> None:
        """Note the final timestamp of a command, of which there is only one."""
        if command.is_committed:
            assert command.ts == ts, f"I1: {command.id} at {command.ts} and at {ts}"
            return
        command.ts = ts
        command.phase = Phase.COMMITTED
        command.acks = command.accepting = command.recovering = None
        self._replica.bump(ts)
        self._order.add(command)
