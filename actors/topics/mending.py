"""Repairs a replica's damaged batches with intact batches from other replicas.

Rules of this file:
- Only damaged offsets are replaced, and nothing is removed before its replacement is on disk.
- A replica supplies and replaces only offsets that it knows to be acknowledged. These have the same
  batches on every replica, except for records that compaction has removed.
- Each attempt reads the local replica first, because the damage may be gone.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Generator, Iterator, Sequence
from typing import Any, Final

import msgspec

from actors import addresses, limits
from actors.core.topic.copy import Copy
from actors.core.topic.damage import Damaged, Ranges, offsets_text, with_range, without_range
from actors.core.topic.port import Slice
from actors.core.topic.requests import Fetch, Fetched
from actors.errors import Unavailable
from actors.runtime import Ask, Effect, Fail, Reply, ReplyTo
from actors.runtime.messages.address import at_node
from actors.topics.reader import ReadBatches
from actors.topics.replication import transfer_s
from actors.topics.upkeep import Mend

_log: Final = logging.getLogger(__name__)


class Lending(msgspec.Struct, frozen=True):
    """The tag of a read for another copy."""

    reply: ReplyTo | None


class Mending:
    """A part of the partition's actor, and the tag of its own questions.

    `damage` is what reads have found. `others` returns the other copies, each with whether its
    node is up. `is_repairable` means that an attempt has failed, but another copy may have the
    batches.
    """

    def __init__(
        self, partition: str, copy: Copy, others: Callable[[], Sequence[tuple[str, bool]]]
    ) -> None:
        self._partition = partition
        self._copy = copy
        self._others = others
        self._round: Generator[Ask, Any, None] | None = None
        self._tried: Ranges = ()
        self._found_repairable = False  # in this round
        self.damage: Ranges = ()
        self.is_repairable = False

    # -- for the other copies

    def lend(self, request: Fetch, reply: ReplyTo | None) -> Effect:
        """Read batches for a damaged replica. Only acknowledged ones are the same everywhere."""
        end = self._copy.confirmed
        if not self._copy.log.start <= request.offset < end:
            return Fail(
                reply, Unavailable("this replica has no acknowledged record at that offset")
            )
        most = min(request.max_bytes, limits.TOPIC_BATCH_BYTES)
        read = ReadBatches(self._partition, request.offset, end, most)
        return Ask(addresses.TOPIC_READER, read, Lending(reply))

    @staticmethod
    def lent(tag: Lending, read: object) -> Effect:
        """Answer another copy with the outcome of its read."""
        if isinstance(read, Slice):
            return Reply(tag.reply, Fetched(read.batches, read.end, 0, read.end))
        if isinstance(read, Damaged):
            return Reply(tag.reply, Fetched(b"", read.end, read.end, read.end))
        return Fail(tag.reply, Unavailable(str(read)))

    # -- for this copy

    def found(self, error: Damaged) -> Iterator[Effect]:
        """Note damage that a read has met, and try to mend it unless that has failed before."""
        if (damage := with_range(self.damage, error.offset, error.end)) != self.damage:
            _log.error("%s; check the disk (dmesg, SMART)", error)
            self.damage = damage
            yield from self.retry()

    def given_up(self, offset: int) -> int | None:
        """Return the end of the damage at an offset, or None while it is tried for the first time.

        It waits for the rest of that damage too, so that the end is the final one.
        """
        end = next((end for first, end in self._tried if first <= offset < end), None)
        return None if end is None or any(a <= end < b for a, b in self.damage) else end

    def retry(self) -> Iterator[Effect]:
        """Begin a round over all damage, unless one is under way."""
        if self.damage and self._round is None:
            self._round = self._mend_all()
            yield from self.go_on(None)

    def go_on(self, answer: object) -> Iterator[Effect]:
        """Continue the round with the answer to its question, or with the error."""
        assert self._round is not None, "only a round asks"
        try:
            yield self._round.send(answer)
        except StopIteration:
            self._round = None

    def _mend_all(self) -> Generator[Ask, Any, None]:
        visited: Ranges = ()
        self._found_repairable = False
        while left := self._not_in(visited):
            offset = left[0][0]
            visited = with_range(visited, offset, (yield from self._mend(*left[0])))
        self.is_repairable = self._found_repairable

    def _not_in(self, visited: Ranges) -> Ranges:
        self._drop(0, self._copy.log.start)
        left = self.damage
        for each in visited:
            left = without_range(left, *each)
        return left

    def _mend(self, offset: int, end: int) -> Generator[Ask, Any, int]:
        """Mend the beginning of a range, or give it up. Return the offset that this has reached."""
        most = limits.TOPIC_BATCH_BYTES
        read = ReadBatches(self._partition, offset, end, most)
        own = yield Ask(addresses.TOPIC_READER, read, self)
        # The damage may be gone by now. A read beyond the end of the log does not advance.
        if isinstance(own, Slice):
            return self._drop(offset, own.end if own.end > offset else end)
        if isinstance(own, Damaged) and own.offset > offset:
            return self._drop(offset, min(own.offset, end))
        is_repairable = False
        for node, is_up in self._others():
            address = at_node(node, addresses.partition(self._partition))
            asked = Fetch(self._partition, offset, most, from_copy=True)
            lent = (yield Ask(address, asked, self, transfer_s(most))) if is_up else None
            if isinstance(lent, Fetched) and lent.start > offset:
                end = min(end, lent.start)  # that copy may have the batches from there on
            elif (mended := (yield from self._replace(offset, end, lent))) > offset:
                where = offsets_text(offset, mended)
                _log.warning(
                    "repaired %s of partition %s from another replica", where, self._partition
                )
                return self._drop(offset, mended)
            else:
                is_repairable = True
        if is_repairable:
            self.is_repairable = self._found_repairable = True
        self._tried = with_range(self._tried, offset, end)
        return end

    def _replace(self, offset: int, end: int, lent: object) -> Generator[Ask, Any, int]:
        """Write what another copy has lent. Return the offset that this has reached."""
        if isinstance(lent, Fetched) and offset < (
            end := min(end, lent.next, self._copy.confirmed)
        ):
            mend = Mend(self._partition, offset, end, lent.batches)
            mended = yield Ask(addresses.TOPIC_UPKEEP, mend, self, timeout_s=None)
            if isinstance(mended, int):
                return mended
            _log.warning("partition %s is not repaired yet: %s", self._partition, mended)
        return offset

    def _drop(self, offset: int, end: int) -> int:
        self.damage = without_range(self.damage, offset, end)
        self._tried = without_range(self._tried, offset, end)
        return end
