"""The host's record of one actor address (a cell), which survives restarts of the actor."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Hashable
from typing import Final, Literal, Protocol, TypeAlias

from actors.runtime.engine.actor import LoopActor
from actors.runtime.engine.mailbox import Mailbox
from actors.runtime.engine.thread_actor import ThreadActor
from actors.runtime.messages.actor_row import ActorRow, State

AnyActor: TypeAlias = LoopActor | ThreadActor
Restart = Literal["permanent", "transient", "temporary"]
_ERROR_CHARS: Final = 256  # of an error, as an actor's row shows it


class TimerHandle(Protocol):
    """A timer that is set, or a coroutine that is running."""

    def cancel(self) -> object:
        """Cancel the timer or the coroutine."""


class Closing(Protocol):
    """A stream that must end when the actor that produces it stops."""

    def lose(self, error: BaseException) -> None:
        """End the stream with an error for its reader."""


class Cell:
    """One address, with its mailbox, its current actor and its place in the supervision tree."""

    __slots__ = (
        "actor",
        "address",
        "asking",
        "awaiting",
        "busy",
        "children",
        "crashes",
        "entity",
        "factory",
        "halting",
        "handled",
        "incarnation",
        "last_error",
        "mailbox",
        "parent",
        "queued",
        "restart",
        "seconds",
        "state",
        "streams",
        "timers",
        "watchers",
        "watching",
    )

    def __init__(
        self, address: str, factory: Callable[[], AnyActor], restart: Restart, parent: Cell | None
    ) -> None:
        self.address = address
        self.factory = factory
        self.restart = restart
        self.parent = parent
        self.actor: AnyActor | None = None
        self.mailbox: Mailbox
        self.state: State = "stopped"
        self.incarnation = 0
        self.handled = 0
        self.seconds = 0.0  # in its handlers
        self.last_error = ""
        self.asking = 0  # its own asks that have no answer yet
        self.queued = False  # in the run queue
        self.busy = False  # a thread or a coroutine has a message of it
        self.awaiting: TimerHandle | None = None  # the coroutine that it is busy with
        self.entity: str | None = None  # the prefix of its kind
        # Most actors have none of these, so they are made when needed.
        self.children: dict[str, Cell] | None = None  # in start order
        self.timers: dict[Hashable, TimerHandle] | None = None
        self.streams: dict[Closing, None] | None = None  # it has been asked for, and not ended
        self.watchers: dict[str, None] | None = None
        self.watching: dict[str, None] | None = None
        self.halting: list[Callable[[], None]] | None = None  # who waits for its on_stop
        self.crashes: deque[float] | None = None  # times of its children's restarts, as supervisor

    def offspring(self) -> list[Cell]:
        """Return its children in start order."""
        return list(self.children.values()) if self.children else []

    def subtree(self) -> list[Cell]:
        """Return the cell and its descendants in start order, with parents before children."""
        cells = [self]
        for child in self.offspring():
            cells.extend(child.subtree())
        return cells

    def is_idle(self) -> bool:
        """Return whether the actor has no message, timer, request, stream or child."""
        return (
            self.state == "running"
            and not (self.busy or self.timers or self.asking or self.children or self.streams)
            and self.mailbox.empty()
        )

    def note_error(self, error: BaseException, subject: str = "") -> None:
        """Record an error and its subject for the actor's row."""
        text = ": ".join(filter(None, (subject, type(error).__name__, str(error))))
        self.last_error = text[:_ERROR_CHARS]

    def row(self) -> ActorRow:
        """Return the row that `inspect()` shows for this actor."""
        return ActorRow(
            address=self.address,
            cls=type(self.actor).__name__ if self.actor is not None else "",
            mailbox=len(self.mailbox),
            handled=self.handled,
            restarts=max(0, self.incarnation - 1),
            state=self.state,
            incarnation=self.incarnation,
            parent=self.parent.address if self.parent is not None else "",
            seconds=self.seconds,
            last_error=self.last_error,
        )
