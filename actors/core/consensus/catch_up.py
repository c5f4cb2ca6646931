"""Catch-up: a lagging node fetches the commands that others have executed, or a snapshot.

Rules:
- A replica's executed commands are a prefix of the final order, so copying them is always safe.
- A learner long-polls a voter, one request at a time, so it hears of new commands at once.
- A voter fetches only when it is stuck: it has executed nothing for a while, but another has. It
  asks the node that last responded, and needs a snapshot only if no node has the commands.
- Commands are kept until they are durable in the on-disk state of every member and every recently
  heard learner. A node that lags beyond the bounds of `ExecutedCommands` takes a snapshot.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Final

from actors.core.consensus.executed_commands import ExecutedCommands
from actors.core.consensus.group import Behind, Sending
from actors.core.consensus.messages import Fetch, Fetched, Packet

_ANSWER_BYTES: Final = 1024 * 1024
_STUCK_MS: Final = 60
_ASK_AGAIN_MS: Final = 200
_LEARNER_ASKS_MS: Final = 1_000
_SNAPSHOT_AGAIN_MS: Final = 5_000
_FORGET_MS: Final = 86_400_000  # so that a learner needs no snapshot after a night's sleep
SILENT_MS: Final = 10_000  # a node that goes on from a snapshot says nothing for less


class Place:
    """How far another node is, by its last packet."""

    __slots__ = ("executed", "heard_ms", "imaged", "incarnation", "logged")

    def __init__(self) -> None:
        self.incarnation = 0
        self.executed = 0
        self.imaged = 0
        self.heard_ms = 0
        self.logged = 0  # over all its incarnations


class CatchUp:
    """The questions and answers of one node about executed commands, by node id."""

    def __init__(self, executed: ExecutedCommands) -> None:
        self._executed = executed
        self.places: defaultdict[str, Place] = defaultdict(Place)
        self._parked: dict[str, int] = {}  # node → the index that it waits for
        self._progress = (0, 0)  # (index, since when)
        self._asked: tuple[int, int, str] = (0, -_LEARNER_ASKS_MS, "")  # (index, when, whom)
        self._turn = 0  # whose turn it is to be asked
        self._others: list[str] = []  # who can be asked
        self._lacking: set[str] = set()  # who has them no more
        self._behind_ms = -_SNAPSHOT_AGAIN_MS
        self.behind: Behind | None = None

    # -- what others say

    def heard(self, sender: str, packet: Packet, now_ms: int) -> bool:
        """Note how far a node is; False for a packet of an earlier incarnation."""
        place = self.places[sender]
        if packet.incarnation < place.incarnation:
            return False
        if packet.incarnation > place.incarnation:
            place.incarnation = packet.incarnation
            place.executed = place.imaged = 0
            self._parked.pop(sender, None)
        if packet.executed > place.executed:
            place.executed = packet.executed
        if packet.imaged > place.imaged:
            place.imaged = packet.imaged
        if packet.logged > place.logged:
            place.logged = packet.logged
        place.heard_ms = now_ms
        return True

    def sending(self, snapshot: Sending, now_ms: int) -> None:
        """Note what a node may lack; one that has been heard speaks for itself."""
        place = self.places[snapshot.node]
        if not place.incarnation:
            place.imaged, place.heard_ms = max(place.imaged, snapshot.index), now_ms

    def executed(self, node: str) -> int:
        """Return how many commands a node has executed, as far as known."""
        place = self.places.get(node)
        return place.executed if place is not None else 0

    def ahead(self) -> list[str]:
        """Return who has executed more than this node."""
        return [n for n, place in self.places.items() if place.executed > self._executed.index]

    def kept_from(self, members: Iterable[str], me: str, imaged: int, now_ms: int) -> int:
        """Return the index up to which no member or recent learner still needs the commands."""
        upto = imaged
        for node in members:
            if node != me:
                place = self.places.get(node)
                upto = min(upto, place.imaged if place is not None else 0)
        for node, place in self.places.items():
            if node not in members and now_ms - place.heard_ms < _FORGET_MS:
                upto = min(upto, place.imaged)
        return upto

    def lacked_from(self, now_ms: int) -> int | None:
        """Return the first index that a node lacks which was heard of just now."""
        near = (p.imaged for p in self.places.values() if now_ms - p.heard_ms < SILENT_MS)
        lowest = min(near, default=None)
        return lowest + 1 if lowest is not None else None

    # -- answering

    def on_fetch(self, sender: str, message: Fetch) -> None:
        """Hold a request until there are new commands, so its sender hears of them at once."""
        self._parked[sender] = message.index

    def answers(self) -> list[tuple[str, Fetched]]:
        """Return what can be answered now."""
        executed = self._executed
        answers: list[tuple[str, Fetched]] = []
        if not self._parked:
            return answers
        for node, first in list(self._parked.items()):
            if first > executed.index:
                continue
            del self._parked[node]
            commands: tuple[tuple[int, int, tuple[int, int, int], bytes], ...] = ()
            if first >= executed.oldest:
                commands = tuple(executed.since(first, _ANSWER_BYTES))
            answers.append((node, Fetched(first, commands, executed.oldest)))
        return answers

    # -- asking

    def question(
        self, voters: list[str], now_ms: int, *, is_learner: bool
    ) -> tuple[str, Fetch] | None:
        """Return the next question and whom to ask, if it is time. `voters`: those that answer."""
        index = self._executed.index
        if self._progress[0] != index:
            self._progress = (index, now_ms)
            self._lacking.clear()
        ahead = [node for node in voters if self.executed(node) > index]
        if is_learner:
            return self._ask_as_learner(voters, now_ms)
        if not ahead or now_ms - self._progress[1] < _STUCK_MS:
            return None
        return self._ask(ahead, now_ms, _ASK_AGAIN_MS)

    def _ask_as_learner(self, voters: list[str], now_ms: int) -> tuple[str, Fetch] | None:
        """Keep one request in flight, to a voter that seems alive."""
        is_waiting = self._asked[2] in voters
        return self._ask(voters, now_ms, _LEARNER_ASKS_MS if is_waiting else _ASK_AGAIN_MS)

    def _ask(self, nodes: list[str], now_ms: int, pause_ms: int) -> tuple[str, Fetch] | None:
        wanted = self._executed.index + 1
        if not nodes or (self._asked[0] == wanted and now_ms - self._asked[1] < pause_ms):
            return None
        self._turn += self._asked[0] == wanted  # the last one was of no help
        self._others = nodes
        node = nodes[self._turn % len(nodes)]
        self._asked = (wanted, now_ms, node)
        return node, Fetch(wanted)

    def too_old(self, sender: str, message: Fetched, now_ms: int) -> None:
        """Ask the next node: this one no longer has the commands that are needed."""
        wanted = self._executed.index + 1
        if message.first != wanted or message.oldest <= wanted:
            return
        self._lacking.add(sender)
        if not self._lacking.issuperset(self._others):
            self._asked = (wanted, now_ms - _LEARNER_ASKS_MS, sender)  # the next one at once
        elif now_ms - self._behind_ms >= _SNAPSHOT_AGAIN_MS:
            self._behind_ms = now_ms
            self.behind = Behind(sender, self.executed(sender))

    def take_behind(self) -> Behind | None:
        """Return whether a snapshot is needed; reported once."""
        behind, self.behind = self.behind, None
        return behind
