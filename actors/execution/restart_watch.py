"""The actor that notices when a restarted attempt on this node begins its training anew.

It reads the summaries of the task's earlier logs once, and then that of the running attempt until
the result is known. It stores nothing about attempts that resume.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import msgspec

from actors import addresses
from actors.core.alert.started_over import earlier_attempts, record_started_over
from actors.core.cluster.peers import Peers
from actors.core.metrics.course import Course, is_awaited, joined, setback
from actors.core.metrics.summary import ReadMetrics
from actors.core.store.view import View
from actors.model import keys
from actors.runtime import After, Answered, Ask, Context, Effect, Failed, LoopActor, handles
from actors.runtime.messages.address import at_node
from actors.store.replica_messages import SubmitTxn

_LOOK_S: Final = 1.0


class Restarted(msgspec.Struct, frozen=True):
    """This node runs an attempt that isn't the first of its task."""

    attempt: str


class _Look(msgspec.Struct, frozen=True):
    attempt: str


class _Earlier(msgspec.Struct, frozen=True):
    attempt: str
    earlier: str


class _Own(msgspec.Struct, frozen=True):
    attempt: str


class _Recorded(msgspec.Struct, frozen=True):
    attempt: str


class RestartWatch(LoopActor):
    """One per node. Each watched attempt has either one open ask or a timer."""

    mailbox_limit = 10_000

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__()
        self._view = view
        self._peers = peers
        self._earlier: dict[str, dict[str, Course]] = {}  # by watched attempt

    def on_start(self) -> Iterator[Effect]:
        """Watch the attempts that are already running."""
        for attempt, entry in list(self._view.scan(keys.ATTEMPTS)):
            if entry.record.node == self._peers.node:
                yield from self._watch(attempt)

    @handles(Restarted)
    def restarted(self, message: Restarted, context: Context) -> Iterator[Effect]:
        """Watch an attempt."""
        return self._watch(message.attempt)

    def _watch(self, attempt: str) -> Iterator[Effect]:
        if attempt not in self._earlier:
            self._earlier[attempt] = {}
            yield from self._read_next(attempt)

    @handles(_Look)
    def look(self, message: _Look, context: Context) -> Iterator[Effect]:
        """Read an attempt's summary again."""
        return self._read_next(message.attempt)

    def _read_next(self, attempt: str) -> Iterator[Effect]:
        nodes = earlier_attempts(self._view, attempt)
        unread = [each for each in nodes if each not in self._earlier[attempt]]
        if not nodes:
            del self._earlier[attempt]
        elif unread:
            yield self._ask(nodes[unread[0]], unread[0], _Earlier(attempt, unread[0]))
        else:
            yield self._ask(self._peers.node, attempt, _Own(attempt))

    def _ask(self, node: str, attempt: str, tag: _Earlier | _Own) -> Ask:
        is_other = node != self._peers.node
        address = at_node(node, addresses.PEER_DOOR) if is_other else addresses.RUN_LOG
        return Ask(address, ReadMetrics(attempt, with_curves=False), tag)

    @handles(Answered, Failed)
    def answered(self, message: Answered | Failed, context: Context) -> Iterator[Effect]:
        """Continue with an attempt. A log that can't be read has no counters."""
        tag = message.tag
        assert isinstance(tag, _Earlier | _Own | _Recorded), "nothing else is asked"
        if isinstance(tag, _Recorded):  # the next look ends the watch, or tries again
            yield After(_LOOK_S, _Look(tag.attempt))
            return
        course = message.value.course if isinstance(message, Answered) else {}
        if isinstance(tag, _Own):
            yield from self._compare(tag.attempt, course)
        else:
            self._earlier[tag.attempt][tag.earlier] = course
            yield from self._read_next(tag.attempt)

    def _compare(self, attempt: str, course: Course) -> Iterator[Effect]:
        earlier = joined(self._earlier[attempt].values())
        found, now_ms = setback(earlier, course), self.clock.now_ms()
        txn = found and record_started_over(self._view, attempt, self._peers.node, found, now_ms)
        if txn:
            yield Ask(addresses.REPLICA, SubmitTxn(txn), _Recorded(attempt), timeout_s=None)
        elif is_awaited(earlier, course):
            yield After(_LOOK_S, _Look(attempt))
        else:
            del self._earlier[attempt]
