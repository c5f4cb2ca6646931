"""The base classes of actors, which consist of state and message handlers.

Rules for handlers:
1. An actor handles one message at a time, and nothing else touches its state meanwhile.
2. A handler returns effects and never waits. If it raises, none of its effects are carried out.
3. An exception is a crash. The supervisor's policy, never the sender, decides what happens next.
   Return expected errors as `Fail` effects. An actor that processes users' data catches the
   exception of a single item and calls `report_failure`, because a restart would only meet the same
   item again.
4. Time, randomness and IDs come from `self.clock`, `self.rng` and `self.new_id()`, so that a
   simulation is reproducible from its seed.
"""

from __future__ import annotations

import inspect
import logging
import random
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, ClassVar, Final, Literal, Protocol, TypeVar

import pykka

from actors import limits
from actors.errors import DeadLetter
from actors.model.ids import make_id
from actors.runtime.engine.future import LoopFuture
from actors.runtime.engine.mailbox import Mailbox
from actors.runtime.messages.effects import Effects, Reply, ReplyTo
from actors.runtime.messages.principal import Principal
from actors.runtime.messages.signals import Inspect, Ping, StreamClosed, StreamCredit

if TYPE_CHECKING:
    from actors.runtime.engine.cell import Cell

    # Pykka's on_start returns None and ours returns effects, which no subclass could override
    # without an error; the type checker sees only what is used of Pykka's classes.
    class _PykkaActor:
        actor_urn: str
        actor_inbox: Mailbox
else:
    _PykkaActor = pykka.Actor


_log: Final = logging.getLogger(__name__)
Strategy = Literal["one_for_one", "one_for_all", "rest_for_one"]
Handler = Callable[[Any, Any, "Context"], Any]
_F = TypeVar("_F", bound=Callable[..., Any])


class Clock(Protocol):
    """The source of time."""

    def now_ms(self) -> int:
        """Return the wall clock in Unix milliseconds. It may jump."""

    def monotonic_s(self) -> float:
        """Return seconds that never decrease. Only differences are meaningful."""


class Context(Protocol):
    """The metadata of a message."""

    @property
    def sender(self) -> str | None:
        """The address of the actor that sent the message, if any.

        If another process sent it from outside an actor, this is `jobd://<process>/`.
        """

    @property
    def principal(self) -> Principal | None:
        """The sender's permissions, or None for this process, its children and its node."""

    @property
    def reply(self) -> ReplyTo | None:
        """The destination of the response, or None for a tell."""

    @property
    def deadline_ms(self) -> int:
        """When the sender gives up, in milliseconds of `clock.monotonic_s`, or 0 for never."""

    @property
    def trace(self) -> str | None:
        """The W3C traceparent of the message."""


class UnknownMessage(DeadLetter):
    """The actor has no handler for that type of message."""


def handles(*message_types: type) -> Callable[[_F], _F]:
    """Mark a method `(self, message, context) -> Effects` as the handler of message types."""

    def mark(function: _F) -> _F:
        function.__dict__["handles"] = message_types
        return function

    return mark


class Behaviour:
    """The base of loop actors and thread actors: the handler table and the host's services."""

    awaits: ClassVar[bool] = False  # leaf services only: handlers are coroutines
    blocks: ClassVar[bool] = False  # a thread actor; an isinstance of Pykka's ABCs costs 1 % of all
    is_urgent: ClassVar[bool] = False  # a disk or a process waits for it: it runs before the others
    mailbox_limit: ClassVar[int] = limits.MAILBOX_MESSAGES
    strategy: Strategy = "one_for_one"  # towards its children in the supervision tree
    _handlers: ClassVar[dict[type, Handler]] = {}

    # set by the host before on_start
    address: str
    clock: Clock
    rng: random.Random
    incarnation: int
    _cell: Cell

    # -- Pykka's hooks, alike for both kinds of actors

    def __init__(self) -> None:
        """Leave identity to the host: Pykka's own costs a uuid and a lock for each actor."""

    @staticmethod
    def _create_actor_inbox() -> Mailbox:
        return Mailbox(limits.MAILBOX_MESSAGES)

    @staticmethod
    def _create_future() -> LoopFuture[Any]:
        return LoopFuture()

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        cls._handlers = {}
        for klass in reversed(cls.__mro__):
            own: dict[type, str] = {}
            for name, member in vars(klass).items():
                for message_type in getattr(member, "__dict__", {}).get("handles", ()):
                    if message_type in own:
                        raise TypeError(f"{klass.__name__} handles {message_type.__name__} twice")
                    if inspect.iscoroutinefunction(member) and not cls.awaits:
                        raise TypeError(f"{klass.__name__}.{name} awaits; set `awaits` or don't")
                    own[message_type] = name
            cls._handlers.update({kind: getattr(cls, name) for kind, name in own.items()})

    def on_start(self) -> Effects:
        """Run before the first message of an incarnation. Raising is a crash."""
        return None

    def on_stop(self) -> None:
        """Run after the last message of an incarnation that did not crash."""

    def next_is(self, kind: type) -> bool:
        """Return whether the next message in the mailbox has this type."""
        return self._cell.mailbox.next_is(kind)

    def new_id(self) -> str:
        """Generate an id that sorts by time."""
        return make_id(self.clock.now_ms(), self.rng.getrandbits(80))

    def monotonic_ms(self) -> int:
        """Return milliseconds that never decrease. Only differences are meaningful."""
        return int(self.clock.monotonic_s() * 1000)

    def report_failure(self, subject: str, error: Exception) -> None:
        """Log an unexpected failure that affects one subject, and show it in the actor's row."""
        _log.error("%s failed to handle %s", self.address, subject, exc_info=error)
        self._cell.note_error(error, subject)

    def receive(self, message: Any, context: Context) -> Effects | Awaitable[Effects]:
        """Pass a message to its handler. Raises UnknownMessage, or the handler's own exception."""
        kind = message.__class__
        handler = self._handlers.get(kind)
        if handler is None:
            handler = self._inherit(kind)
        return handler(self, message, context)  # type: ignore[no-any-return]

    @handles(Ping)
    def _ping(self, message: Ping, context: Context) -> Effects:
        return [Reply(context.reply, self.incarnation)]

    @handles(Inspect)
    def _inspect(self, message: Inspect, context: Context) -> Effects:
        return [Reply(context.reply, self._cell.row())]

    @handles(StreamCredit, StreamClosed)
    def _stream(self, message: StreamCredit | StreamClosed, context: Context) -> Effects:
        """Ignore these signals, which only a producer that waits for credit needs."""
        return None

    @classmethod
    def _inherit(cls, kind: type) -> Handler:
        """Find a base type's handler and remember it for this type."""
        for base in kind.__mro__:
            handler = cls._handlers.get(base)
            if handler is not None:
                cls._handlers[kind] = handler
                return handler
        raise UnknownMessage(f"{cls.__name__} has no handler for {kind.__name__}")


class LoopActor(Behaviour, _PykkaActor):
    """An actor that shares the host's thread with thousands of others, so it must never block."""

    _cell: Cell

    def _start_actor_loop(self) -> None:
        """Do nothing, because the host runs the actor."""
