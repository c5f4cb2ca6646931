"""Tracks the leases of consumer group members, and removes members whose heartbeats time out.

Rules of this file:
- A lease is kept in memory on the node that the member's record names, so heartbeats write nothing.
  It is timed by the monotonic clock, and starts afresh when this actor restarts.
- When that node's session ends, the member has one more timeout to contact any node. After that,
  the group's owner node removes it, or the other voters do after their takeover delays.
- A lease that expires too early costs only a rebalance, because the store fences commits.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import ClassVar, Final, Literal, NamedTuple

import msgspec

from actors import limits
from actors.core.cluster.peers import Peers
from actors.core.ownership.homes import Homes
from actors.core.store.view import Change, View
from actors.core.timing.due import DueIndex
from actors.core.topic.groups import group_at
from actors.core.topic.members import remove
from actors.model import keys
from actors.model.topic import Member
from actors.runtime import After, Context, Effect, Effects, Reply, ReplyTo, handles
from actors.store.store_actor import StoreActor

_PER_TURN: Final = 64  # leases that are ended in one turn of the loop
_AGAIN_MS: Final = 500  # after a removal that did not commit


class Heard(msgspec.Struct, frozen=True):
    """A member of the group with this key has sent a heartbeat to this node.

    It is answered once the member has a newer generation, is removed or sends the next.
    """

    key: str
    member: str
    generation: int


class _Tick(msgspec.Struct, frozen=True):
    pass


class _Lease(NamedTuple):
    reason: Literal["expired", "node_lost"]  # for which it would end
    length_ms: int
    joined: int


class Leases(StoreActor):
    """One per node."""

    mailbox_limit = limits.DOOR_REQUESTS
    follows: ClassVar = ("group", "session")

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__(view)
        self._node = peers.node
        self._homes = Homes(view, peers)
        self._leases: dict[str, dict[str, _Lease]] = {}  # by group and member: those watched here
        self._ends = DueIndex()  # of `<group's key>/<member>`
        self._waiting: dict[str, dict[str, tuple[int, ReplyTo]]] = {}  # by group and member

    @handles(Heard)
    def heard(self, message: Heard, context: Context) -> Iterator[Effect]:
        """Renew a lease, and have the heartbeat wait for news."""
        key, id_ = message.key, message.member
        lease = self._leases.get(key, {}).get(id_)
        if lease is not None:
            self._ends.set(f"{key}/{id_}", self.monotonic_ms() + lease.length_ms)
        if context.reply is not None:
            waiting = self._waiting.setdefault(key, {})
            if id_ in waiting:
                yield Reply(waiting[id_][1])
            waiting[id_] = (message.generation, context.reply)
            yield from self._tell_news(key)

    def rescan(self) -> Iterator[Effect]:
        """Look at the members of all groups."""
        used = [key for key, entry in self.view.scan(keys.GROUPS) if entry.record.members]
        for key in sorted({*self._leases, *self._waiting, *used}):
            self._watch(key)
            yield from self._tell_news(key)

    def changed(self, change: Change) -> Iterator[Effect]:
        """Look at the members of a group that has changed; at all, when a session has."""
        if keys.kind(change.key) == "group":
            self._watch(change.key)
            yield from self._tell_news(change.key)
        elif keys.kind(change.key) == "session":
            yield from self.rescan()

    def _tell_news(self, key: str) -> Iterator[Effect]:
        generations = {member.id: member.generation for member in self._members(key)}
        for id_, (generation, reply) in self._waiting.pop(key, {}).items():
            if id_ in generations and generations[id_] <= generation:
                self._waiting.setdefault(key, {})[id_] = (generation, reply)
            else:
                yield Reply(reply)

    def _members(self, key: str) -> tuple[Member, ...]:
        entry = self.view.get(key) if keys.is_under(key, keys.GROUPS) else None
        return entry.record.members if entry is not None else ()

    def _watch(self, key: str) -> None:
        before = dict(self._leases.pop(key, {}))
        for member in self._members(key):
            lease = self._lease_of(key, member)
            if lease is not None:
                self._leases.setdefault(key, {})[member.id] = lease
                if before.pop(member.id, None) != lease:
                    self._ends.set(f"{key}/{member.id}", self.monotonic_ms() + lease.length_ms)
        for id_ in before:
            self._ends.set(f"{key}/{id_}", None)

    def _lease_of(self, key: str, member: Member) -> _Lease | None:
        """Return the lease of a member, None when it is another node's to watch."""
        session = self.view.get(keys.session(member.node))
        if session and session.revision == member.session and session.record.state == "up":
            is_here = member.node == self._node
            return _Lease("expired", member.timeout_ms, member.joined) if is_here else None
        wait_ms = self._homes.wait_ms(key)
        if wait_ms is None:
            return None
        return _Lease("node_lost", member.timeout_ms + wait_ms, member.joined)

    def decide(self) -> Iterator[Effect]:
        """Remove the members whose leases have ended, and set the timer for the next."""
        now_ms = self.monotonic_ms()
        ended: dict[str, list[str]] = defaultdict(list)
        for place in self._ends.pop(now_ms, _PER_TURN):
            self._ends.set(place, now_ms + _AGAIN_MS)
            key, _, id_ = place.rpartition("/")
            ended[key].append(id_)
        for key, ids in ended.items():
            yield from self._remove(key, ids)
        if (next_ms := self._ends.next_ms) is not None:
            yield After(max(0, next_ms - now_ms) / 1000, _Tick(), key="due")

    def _remove(self, key: str, ids: list[str]) -> Iterator[Effect]:
        before = self._leases[key]
        self._watch(key)  # the view may be ahead of the feed: a member may have moved
        leases, found = self._leases.get(key, {}), group_at(self.view, key)
        ids = [id_ for id_ in ids if leases.get(id_) == before[id_]]
        if found is not None and ids:
            reason = leases[ids[0]].reason
            gone = [id_ for id_ in ids if leases[id_].reason == reason]
            yield from self.submit(key, remove(found, gone, reason, self.clock.now_ms()))

    @handles(_Tick)
    def tick(self, message: _Tick, context: Context) -> Effects:
        """End the leases that are over."""
        return self.decide()
