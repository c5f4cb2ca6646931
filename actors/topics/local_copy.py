"""This node's copy of a partition while it is in memory, whether the node owns it or follows.

Rules of this file:
- A copy responds only with durable data, and only after all earlier writes have finished.
"""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.topic import grants
from actors.core.topic.copy import Copy, first_safe_epoch
from actors.core.topic.messages import AppendBatches, CopyState, Seal
from actors.core.topic.port import LogState
from actors.errors import Unavailable
from actors.model import keys
from actors.model.topic import Grant, Topic
from actors.runtime import Effect, Fail, Reply, ReplyTo
from actors.topics.journal import Persist
from actors.topics.local import LocalNode
from actors.topics.mending import Mending


class LocalCopy(Copy):
    """A copy with its grant, its repairs, and the responses that wait for its writes."""

    def __init__(self, local: LocalNode, partition: str, stored: LogState, grant: Grant) -> None:
        session = local.session or local.view.revision + 1
        super().__init__(partition, stored, first_safe_epoch(grant, session))
        self.local = local
        self.id = partition
        self.mending = Mending(partition, self, self._others)
        self._after_next_write: list[ReplyTo | None] = []
        self._after_open_write: list[ReplyTo | None] = []
        self.follow(grant)

    # -- the store

    def follow(self, grant: Grant) -> None:
        """Take the current grant, and work out where the copies and their owner should be."""
        self.grant = grant
        self.plan = grants.plan_of(self.local.view, self.local.voters(), self.id, grant)

    @property
    def topic(self) -> Topic:
        """The partition's topic."""
        entry = self.local.view.get(keys.topic(self.grant.topic))
        assert entry is not None, "a topic goes with its grants"
        return entry.record

    @property
    def held(self) -> int:
        """The first offset to keep, because a job needs it or it isn't acknowledged yet."""
        cursors = [entry.record for _, entry in self.local.view.scan(keys.cursor(self.id, ""))]
        in_jobs: list[int] = [cursor.offset for cursor in cursors if cursor.job]
        return min([self.acknowledged, self.durable.end, *in_jobs])

    @property
    def is_unfit(self) -> bool:
        """Whether another copy would make a better owner."""
        return self.local.is_stopping or self.mending.is_repairable or not self.local.has_room()

    def _others(self) -> list[tuple[str, bool]]:
        """Return the nodes of the other copies, each with whether it is up."""
        others = [node for node in self.grant.copies if node != self.local.id]
        return [(node, node in self.plan.sessions) for node in others]

    # -- writes, and the responses that wait for them

    def accept(self, message: Seal | AppendBatches, reply: ReplyTo | None) -> None:
        """Accept an owner's epoch or append its batches. The response waits for the write."""
        self._after_next_write.append(reply)
        if isinstance(message, Seal):
            self.promise(message.epoch)
        elif not message.batches or self.local.has_room():
            self.take(message)

    def next_write(self) -> Persist:
        """Return the pending writes as one request. No other write may be open."""
        request = Persist(self.id, tuple(self.writes), afresh=False)
        self.writes.clear()
        self._after_open_write, self._after_next_write = self._after_next_write, []
        return request

    def written(self, stored: LogState) -> list[Effect]:
        """Note that the open write is durable, and return the responses that waited for it."""
        self.durable = stored
        return self._respond(self._after_open_write)

    def respond_without_write(self) -> list[Effect]:
        """Return the responses to messages that changed nothing. No write may be open."""
        return self._respond(self._after_next_write)

    def _respond(self, replies: list[ReplyTo | None]) -> list[Effect]:
        if not replies:
            return []
        is_unfit, is_full = self.is_unfit, not self.local.has_room()
        state = CopyState(self.report(), is_unfit, is_full, self.compacted, self.mending.damage)
        responses: list[Effect] = [Reply(reply, state) for reply in replies]
        replies.clear()
        return responses

    def close(self) -> Iterator[Effect]:
        """Fail the requests that wait for a write."""
        error = Unavailable("the partition's replica is not available on this node")
        for reply in (*self._after_open_write, *self._after_next_write):
            yield Fail(reply, error)
