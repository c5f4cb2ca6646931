"""The actor that notifies a node's partitions and its router of changes in the store."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import ClassVar, Final

import msgspec

from actors import addresses
from actors.core.store.view import Change
from actors.model import keys
from actors.model.topic import Grant, partition_number
from actors.runtime import After, Context, Effect, Effects, Reply, ReplyTo, Tell, handles
from actors.store.store_actor import StoreActor
from actors.topics.local import LocalNode
from actors.topics.partition import Look
from actors.topics.router import Moved

_VOTERS_S: Final = 1.0  # the voters are not in the store, so no nudge tells of a change


class ReleasePartitions(msgspec.Struct, frozen=True):
    """The node stops. Answered when it owns no partition that another node could own."""


class _CheckVoters(msgspec.Struct, frozen=True):
    pass


class Partitions(StoreActor):
    """One per node. `on_disk` are the partitions that had files when the node started."""

    follows: ClassVar = ("partition", "session", "node")

    def __init__(self, local: LocalNode, on_disk: Iterable[str]) -> None:
        super().__init__(local.view)
        self._local = local
        self._here = set(on_disk)  # the partitions of which this node has a copy
        self._changed: set[str] = set()
        self._voters = local.voters()
        self._stopping: list[ReplyTo | None] = []

    @property
    def damaged(self) -> tuple[str, ...]:
        """The partitions whose copies here have unmended damage, as TOPIC/NUMBER."""
        grants = {partition: self._grant(partition) for partition in self._local.damage}
        return tuple(sorted(f"{g.topic}/{partition_number(p)}" for p, g in grants.items() if g))

    def rescan(self) -> Effects:
        """Have every partition look."""
        self._changed |= self._here
        self._changed.update(keys.last(key) for key, _ in self.view.scan(keys.partition("")))
        return None

    def changed(self, change: Change) -> Effects:
        """Note which partitions are to look."""
        kind = keys.kind(change.key)
        if kind == "partition":
            self._changed.add(keys.last(change.key))
        elif kind in self.follows:
            self._changed |= self._here
        return None

    def decide(self) -> Iterator[Effect]:
        """Tell them, once the view is as new as this process."""
        if self._local.session is not None and self._changed:
            changed, self._changed = sorted(self._changed), set()
            yield Tell(addresses.TOPIC_ROUTER, Moved(changed))
            for partition in changed:
                grant = self._grant(partition)
                is_here = grant is not None and self._local.id in grant.nodes
                if is_here or partition in self._here:
                    yield Tell(addresses.partition(partition), Look())
                (self._here.add if is_here else self._here.discard)(partition)
            if self._here:
                yield After(_VOTERS_S, _CheckVoters(), key="voters")
        if self._stopping and not any(map(self._could_hand_over, self._here)):
            yield from [Reply(reply) for reply in self._stopping]
            self._stopping.clear()

    @handles(_CheckVoters)
    def check_voters(self, message: _CheckVoters, context: Context) -> Iterator[Effect]:
        """Have all look when the voters have changed."""
        if self._here:
            yield After(_VOTERS_S, _CheckVoters(), key="voters")
        if self._voters != (voters := self._local.voters()):
            self._voters = voters
            self._changed |= self._here
            yield from self.decide()

    @handles(ReleasePartitions)
    def hand_over(self, message: ReleasePartitions, context: Context) -> Effects:
        """Have the owners among them hand over."""
        self._local.is_stopping = True
        self._stopping.append(context.reply)
        self._changed |= self._here
        return self.decide()

    def _grant(self, partition: str) -> Grant | None:
        entry = self.view.get(keys.partition(partition))
        return entry.record if entry is not None else None

    def _could_hand_over(self, partition: str) -> bool:
        grant = self._grant(partition)
        return grant is not None and grant.owner == self._local.id and len(grant.copies) > 1
