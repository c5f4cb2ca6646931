"""A learner: a node without a vote that follows the commands that the voters execute.

A learner makes no promises or decisions, so it can safely fail at any moment. It forwards its own
actors' transactions to a voter.
"""

from __future__ import annotations

from typing import Final

from actors.core.consensus.command import decode_command
from actors.core.consensus.executed_commands import ExecutedCommand, ExecutedCommands
from actors.core.consensus.group import Apply, Read, Reconfigure, Submit
from actors.core.consensus.journal import Journal
from actors.core.consensus.records import EXECUTE, Executed, encode_record
from actors.errors import JobdError, Unavailable


class Learner:
    """Takes commands in the order in which others have executed them."""

    role: Final = "learner"
    reserved: Final = 0

    def __init__(self, journal: Journal, executed: ExecutedCommands) -> None:
        self._journal = journal
        self._executed = executed
        self._forward: list[Submit | Read] = []

    def submit(self, event: Submit | Reconfigure) -> JobdError | None:
        """Forward a transaction; only a voter can begin a change of membership."""
        if isinstance(event, Reconfigure):
            return Unavailable(
                "this node is a worker, and only a voter can change the membership",
                remedy="send the request to a voter; `jobctl cluster members` lists them",
            )
        self._forward.append(event)
        return None

    def read(self, event: Read) -> None:
        """Have a read forwarded."""
        self._forward.append(event)

    def forward(self) -> list[Submit | Read]:
        """Return what to forward to a voter."""
        forward, self._forward = self._forward, []
        return forward

    @property
    def is_busy(self) -> bool:
        """Whether something waits for a step: what was to come right behind it may not have."""
        return bool(self._forward)

    def synced(self, record: int) -> None:
        """Nothing waits for the log."""

    def not_synced(self) -> list[Submit | Reconfigure]:
        """Nothing waits for the log."""
        return []

    def run(self) -> list[Apply]:
        """Nothing happens by itself."""
        return []

    def fetched(self, command: ExecutedCommand) -> Apply:
        """Execute the next command."""
        decoded = decode_command(command.command)
        index = self._executed.index + 1
        record = Executed(command.epoch, index, command.ts, command.id, command.command)
        place = self._journal.append(EXECUTE, encode_record(record), lazy=True)
        self._executed.add(command, place)
        return Apply(index, decoded.txns, (0,) * len(decoded.txns), decoded.epoch)

    def ready(self) -> list[int]:
        """No read is served here without a voter's word."""
        return []

    def unanswered(self) -> list[Submit | Reconfigure]:
        """Give back what was not forwarded yet: its epoch may end within the step."""
        return [event for event in self._forward if isinstance(event, Submit)]

    def unread(self) -> list[int]:
        """Give back the reads that were not forwarded yet."""
        return [event.ticket for event in self._forward if isinstance(event, Read)]

    @property
    def first_needed(self) -> int:
        """The first log record that a restart needs beside an image of now."""
        return self._journal.durable + 1
