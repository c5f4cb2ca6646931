"""One replica of a partition: the epoch that it has promised, and the appends that it accepts.

A log is a sequence of batches and epoch markers. A marker is only an entry in `LogState.epochs`, so
offsets have no gaps, and a restart adds nothing to the segments of a thousand partitions. Each
epoch is written by one owner, so two logs with the same marker are equal as far as both contain
that epoch.

Rules of this file:
- A replica accepts nothing from an epoch below the one that it has promised.
- A replica removes records only where its log differs from the owner's, and adopts the owner's
  markers in the same write.
- A replica without files has forgotten its promises and its records. It accepts only epochs that
  were granted after the loss, and is whole again once it has the marker of such an epoch.
"""

from __future__ import annotations

from itertools import pairwise

from msgspec.structs import replace

from actors.core.topic.messages import AppendBatches
from actors.core.topic.port import EpochStart, LogState, Write
from actors.model.topic import Grant


def last_epoch(log: LogState) -> int:
    """Return the epoch of a log's last marker, 0 without one."""
    return log.epochs[-1][0] if log.epochs else 0


def agreed_end(log: LogState, owners: tuple[EpochStart, ...]) -> int:
    """Return the offset up to which a log equals that of the owner, which has these epochs."""
    if last_epoch(log) == owners[-1][0]:
        return log.end
    ends = {epoch: end for (epoch, _), (_, end) in pairwise(owners)}
    own_end = log.end
    for epoch, start in reversed(log.epochs):
        if epoch in ends:
            return max(log.start, min(own_end, ends[epoch]))
        own_end = start
    return log.start


def first_safe_epoch(grant: Grant, session: int) -> int:
    """Return the first epoch that no earlier process of this node can have known."""
    return grant.epoch if grant.granted >= session else grant.epoch + 1


class Copy:
    """`log` is the state with all writes so far, `durable` that of the last finished one.

    `floor` is the first epoch that it may take when it has no files.
    """

    def __init__(self, partition: str, stored: LogState, floor: int) -> None:
        self._partition = partition
        self._floor = 0 if stored.promised else floor
        self.log = self.durable = stored
        self.writes: list[Write] = []  # not yet given to the disk
        self.acknowledged = self.everywhere = 0  # as an owner said last
        self.compacted = 0  # as its last pass of compaction said

    @property
    def promised(self) -> int:
        """The lowest epoch that it takes."""
        return max(self.log.promised, self._floor)

    @property
    def confirmed(self) -> int:
        """The offset below which the batches on its disk are known to be acknowledged."""
        if not self.log.epochs:
            return 0
        return min(self.acknowledged, agreed_end(self.durable, self.log.epochs))

    def report(self) -> LogState:
        """Return what an owner may rely on."""
        is_known = self.durable.promised >= self._floor
        return self.durable if is_known else replace(self.durable, promised=self._floor)

    def promise(self, epoch: int) -> None:
        """Take nothing from earlier epochs any more."""
        if epoch >= self.promised and epoch != self.log.promised:
            self._write(replace(self.log, promised=epoch), self.log.end)

    # -- as a follower

    def take(self, append: AppendBatches) -> None:
        """Take a piece of the owner's log, if it continues this one."""
        log = self.log
        if append.epoch < self.promised or not (append.epochs or last_epoch(log) == append.epoch):
            return
        epochs = append.epochs or log.epochs
        kept = agreed_end(log, epochs)
        if append.base != kept and not kept < append.base == append.start:
            return
        start = max(log.start, append.start)
        epochs = _needed(tuple([each for each in epochs if each[1] <= append.end]), start)
        is_current = epochs[-1][0] == append.epoch
        state = LogState(append.epoch, epochs, start, append.end, log.is_whole or is_current)
        if state != log:
            self._write(state, kept, append.batches)
        if is_current:
            self.acknowledged, self.everywhere = append.acknowledged, append.everywhere

    # -- as the owner

    def begin(self, epoch: int) -> None:
        """Append the marker of an epoch. It replaces that of an epoch without records."""
        log = self.log
        earlier = [each for each in log.epochs if each[1] < log.end]
        epochs = _needed((*earlier, (epoch, log.end)), log.start)
        self._write(replace(log, epochs=epochs, is_whole=True), log.end)

    def append(self, batch: bytes, end: int) -> None:
        """Append a batch that begins at the end of the log."""
        self._write(replace(self.log, end=end), self.log.end, batch)

    def trim(self, start: int) -> None:
        """Remove the records below an offset."""
        log = self.log
        if start > log.start:
            self._write(replace(log, start=start, epochs=_needed(log.epochs, start)), log.end)

    def _write(self, state: LogState, base: int, batches: bytes = b"") -> None:
        self.log = state
        self.writes.append(Write(self._partition, state, base, batches))


def _needed(epochs: tuple[EpochStart, ...], start: int) -> tuple[EpochStart, ...]:
    """Leave out the epochs that ended at or below the start of a log."""
    while len(epochs) > 1 and epochs[1][1] <= start:
        epochs = epochs[1:]
    return epochs
