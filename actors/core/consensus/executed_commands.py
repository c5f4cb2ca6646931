"""Retain executed commands for replicas that lag, or that ask for a command's outcome.

Rules:
- Indexes have no gaps, even across epochs. The retained commands are contiguous up to `index`.
- A command may be dropped once it is durable in every member's on-disk state. Above
  `RETAINED_BYTES`, commands that only silent nodes lack are dropped too. Above
  `RETAINED_LIVE_BYTES`, the oldest are dropped regardless. A node that lags further needs a
  snapshot. While receiving it, the node doesn't count as silent, so later commands are kept.
- The log keeps the records of retained commands, so they survive a restart.
"""

from __future__ import annotations

from collections import deque
from typing import NamedTuple

from actors import limits
from actors.core.consensus.executed_ids import ExecutedIds
from actors.core.consensus.messages import CommandId


class ExecutedCommand(NamedTuple):
    """An executed command."""

    epoch: int
    ts: int
    id: CommandId
    command: bytes


class ExecutedCommands:
    """The commands executed here. `index` counts them from the cluster's beginning."""

    def __init__(
        self,
        index: int = 0,
        last: tuple[int, CommandId] | None = None,
        ids: ExecutedIds | None = None,
    ) -> None:
        self.index = index
        self.last = last or (0, (0, 0, 0))  # (ts, id) of the present epoch's last one
        self.ids = ids or ExecutedIds()  # of the present epoch
        self._had: deque[ExecutedCommand] = deque()
        self._by_id: dict[CommandId, ExecutedCommand] = {}
        self._bytes = 0
        # Of the first records of what is had: (index, record), a later one only if it is lower.
        self._lowest: deque[tuple[int, int]] = deque()

    @property
    def oldest(self) -> int:
        """The first index that is still kept, `index` + 1 when none is."""
        return self.index - len(self._had) + 1

    @property
    def first_record(self) -> int | None:
        """The first log record of the kept commands, None without one."""
        return self._lowest[0][1] if self._lowest else None

    def add(self, command: ExecutedCommand, record: int | None) -> int:
        """Note an execution; return its index. Asserts the order within an epoch.

        `record` is the first of the log that has its bytes; None: the log need not keep them.
        """
        assert (command.ts, command.id) > self.last, f"I5: {command.id} after {self.last}"
        self.ids.add(command.id)
        self.last = (command.ts, command.id)
        self.index += 1
        self._keep(self.index, command, record)
        return self.index

    def recall(self, commands: list[tuple[ExecutedCommand, int]]) -> None:
        """Restore commands that the image has already: the last ones up to `index`, in order."""
        assert not self._had, "before anything is added"
        for index, (command, record) in enumerate(commands, self.index - len(commands) + 1):
            self._keep(index, command, record)

    def _keep(self, index: int, command: ExecutedCommand, record: int | None) -> None:
        self._had.append(command)
        self._by_id[command.id] = command
        self._bytes += len(command.command)
        if record is None:
            return
        while self._lowest and self._lowest[-1][1] >= record:
            self._lowest.pop()
        self._lowest.append((index, record))

    def find(self, id_: CommandId) -> ExecutedCommand | None:
        """Return a command of the present epoch, if it is still kept."""
        return self._by_id.get(id_)

    def since(self, first: int, max_bytes: int) -> list[ExecutedCommand]:
        """Return commands from an index on, at least one if there is one, in order."""
        start = first - self.oldest
        assert start >= 0, "the caller looks at `oldest`"
        taken: list[ExecutedCommand] = []
        size = 0
        for place in range(start, len(self._had)):
            command = self._had[place]
            size += len(command.command)
            if taken and size > max_bytes:
                break
            taken.append(command)
        return taken

    def begin_epoch(self) -> None:
        """Begin the numbering of a new epoch; earlier commands are still kept."""
        self.last = (0, (0, 0, 0))
        self.ids = ExecutedIds()
        self._by_id.clear()
        self._lowest.clear()  # a restart has again only what is of the present epoch

    def drop(self, upto: int, lacked_from: int | None = None) -> None:
        """Drop commands at or below `upto`, or over the bounds.

        `lacked_from` is the first index that a node lacks which was heard of just now.
        """
        while self._had:
            is_lacked = lacked_from is not None and self.oldest >= lacked_from
            most = limits.RETAINED_LIVE_BYTES if is_lacked else limits.RETAINED_BYTES
            if self.oldest > upto and self._bytes <= most:
                break
            command = self._had.popleft()
            self._bytes -= len(command.command)
            if self._by_id.get(command.id) is command:
                del self._by_id[command.id]
        while self._lowest and self._lowest[0][0] < self.oldest:
            self._lowest.popleft()
