"""Pending requests between actors. The response arrives as a message in the asker's mailbox."""

from __future__ import annotations

from collections.abc import Hashable
from typing import TYPE_CHECKING, Any

from actors.runtime.messages.effects import ReplyTo
from actors.runtime.messages.signals import Answered, Failed

if TYPE_CHECKING:
    from actors.runtime.engine.cell import Cell
    from actors.runtime.engine.engine import Engine


class ActorAsk:
    """The `ReplyTo` of an `Ask` effect.

    Only the incarnation that asked waits for the response. A restarted actor has no such request.
    """

    __slots__ = ("_cell", "_engine", "_incarnation", "_tag", "_target", "bucket", "done", "trace")

    def __init__(
        self, engine: Engine, cell: Cell, tag: Hashable, target: str, trace: str | None
    ) -> None:
        self._engine = engine
        self._cell = cell
        self._incarnation = cell.incarnation
        self._tag = tag
        self._target = target
        self.trace = trace
        self.done = False
        cell.asking += 1
        self.bucket: dict[Any, None] | None = None

    def set(self, value: Any = None) -> None:
        """Answer with a value."""
        self._engine.carry_answer(self, self._target, self._cell.address, value, None)

    def fail(self, error: BaseException) -> None:
        """Answer with an error."""
        self._engine.carry_answer(self, self._target, self._cell.address, None, error)

    def settle(self, value: Any, error: BaseException | None) -> None:
        """Put the response into the asker's mailbox. Only the first response counts."""
        if self.done:
            return
        self.done = True
        if self.bucket is not None:
            self.bucket.pop(self, None)
            self.bucket = None
        cell = self._cell
        if cell.incarnation == self._incarnation:
            cell.asking -= 1
            signal = Answered(self._tag, value) if error is None else Failed(self._tag, error)
            self._engine.put(cell, signal, self._target, self.trace)


class SharedAsk:
    """The `ReplyTo` of a `PassOn` effect with a tag. Every waiting party gets the response."""

    __slots__ = ("_replies",)

    def __init__(self, *replies: ReplyTo | None) -> None:
        self._replies = [reply for reply in replies if reply is not None]

    def set(self, value: Any = None) -> None:
        """Answer with a value."""
        for reply in self._replies:
            reply.set(value)

    def fail(self, error: BaseException) -> None:
        """Answer with an error."""
        for reply in self._replies:
            reply.fail(error)
