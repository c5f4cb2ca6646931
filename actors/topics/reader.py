"""The actor that reads the logs of topics, in a thread, so that a slow read delays no write."""

from __future__ import annotations

import msgspec

from actors import limits
from actors.core.topic import batch
from actors.core.topic.port import TopicLog
from actors.core.topic.requests import Described, Lag, Located
from actors.errors import Corrupt, NotFound
from actors.runtime import Context, Effects, Fail, Reply, ThreadActor, handles


class _Read(msgspec.Struct, frozen=True):
    """A question about one copy. It fails with Corrupt, or NotFound for what retention took."""

    partition: str

    def answer(self, log: TopicLog) -> object:
        """Read the answer."""
        raise NotImplementedError


class ReadBatches(_Read, frozen=True):
    """Answered with a Slice."""

    offset: int
    end: int
    max_bytes: int

    def answer(self, log: TopicLog) -> object:
        """Read the batches."""
        return log.read(self.partition, self.offset, self.end, self.max_bytes)


class ReadIds(_Read, frozen=True):
    """Answered with the ids of the last batches."""

    count: int

    def answer(self, log: TopicLog) -> object:
        """Read the ids."""
        return log.recent_ids(self.partition, self.count)


class FindTime(_Read, frozen=True):
    """Answered with Located."""

    timestamp_ms: int
    end: int

    def answer(self, log: TopicLog) -> object:
        """Search the index of times."""
        offset = log.offset_at(self.partition, self.timestamp_ms, self.end)
        return Located(offset, log.removed_ms(self.partition))


class Count(_Read, frozen=True):
    """Answered with Described."""

    start: int
    end: int
    in_sync: tuple[str, ...]
    offsets: tuple[int, ...]
    now_ms: int
    damaged: tuple[tuple[str, int, int], ...]
    ends: dict[str, int]

    def answer(self, log: TopicLog) -> object:
        """Count the records, and those from each offset on."""
        lags = {offset: self._lag(log, offset) for offset in {self.start, *self.offsets}}
        asked = tuple([lags[offset] for offset in self.offsets])
        size = log.size_bytes(self.partition)
        records = lags[self.start].records
        return Described(
            self.start, self.end, records, size, self.in_sync, asked, self.damaged, self.ends
        )

    def _lag(self, log: TopicLog, offset: int) -> Lag:
        if offset >= self.end:
            return Lag(0, 0)
        records, oldest_ms = log.backlog(self.partition, max(offset, self.start), self.end)
        return Lag(records, max(0, self.now_ms - oldest_ms) if records else 0)


class FindExpired(_Read, frozen=True):
    """Find the first offset that retention keeps. The response is that offset.

    Records expire if they are older than `since_ms`, or lie more than `most_bytes` before the end.
    The record at `held` is still needed, so its whole batch and all later ones stay.
    """

    since_ms: int
    most_bytes: int
    held: int

    def answer(self, log: TopicLog) -> object:
        """Find the end of the expired records, but stop at the batch of the held record."""
        start = log.retained_from(self.partition, self.since_ms, self.most_bytes)
        if start <= self.held:
            return start
        found = log.read(self.partition, self.held, self.held + 1, 1).batches
        return min(self.held, batch.header(found).base) if found else self.held


class TopicReader(ThreadActor):
    """One per node."""

    mailbox_limit = limits.TOPIC_REQUESTS

    def __init__(self, log: TopicLog) -> None:
        super().__init__()
        self._log = log

    @handles(_Read)
    def read(self, message: _Read, context: Context) -> Effects:
        """Answer a question."""
        try:
            return [Reply(context.reply, message.answer(self._log))]
        except (Corrupt, NotFound) as error:
            return [Fail(context.reply, error)]
