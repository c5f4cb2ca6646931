"""This node's current knowledge of the other nodes, shared within the process.

Only the `/detector` actor writes it. It is a hint: a node that appears alive may be dead or
declared lost, and two nodes may disagree. A single node has itself as its only peer.
"""

from __future__ import annotations

from collections import deque
from typing import Final

from actors.core.cluster.heartbeat import Heartbeat
from actors.core.placement import NodeCapacity
from actors.core.recurrence.zone_data import ZONE_DATA

_STATEMENTS: Final = 32  # of each node, on how far it had applied


class Peers:
    """What is said in passing: `keeps_time`, whether this node may propose what depends on time
    (its clock is not off); `in_contact`, whether it may begin: a majority of voters is there, and
    the cluster's time is known. With other `voters`, both are false until the detector says so.
    """

    def __init__(self, node: str, voters: tuple[str, ...] = ()) -> None:
        self.node = node
        self._voters = voters or (node,)
        self.keeps_time = self.in_contact = self._voters == (node,)
        self._alive = frozenset({node})
        self._leader = node
        self._heartbeats: dict[str, Heartbeat] = {}
        self._heard_ms: dict[str, int] = {}
        self._applied: dict[str, deque[tuple[int, int]]] = {}  # when it was sent, the revision
        self._isolated_since_ms: int | None = None
        self._conditions: tuple[str, ...] = ()

    # -- for all

    def voters(self) -> tuple[str, ...]:
        """Return the voters of the present epoch, in the order of their replica numbers."""
        return self._voters

    def is_worker(self) -> bool:
        """Return whether this node has no vote."""
        return self.node not in self._voters

    def alive(self) -> frozenset[str]:
        """Return the nodes that are not suspected, this one included."""
        return self._alive

    def voter_linked_to(self, node: str) -> str | None:
        """Return a voter that can forward this node's requests to another node."""
        return next((beat.node for beat in self._heard_voters() if node in beat.linked), None)

    def reachable(self) -> frozenset[str]:
        """Return the nodes that are alive, and those that can be asked through a voter."""
        return self._alive.union(*(beat.linked for beat in self._heard_voters()))

    def _heard_voters(self) -> list[Heartbeat]:
        heard = (voter for voter in self._voters if voter in self._alive)
        return [self._heartbeats[voter] for voter in heard if voter in self._heartbeats]

    def leader(self) -> str:
        """Return the first voter that is not suspected; this node when it suspects them all."""
        return self._leader

    def heartbeat(self, node: str) -> Heartbeat | None:
        """Return the last heartbeat of another node, None when none came since this one began."""
        return self._heartbeats.get(node)

    def heard_ms(self, node: str, now_ms: int) -> int | None:
        """Return how long ago the last heartbeat of a node came, None when none did; 0: this one.

        `now_ms` is of the monotonic clock.
        """
        if node == self.node:
            return 0
        at_ms = self._heard_ms.get(node)
        return None if at_ms is None else max(0, now_ms - at_ms)

    def live_heartbeats(self) -> list[Heartbeat]:
        """Return the last heartbeat of each other node that is alive."""
        return [beat for node, beat in self._heartbeats.items() if node in self._alive]

    def capacities(self) -> dict[str, NodeCapacity]:
        """Return what the other nodes that are alive have free, as they said last."""
        return {
            node: heartbeat.capacity
            for node, heartbeat in self._heartbeats.items()
            if node in self._alive
        }

    @property
    def is_isolated(self) -> bool:
        """Whether no majority of voters is in contact."""
        return self._isolated_since_ms is not None

    def isolated_ms(self, now_ms: int) -> int:
        """Return for how long no majority of voters has been in contact; 0: one is.

        `now_ms` is of the monotonic clock, as of `Group.step` and of deadlines.
        """
        since_ms = self._isolated_since_ms
        return 0 if since_ms is None else max(1, now_ms - since_ms)

    def is_current(self, revision: int, since_ms: int) -> bool:
        """Return whether recent heartbeats show that a majority isn't ahead of this revision.

        Only heartbeats that were sent since `since_ms` count. Those that were queued while this
        node was paused are outdated, so the node is unready from the moment it resumes.
        """

        def has(voter: str) -> bool:
            said = self._applied.get(voter, ())
            return any(sent_ms >= since_ms and applied <= revision for sent_ms, applied in said)

        current = sum(voter == self.node or has(voter) for voter in self._voters)
        return current > len(self._voters) // 2

    def conditions(self, node: str) -> tuple[str, ...]:
        """Return what a node says keeps it from all it could do; nothing of one not heard."""
        if node == self.node:
            return self._conditions
        heartbeat = self._heartbeats.get(node)
        return heartbeat.conditions if heartbeat is not None else ()

    def other_zone_data(self) -> dict[str, str]:
        """Return the releases of time zones that are not this node's, by who is alive with them."""
        return {
            beat.capacity.name or beat.node: beat.zone_data
            for beat in self.live_heartbeats()
            if beat.zone_data not in ("", ZONE_DATA)
        }

    # -- for the detector

    def hear(self, heartbeat: Heartbeat, now_ms: int, sent_ms: int | None = None) -> None:
        """Keep the last heartbeat of a node, when it came, and when it was sent if that is known.

        Both are of this node's monotonic clock.
        """
        self._heartbeats[heartbeat.node] = heartbeat
        self._heard_ms[heartbeat.node] = now_ms
        applied = self._applied.setdefault(heartbeat.node, deque(maxlen=_STATEMENTS))
        applied.append((now_ms if sent_ms is None else sent_ms, heartbeat.revision))

    def forget(self, node: str) -> None:
        """Forget a node that has gone for good."""
        self._heartbeats.pop(node, None)
        self._heard_ms.pop(node, None)
        self._applied.pop(node, None)

    def update(
        self,
        *,
        voters: tuple[str, ...],
        alive: frozenset[str],
        leader: str,
        isolated_since_ms: int | None,
        conditions: tuple[str, ...],
        keeps_time: bool,
        in_contact: bool = True,
    ) -> None:
        """Take what the detector believes now."""
        if voters != self._voters:  # else it stays the very same: who compares it is quick
            self._voters = voters
        self._alive = alive
        self._leader = leader
        self._isolated_since_ms = isolated_since_ms
        self._conditions = conditions
        self.keeps_time = keeps_time
        self.in_contact = in_contact
