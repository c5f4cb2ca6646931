"""The role of a partition's owner, for one epoch: it replicates the log and serves requests."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from actors.core.topic import grants
from actors.core.topic.damage import Damaged, offsets_text, skip_command
from actors.core.topic.owner import Owner
from actors.core.topic.port import Slice
from actors.core.topic.recent_ids import RecentIds, ids_kept
from actors.core.topic.requests import Fetch, Produce, Request
from actors.errors import Corrupt, JobdError, Unavailable
from actors.model.topic import Grant, partition_number
from actors.runtime import Effect, Fail, Reply, ReplyTo
from actors.topics.local_copy import LocalCopy
from actors.topics.reader import FindExpired, ReadIds
from actors.topics.replication import Replication
from actors.topics.roles import WithCopy, moving
from actors.topics.serving import Reading, Serving
from actors.topics.tasks import OpenTasks


class Owning(WithCopy):
    """The owner serves once a majority has its epoch, and it has read the ids of the last batches.

    It takes no more records once it has chosen an heir, to which it hands over the partition.
    """

    name = "owner"

    def __init__(self, copy: LocalCopy, tasks: OpenTasks, now_s: Callable[[], float]) -> None:
        super().__init__(copy, tasks)
        self._owner = Owner(copy.grant, copy)
        self.epoch = self._owner.epoch
        self.replication = Replication(copy.local, copy.id, self._owner, now_s)
        self._serving: Serving | None = None
        self._heir = ""

    # -- the grant

    def follow_grant(self) -> None:
        """Replicate to the nodes of the copy's current grant."""
        self._owner.grant = self.copy.grant
        self.replication.follow(self.copy.plan.sessions)

    def wanted_grant(self) -> Grant | None:
        """Choose the heir, and return a grant that moves the copies or the ownership, if any."""
        owner, plan, is_unfit = self._owner, self.copy.plan, self.copy.is_unfit
        self._heir = grants.heir_of(owner, plan, is_unfit=is_unfit) if owner.is_serving else ""
        return grants.owners_change(owner, plan, self._heir)

    def resign(self) -> Iterator[Effect]:
        """Fail the requests that wait, so that their routers ask the next owner."""
        if self._serving is not None:
            yield from self._serving.close()
        self.copy.local.release(self.copy.id)

    def close(self) -> Iterator[Effect]:
        """Resign, and fail the requests that wait for a write."""
        yield from self.resign()
        yield from super().close()

    # -- the log

    def advance(self) -> Iterator[Effect]:
        """Acknowledge, replicate and write batches."""
        owner, copy = self._owner, self.copy
        done = owner.advance()
        copy.acknowledged = max(copy.acknowledged, owner.acknowledged)
        copy.local.count_unacknowledged(copy.id, owner.tail_bytes)
        if done and self._serving is not None:
            yield from self._serving.acknowledged(done)
        yield from self.replication.send()
        if self._serving is None and owner.has_majority:
            request = ReadIds(copy.id, ids_kept(copy.topic.partitions))
            yield from self._tasks.begin(request, self.epoch)
        yield from super().advance()

    def keep_up(self, now_ms: int) -> Iterator[Effect]:
        """Apply retention for all copies, and then repair or compact the own one."""
        if self._owner.is_serving:
            self.copy.everywhere = self._owner.everywhere
            yield from self._retain(now_ms)
        yield from super().keep_up(now_ms)

    def _retain(self, now_ms: int) -> Iterator[Effect]:
        owner, copy, topic = self._owner, self.copy, self.copy.topic
        if topic.compact or copy.mending.damage or owner.damaged:
            # A follower compacts and shares only the records that it knows to be acknowledged.
            for node in owner.grant.nodes:
                owner.ask_again(node)
        is_limited = topic.retention_ms or topic.retention_bytes
        if is_limited and (held := copy.held) > copy.log.start:
            since_ms = now_ms - topic.retention_ms if topic.retention_ms else 0
            request = FindExpired(copy.id, since_ms, topic.retention_bytes, held)
            yield from self._tasks.begin(request, self.epoch)

    # -- requests

    def start_serving(self, last_ids: Iterable[tuple[int, int, int, int]]) -> None:
        """Serve from now on. The ids of the last batches let the owner recognize a repeated one."""
        topic = self.copy.topic
        ids = RecentIds(ids_kept(topic.partitions), last_ids, is_compacted=topic.compact)
        self._serving = Serving(self.copy.local, self._owner, self.copy, ids)

    @property
    def takes_records(self) -> bool:
        """Whether `serve` appends a producer's batch."""
        return self._serving is not None and self._owner.is_serving and not self._heir

    def serve(self, request: Request, reply: ReplyTo | None) -> Iterator[Effect]:
        """Serve a request, or fail it so that the router tries again."""
        serving, copy = self._serving, self.copy
        if serving is None or not self._owner.is_serving:
            yield Fail(reply, self.why_not_serving())
        elif isinstance(request, Fetch):
            yield from serving.fetch(request, reply)
        elif not isinstance(request, Produce):
            yield from serving.look_up(request, copy.mending.damage, reply)
        elif self._heir:
            yield Fail(reply, moving())
        else:
            yield from serving.produce(request, reply)
            copy.local.count_unacknowledged(copy.id, self._owner.tail_bytes)

    def why_not_serving(self) -> Unavailable:
        """Return the error that says what the owner is waiting for."""
        if self._owner.is_lost:
            return Unavailable(
                "too many replicas of the partition have lost their files",
                remedy="restore a backup, or delete the topic",
            )
        return Unavailable("the partition's owner is waiting for a majority of its replicas")

    def give_up(self, number: int) -> Iterator[Effect]:
        """Respond to a `Fetch` whose wait has ended without new records."""
        if self._serving is not None:
            yield from self._serving.give_up(number)

    def read(self, tag: Reading, value: object) -> Effect:
        """Return the response to a request, given what the reader has found for it."""
        if self._serving is None:
            return Fail(tag.reply, self.why_not_serving())
        return Reply(
            tag.reply, self._serving.fetched(*value) if isinstance(value, Slice) else value
        )

    def why_unread(self, tag: Reading, error: BaseException) -> JobdError:
        """Return the error of a read: Unavailable if the router is to try it again."""
        if self._heir or not isinstance(error, Corrupt):
            return Unavailable(str(error))
        if not isinstance(error, Damaged):
            return error
        offset = error.offset if tag.offset is None else tag.offset
        end = self.copy.mending.given_up(max(offset, error.offset))
        if end is None:
            return Unavailable(str(error))
        topic, number = self.copy.grant.topic, partition_number(self.copy.id)
        skip = skip_command(topic, "GROUP", number, end - offset)
        return Damaged(
            f"partition {number} of {topic} is damaged on disk at "
            f"{offsets_text(error.offset, end)}, and no available replica has these records",
            error.offset,
            end,
            remedy="Start any node that is down, restore a backup, or continue at "
            f"offset {end}. For a group that has reached the damage: `{skip}`.",
        )
