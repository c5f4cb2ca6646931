"""The roles of a partition's actor: `NoCopy`, `Following`, and `Owning` in `owning.py`.

The actor holds one of these objects, and replaces it when the grant or the epoch changes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import ClassVar, Literal

from actors import limits
from actors.core.topic import grants
from actors.core.topic.requests import Request
from actors.errors import Unavailable
from actors.model.topic import Grant
from actors.runtime import Effect, Fail, ReplyTo
from actors.topics.journal import Persist
from actors.topics.local_copy import LocalCopy
from actors.topics.tasks import OpenTasks, Task
from actors.topics.upkeep import Compact


def moving() -> Unavailable:
    """Return the error after which a router looks for the owner again."""
    return Unavailable("the partition is moving to another owner node")


class Role:
    """What the actor asks of every role. Only an owner has an `epoch`."""

    name: ClassVar[Literal["none", "follower", "owner"]]
    epoch = 0

    def advance(self) -> Iterable[Effect]:
        """Do whatever has become possible. Every step of the actor ends with this."""
        raise NotImplementedError

    def wanted_grant(self) -> Grant | None:
        """Return the grant that this node should commit now, if any."""
        return None

    @property
    def takes_records(self) -> bool:
        """Whether `serve` appends a producer's batch."""
        return False

    def serve(self, request: Request, reply: ReplyTo | None) -> Iterator[Effect]:
        """Serve a request, or fail it so that the router tries again."""
        yield Fail(reply, self.why_not_serving())

    def why_not_serving(self) -> Unavailable:
        """Return the error for a request that this node can't serve."""
        return moving()

    def close(self) -> Iterable[Effect]:
        """Fail the requests that wait, because the copy's in-memory state is discarded."""
        return ()


class NoCopy(Role):
    """The node has no copy in memory. With a `grant` that names the node, it loads one.

    With `afresh`, it first removes the files of an earlier copy.
    """

    name = "none"

    def __init__(
        self, partition: str, tasks: OpenTasks, grant: Grant | None = None, *, afresh: bool = False
    ) -> None:
        self.grant = grant
        self.afresh = afresh
        self._partition = partition
        self._tasks = tasks

    def advance(self) -> Iterator[Effect]:
        """Remove the files or load the copy. The journal responds with the state on disk."""
        if (self.afresh or self.grant) and Task.WRITE not in self._tasks:
            yield from self._tasks.begin(Persist(self._partition, (), self.afresh), self.epoch)
            self.afresh = False


class WithCopy(Role):
    """What a follower and an owner have in common: they write, repair and compact their copy."""

    def __init__(self, copy: LocalCopy, tasks: OpenTasks) -> None:
        self.copy = copy
        self._tasks = tasks

    def advance(self) -> Iterable[Effect]:
        """Send the pending writes to the journal."""
        copy = self.copy
        copy.local.note_damage(copy.id, copy.mending.damage)
        if Task.WRITE in self._tasks:
            return ()
        if copy.writes:
            return self._tasks.begin(copy.next_write(), self.epoch)
        return copy.respond_without_write()

    def keep_up(self, now_ms: int) -> Iterator[Effect]:
        """Repair the copy's log, or else compact it."""
        copy = self.copy
        if copy.mending.damage:
            yield from copy.mending.retry()
        elif copy.topic.compact and (below := copy.held) > copy.log.start:
            since_ms = now_ms - limits.TOMBSTONE_KEEP_S * 1000
            request = Compact(copy.id, below, min(below, copy.everywhere), since_ms)
            yield from self._tasks.begin(request, self.epoch)

    def close(self) -> Iterable[Effect]:
        """Fail the requests that wait for a write."""
        return self.copy.close()


class Following(WithCopy):
    """The copy takes its batches from the owner, and takes over if the owner's node fails."""

    name = "follower"

    def wanted_grant(self) -> Grant | None:
        """Return the grant with which this node takes over, if it should."""
        return grants.claimed(self.copy.grant, self.copy.plan, self.copy.local.id)
