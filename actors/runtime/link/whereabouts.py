"""What a node remembers of lost processes, so that it can tell a dead one from an absent one."""

from __future__ import annotations

from typing import Final, TypeVar

from actors import limits
from actors.errors import ActorUnavailable, DeadLetter, JobdError
from actors.runtime.engine.actor import Clock
from actors.runtime.link.peers import Peers
from actors.runtime.messages.registry import Locate, Presence

T = TypeVar("T")
_MAY_RETURN_S: Final = 2 * limits.PEER_TIMEOUT_S


class Whereabouts:
    """The last `CLIENTS` processes that were lost, and the nodes that they were connected to."""

    def __init__(self, peers: Peers, clock: Clock) -> None:
        self._peers = peers
        self._now_s = clock.monotonic_s
        self._started_s = clock.monotonic_s()
        self._lost_s: dict[str, float] = {}  # when, of those without a good-bye
        self._nodes: dict[str, str] = {}

    def note_loss(self, process: str) -> None:
        """Remember that a client was lost without a good-bye."""
        _remember(self._lost_s, process, self._now_s())

    def note_node(self, process: str, node: str) -> None:
        """Remember the node of a process."""
        _remember(self._nodes, process, node)

    def last_node(self, process: str) -> str:
        """Return the node that a process was connected to, or "" if that is unknown."""
        return self._nodes.get(process, "")

    def presence(self, asked: Locate) -> Presence:
        """Return whether a process is a client of this node, or may soon be one again."""
        peer = self._peers.processes.get(asked.process)
        if peer is not None and peer.principal is not None:
            return "connected"
        lost_s = self._lost_s.get(asked.process)
        if asked.was_there and self._peers.last_hello(asked.process) is None:
            lost_s = self._started_s  # it was a client of this node's previous process
        is_expected = lost_s is not None and self._now_s() - lost_s <= _MAY_RETURN_S
        return "lost" if is_expected else "unknown"

    def absence(self, process: str) -> JobdError:
        """Return why this node has no such client: it may come back, or it is not here at all."""
        if self.presence(Locate(process)) == "lost":
            return ActorUnavailable(f"{process} is lost", maybe_executed=False)
        return DeadLetter(f"there is no process {process}")


def _remember(known: dict[str, T], process: str, value: T) -> None:
    known.pop(process, None)
    known[process] = value
    while len(known) > limits.CLIENTS:
        del known[next(iter(known))]
