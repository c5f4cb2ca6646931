"""Schedules a partition owner's requests to the other replicas, and handles their responses."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

import msgspec

from actors import addresses, limits
from actors.core.topic.messages import AppendBatches, CopyState, Seal
from actors.core.topic.owner import Behind, Owner
from actors.core.topic.port import Slice
from actors.model.reports import Follower
from actors.runtime import After, Ask, Effect
from actors.runtime.messages.address import at_node
from actors.topics.local import LocalNode
from actors.topics.reader import ReadBatches

_SEAL_S: Final = 2.0
_APPEND_S: Final = 5.0
_SLOWEST_BYTES_PER_S: Final = 40_000  # a larger append has longer
_FIRST_PAUSE_S: Final = 0.02  # the copy has most likely not applied the grant yet
_BUSY_PAUSE_S: Final = 0.1
_LONGEST_PAUSE_S: Final = 1.0


def transfer_s(size_bytes: int) -> float:
    """Return how long a copy waits for another copy to take or send so many bytes."""
    return _APPEND_S + size_bytes / _SLOWEST_BYTES_PER_S


class Asking(msgspec.Struct, frozen=True):
    """The tag of a question to a copy, or of the read for one that begins at `base`."""

    epoch: int
    node: str
    base: int = 0


class PauseIsOver(msgspec.Struct, frozen=True):
    """A copy may be asked again."""

    node: str


class Replication:
    """A part of the partition's actor, for one epoch."""

    def __init__(
        self, local: LocalNode, partition: str, owner: Owner, now_s: Callable[[], float]
    ) -> None:
        self._local = local
        self._partition = partition
        self._owner = owner
        self._sessions: dict[str, int] = {}
        self._paused: set[str] = set()
        self._pause_s: dict[str, float] = {}
        self._now_s = now_s
        self._silent_since_s: dict[str, float] = {}  # of the copies that are down or owe an answer

    def followers(self) -> Iterator[Follower]:
        """Yield what the owner knows of each other copy."""
        owner, now_s, ends = self._owner, self._now_s(), self._owner.ends
        for node in owner.grant.nodes:
            if node != self._local.id:
                silent_s = round(now_s - self._silent_since_s.get(node, now_s), 3)
                in_sync = owner.is_in_sync(node)
                yield Follower(node, ends.get(node), in_sync, silent_s, owner.is_full(node))

    def follow(self, sessions: dict[str, int]) -> None:
        """Ask only nodes that are up. One with a new session may have lost its files."""
        sessions = {node: number for node, number in sessions.items() if node != self._local.id}
        for node in self._sessions.keys() | sessions.keys():
            if sessions.get(node) != self._sessions.get(node):
                self._owner.forget(node)
        self._sessions = sessions
        for node in set(self._owner.grant.nodes) - sessions.keys():
            self._silent_since_s.setdefault(node, self._now_s())

    def send(self) -> Iterator[Effect]:
        """Ask each copy what it is to be asked now."""
        for node in self._sessions:
            question = None if node in self._paused else self._owner.question(node)
            if question is None:
                continue
            if not isinstance(question, Behind):
                self._owner.asked(node)
                yield self._ask(node, question)
            elif self._local.begin_catch_up(self._partition, node):
                self._owner.asked(node)
                read = ReadBatches(self._partition, *question, limits.TOPIC_BATCH_BYTES)
                tag = Asking(self._owner.epoch, node, question.base)
                yield Ask(addresses.TOPIC_READER, read, tag)
            else:
                yield self._pause(node, _BUSY_PAUSE_S)

    def answered(self, tag: Asking, answer: CopyState | Slice | None) -> Iterator[Effect]:
        """Send what was read, or take the answer of a copy; None is a failure of either."""
        node = tag.node
        if isinstance(answer, Slice):
            yield self._ask(node, self._owner.piece(node, tag.base, answer.end, answer.batches))
            return
        self._local.end_catch_up(self._partition, node)
        self._owner.heard(node, answer)
        if answer is None:
            pause_s = self._pause_s.get(node, _FIRST_PAUSE_S)
            self._pause_s[node] = min(2 * pause_s, _LONGEST_PAUSE_S)
            yield self._pause(node, pause_s)
            return
        self._silent_since_s.pop(node, None)
        if self._owner.is_in_sync(node):
            self._pause_s.pop(node, None)
        if answer.is_full:
            yield self._pause(node, _LONGEST_PAUSE_S)
        elif answer.is_unfit:  # nothing else would tell when it is fit again
            yield After(_LONGEST_PAUSE_S, PauseIsOver(node), key=node)

    def resume(self, node: str) -> None:
        """Have a copy asked again."""
        self._paused.discard(node)
        self._owner.ask_again(node)

    def _pause(self, node: str, pause_s: float) -> Effect:
        self._paused.add(node)
        return After(pause_s, PauseIsOver(node), key=node)

    def _ask(self, node: str, question: Seal | AppendBatches) -> Effect:
        self._silent_since_s.setdefault(node, self._now_s())
        timeout_s = _SEAL_S
        if isinstance(question, AppendBatches):
            timeout_s = transfer_s(len(question.batches))
        address = at_node(node, addresses.partition(self._partition))
        return Ask(address, question, Asking(self._owner.epoch, node), timeout_s)
