"""Forwards a worker's transactions and read barriers to the voters.

Rules:
- A transaction goes to one voter at a time, and to the next if that voter is silent. It always has
  the same `(session, seq)`, so the store's session table applies it only once.
- The result of a transaction is that of its first execution, which this node observes itself. The
  voter's response may describe a repeat, which is `Stale` if the session has since ended, even
  though the first execution committed.
- A read is served once this node's state has reached the revision that the voter reported.
- A node that has lost its vote forwards nothing for other nodes, which then try the next voter. A
  node that has gained a vote meanwhile acts as a normal voter, even for its own requests.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import msgspec

from actors import addresses
from actors.core.consensus.group import Read, Submit
from actors.core.store.txn import Result, Txn
from actors.model.epoch import Epoch
from actors.runtime import After, Ask, Effect
from actors.runtime.messages.address import at_node

_AGAIN_S: Final = 0.25
_SILENT_S: Final = 2.0


class Forward(msgspec.Struct, frozen=True):
    """To a voter: order this, which has its session already; or, with nothing, vouch for a read."""

    txn: Txn | None


class Judged(msgspec.Struct, frozen=True):
    """The voter's result, which may be that of a repeat, and how far its state was then."""

    result: Result | None
    revision: int


class Forwarded(msgspec.Struct, frozen=True):
    """The tag of what was forwarded."""

    ticket: int


class ForwardAgain(msgspec.Struct, frozen=True):
    """Time to try again."""

    ticket: int


class Forwarding:
    """What is at voters, by ticket, and the reads that wait for the own state.

    `is_linked(node)` says whether a message would reach a node now.
    """

    def __init__(self, node: str, is_linked: Callable[[str], bool]) -> None:
        self._node = node
        self._is_linked = is_linked
        self._there: dict[int, Txn | None] = {}
        self._vouched: dict[int, int] = {}  # ticket of a read → revision to come to
        self._tries = 0

    def begin(self, event: Submit | Read, epoch: Epoch) -> Effect:
        """Forward a transaction or a read."""
        self._there[event.ticket] = event.txn if isinstance(event, Submit) else None
        return self._ask(event.ticket, epoch)

    def again(self, ticket: int, epoch: Epoch) -> tuple[Effect, ...]:
        """Try the next voter."""
        if ticket not in self._there:
            return ()
        self._tries += 1
        return (self._ask(ticket, epoch),)

    def _ask(self, ticket: int, epoch: Epoch) -> Effect:
        voters = [at_node(n, addresses.REPLICA) for n in epoch.nodes if self._is_linked(n)]
        if self._node in epoch.nodes:
            voters.append(addresses.REPLICA)
        if not voters:
            return self.later(ticket)
        voter = voters[self._tries % len(voters)]
        return Ask(voter, Forward(self._there[ticket]), Forwarded(ticket), timeout_s=_SILENT_S)

    def later(self, ticket: int) -> Effect:
        """Return what tries again in a moment."""
        return After(_AGAIN_S, ForwardAgain(ticket), key=ForwardAgain(ticket))

    def executed(self, txn: Txn) -> int:
        """Return the ticket of a transaction that this node forwarded, at its first execution.

        0 for any other. Its number is its ticket; the ops tell processes of this node apart.
        """
        ref = txn.session
        sent = self._there.get(ref.seq) if ref is not None else None
        if ref is None or sent is None or (sent.session, sent.ops) != (ref, txn.ops):
            return 0
        del self._there[ref.seq]
        return ref.seq

    def judged(self, ticket: int, answer: Judged) -> None:
        """Note a voter's answer. Only a read uses it, as it may describe a repeated write."""
        if self._there.get(ticket, self) is None:
            del self._there[ticket]
            self._vouched[ticket] = answer.revision

    def shown(self, revision: int) -> list[int]:
        """Return the reads that may be served at this revision of the own state."""
        shown = [ticket for ticket, wanted in self._vouched.items() if wanted <= revision]
        for ticket in shown:
            del self._vouched[ticket]
        return shown
