"""The invariants of the ends of attempts, which may travel through other nodes.

C-l  while a node's session is up, only its slots decide how its attempts end: the commit contains a
     finish that one of them sent. No finish commits after the session in which it left its node
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import Any, NamedTuple

from actors import addresses
from actors.core.store.txn import Txn
from actors.runtime.messages.address import node_of
from actors.store.replica_messages import ExtendTxn, HandOver, SubmitTxn
from tests.sim.cluster.machine import Machine
from tests.sim.finishes import contains
from tests.sim.violation import need


class _Finish(NamedTuple):
    node: str
    session: int | None  # if it was handed over; else its own replica stamps it with one
    txn: Txn


class EndMonitor:
    """Compares what slots send with what commits. `senders` has the sender of each hand-over."""

    def __init__(self, machines: dict[str, Machine], coverage: Counter[str]) -> None:
        self._machines = machines
        self._coverage = coverage
        self._finishes = defaultdict[str, list[_Finish]](list)
        self.senders: list[str] = []

    def sent(self, source: str, message: Any) -> None:
        """Note a message. This runs in the sender's turn, where an exception would crash it."""
        if not isinstance(message, SubmitTxn | ExtendTxn):
            return
        node, session = node_of(source), None
        if isinstance(message, HandOver):
            self.senders.append(source)
            session = self._machines[node].process.actor(addresses.REPLICA)._session
        if "/slot/" in source:
            for key, value in message.txn.ops:
                if value is None and key.startswith("attempt/"):
                    self._finishes[key].append(_Finish(node, session, message.txn))

    def look(self) -> None:
        """Judge what was sent."""

    def ended(self, attempt: str, holder: str, session: int, stamped_by: str, txn: Txn) -> None:
        """Judge a commit that ends an attempt. `session` is its holder's, or 0 if that isn't up."""
        found = [each for each in self._finishes.pop(attempt, ()) if contains(txn, each.txn)]
        if not found:
            need(not session, "C-l", f"{stamped_by} ends {attempt} of a node that is up")
            self._coverage["ended by another node"] += stamped_by != holder
            return
        own = (each.session for each in found if each.node == holder)
        is_current = any(stamped_by == holder if each is None else each == session for each in own)
        need(is_current, "C-l", f"the finish of {attempt} has outlived its session")
        if any(each.session is not None for each in found):
            kinds = {key.partition("/")[0] for key, value in txn.ops if value is not None}
            added = "claim" if "attempt" in kinds else "advance" if "step" in kinds else "nothing"
            self._coverage[f"hand-over with {added}"] += 1
        else:
            self._coverage["finish submitted by its node"] += 1
