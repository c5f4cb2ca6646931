"""Order transactions on a single node: append, fsync, then apply.

Invariants:
- A batch is applied, and its tickets are answered, only after its record is durable.
- At most one record is being synced. Transactions submitted meanwhile form the next batch, so a
  slow disk leads to larger batches rather than a longer queue of fsyncs (group commit).
- Indexes have no gaps. If a record is rejected with nothing written, its index is reused.
- Every ticket is answered exactly once: when its batch is applied, or with an error.
"""

from __future__ import annotations

from collections import deque
from functools import partial
from typing import Final

from actors.core.consensus.executed_commands import ExecutedCommand, ExecutedCommands
from actors.core.consensus.group import Apply, Read, Reconfigure, Submit
from actors.core.consensus.intake import Batch, Intake
from actors.core.consensus.journal import Journal
from actors.core.consensus.records import EXECUTE, Executed, encode_record
from actors.errors import JobdError
from actors.model.epoch import Epoch


class Solo:
    """Orders the transactions of one node."""

    role: Final = "solo"
    reserved: Final = 0

    def __init__(self, epoch: Epoch, journal: Journal, executed: ExecutedCommands) -> None:
        self._epoch = epoch
        self._journal = journal
        self._executed = executed
        self._intake = Intake()
        self._flight: Batch | None = None
        self._durable: deque[tuple[Batch, int]] = deque()  # each with its log record
        self._reads: list[int] = []

    # -- inputs

    def submit(self, event: Submit | Reconfigure) -> JobdError | None:
        """Add a transaction, or return why it is refused."""
        return self._intake.add(event)

    def read(self, event: Read) -> None:
        """A read: what is acknowledged is applied."""
        self._reads.append(event.ticket)

    def synced(self, record: int) -> None:
        """What is held for the record says the rest."""

    def not_synced(self) -> list[Submit | Reconfigure]:
        """The disk is full, so none of the waiting transactions was ordered."""
        waiting = self._flight.events() if self._flight is not None else []
        if self._flight is not None:
            self._flight = None
            self._journal.give_back()
        return waiting + self._intake.clear()

    @property
    def is_busy(self) -> bool:
        """Whether something waits for a step: what was to come right behind it may not have."""
        return self._flight is None and bool(self._intake.queue)

    # -- what follows

    def run(self) -> list[Apply]:
        """Apply the durable batch, and write all that arrived meanwhile as the next batch."""
        applies: list[Apply] = []
        while self._durable:
            batch, record = self._durable.popleft()
            index = self._executed.index + 1
            command = ExecutedCommand(self._epoch.number, index, (1, 0, index), batch.command)
            self._executed.add(command, record)
            applies.append(Apply(index, batch.txns, batch.tickets, batch.epoch))
            if batch.epoch is not None:
                return applies
        if self._flight is None and self._intake.queue and self._journal.is_free:
            self._flight = batch = self._intake.take()
            record = self._journal.append(EXECUTE, self._record(batch.command))
            self._journal.behind(partial(self._is_durable, batch, record))
        return applies

    def _record(self, command: bytes) -> bytes:
        """Return what says where a command is in the order, which outlasts this epoch."""
        index = self._executed.index + 1
        return encode_record(Executed(self._epoch.number, index, index, (1, 0, index), command))

    def _is_durable(self, batch: Batch, record: int) -> None:
        self._flight = None
        self._durable.append((batch, record))

    def ready(self) -> list[int]:
        """Return the reads that may be served: all."""
        ready, self._reads = self._reads, []
        return ready

    def unanswered(self) -> list[Submit | Reconfigure]:
        """Give back what this epoch did not execute."""
        return self._intake.clear()

    def unread(self) -> list[int]:
        """Give back the reads that were not served."""
        return self.ready()

    @property
    def first_needed(self) -> int:
        """The first log record that a restart needs beside an image of now."""
        return self._journal.durable + 1
