"""The ids of a partition's latest batches, which its owner uses to detect duplicates.

Unlike producers' sequence numbers, ids give HTTP, JavaScript jobs, dead letters and the client
library one mechanism.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable

from actors import limits
from actors.core.topic.batch import Header
from actors.core.topic.requests import Produced, Producer
from actors.errors import Conflict, IdempotencyMismatch


def ids_kept(partitions: int) -> int:
    """Return how many ids each partition of a topic keeps."""
    return max(limits.PARTITION_IDS, limits.TOPIC_IDS // partitions)


class RecentIds:
    """Begins with (id, fingerprint, base, end) of the batches in the log, the oldest first.

    A log that `is_compacted` may have lost any of its batches, so their absence proves nothing.
    """

    def __init__(
        self, kept: int, found: Iterable[tuple[int, int, int, int]], *, is_compacted: bool = False
    ) -> None:
        self._kept = kept
        self._batches = OrderedDict((each[0], each[1:]) for each in found)
        ends = [end for _, _, end in self._batches.values()] if is_compacted else []
        self._complete_from = max(ends, default=0)  # no batch is missing from this offset on
        self._latest = {each[0]: each[1] for each in self._batches.values()}  # fingerprint: base
        self._epochs: OrderedDict[int, int] = OrderedDict()  # by producer; the log lacks them

    def repeated(self, header: Header) -> Produced | None:
        """Return where an earlier batch with this id is. Raises IdempotencyMismatch."""
        known = self._batches.get(header.id)
        if known is None:
            return None
        fingerprint, base, end = known
        if fingerprint != header.fingerprint:
            raise IdempotencyMismatch(
                "this idempotency key was already used with different records",
                remedy="use a new key for new records",
            )
        return Produced(base, end, is_repeat=True)

    def check_order(self, header: Header, after: int, *, is_strict: bool) -> None:
        """Raise Conflict unless a batch follows its predecessor, as `Produce` defines it."""
        if after < 0:
            return
        latest = self._latest.get(header.fingerprint, -1)
        if previous := self._batches.get(after):
            if self._complete_from <= previous[1] < latest:
                raise Conflict("the batch overlaps a batch that the producer has sent before")
        elif is_strict or latest >= self._complete_from:
            raise Conflict("the batch doesn't begin where the producer's previous batch ends")

    def check_epoch(self, producer: Producer | None, after: int = -1) -> None:
        """Raise IdempotencyMismatch for an old epoch, and Conflict for a gap in a new epoch."""
        if producer is None:
            return
        epoch = self._epochs.get(producer.id, producer.epoch)
        if producer.epoch < epoch:
            raise IdempotencyMismatch(f"the producer has moved on to epoch {epoch}")
        # The epoch may have begun through a node of version 0.2.0, which names no producer.
        if producer.epoch > epoch and producer.sequence and after not in self._batches:
            raise Conflict("a producer's new epoch must begin with the sequence number 0")

    def add(self, header: Header, base: int, end: int, producer: Producer | None = None) -> None:
        """Remember a batch and its producer, and forget the oldest beyond the bound."""
        if header.id >= 0:
            self._batches[header.id] = (header.fingerprint, base, end)
            self._batches.move_to_end(header.id)
            self._latest[header.fingerprint] = base
            if len(self._batches) > self._kept:
                fingerprint, oldest, _ = self._batches.popitem(last=False)[1]
                if self._latest.get(fingerprint) == oldest:
                    del self._latest[fingerprint]
        if producer is not None:
            self._epochs[producer.id] = producer.epoch
            self._epochs.move_to_end(producer.id)
            if len(self._epochs) > self._kept:
                self._epochs.popitem(last=False)
