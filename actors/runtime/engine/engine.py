"""The actor engine, which the production host and the simulation share.

The engine delivers messages to mailboxes, runs handlers and carries out their effects. A host
supplies the clock, the scheduling, the message transport and a place to run blocking work.

Invariants:
- A handler runs only during a step (`turn`) of its actor, on one message at a time.
- A handler that raises has no effect, because effects are collected before they are carried out.
- Every request ends: it is answered, its deadline passes, or the target actor stops.
- Only the host's thread touches the engine's state.
"""

from __future__ import annotations

import logging
import os
import random
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from typing import Any, Final, TypeVar, cast

import msgspec

from actors import limits
from actors.errors import ActorUnavailable, AskTimeout, DeadLetter, JobdError, MailboxFull
from actors.runtime.engine.actor import Clock, UnknownMessage
from actors.runtime.engine.asks import ActorAsk
from actors.runtime.engine.cell import AnyActor, Cell, Restart, TimerHandle
from actors.runtime.engine.dead_letters import DeadLetterRow, DeadLetters
from actors.runtime.engine.deadlines import Deadlines
from actors.runtime.engine.entities import Entities
from actors.runtime.engine.future import LoopFuture
from actors.runtime.engine.interpreter import CARRY_OUT
from actors.runtime.engine.letter import Letter, as_from_the_wire
from actors.runtime.engine.ref import ActorRef
from actors.runtime.engine.route import Route
from actors.runtime.engine.stream import Stream
from actors.runtime.engine.supervision import Supervision
from actors.runtime.engine.thread_actor import ThreadActor
from actors.runtime.messages.actor_row import ActorRow
from actors.runtime.messages.address import node_of
from actors.runtime.messages.effects import Effect, Effects, collect
from actors.runtime.messages.trace import CURRENT

_log: Final = logging.getLogger(__name__)
T = TypeVar("T")
OnFatal = Callable[[str, BaseException | None], None]


class Engine(ABC):
    """A directory of actors and the delivery of their messages. Both hosts are subclasses."""

    def __init__(self, clock: Clock, rng: random.Random, on_fatal: OnFatal | None = None) -> None:
        self.clock = clock
        self.rng = rng
        self.cells: dict[str, Cell] = {}
        self.routes: dict[str, Route] = {}  # by process
        self.default_route: Route | None = None  # to all other processes
        self.dead_letters = DeadLetters()
        self.supervision = Supervision(self)
        self.entity_kinds = Entities(self)
        self.deadlines = Deadlines(self._call_at, self._expire)
        self._on_fatal = on_fatal
        # For tests: what an actor gets is what another process would get.
        self._is_strict = os.environ.get("JOBD_STRICT_SERIALIZE") == "1"

    # -- what a host adds

    @abstractmethod
    def call_later(
        self, delay_s: float, function: Callable[..., object], *args: Any
    ) -> TimerHandle:
        """Call a function on the host's thread after a delay."""

    @abstractmethod
    def schedule(self, cell: Cell) -> None:
        """Arrange for `turn(cell)` to run soon. The cell is not in the run queue yet."""

    @abstractmethod
    def offload(
        self,
        actor: ThreadActor,
        work: Callable[[], Any],
        done: Callable[[Any, BaseException | None], None],
    ) -> None:
        """Do work that may block, then call `done(result, error)` on the host's thread."""

    @abstractmethod
    def await_effects(
        self,
        effects: Awaitable[Effects],
        done: Callable[[Effects, BaseException | None], None],
    ) -> TimerHandle:
        """Run a coroutine handler, then call `done(effects, error)`, also when it is cancelled."""

    def submit(self, call: Callable[[], T]) -> LoopFuture[T]:
        """Make a call on the host's thread, from any thread; return the future of its result."""
        future: LoopFuture[T] = LoopFuture()
        try:
            future.set(call())
        except Exception as error:
            future.fail(error)
        return future

    def on_host(self, call: Callable[[], T]) -> T:
        """Make a call on the host's thread, and return its result or raise its error."""
        return self.submit(call).get()

    def transmit(self, source: str, target: str, letter: Letter) -> None:
        """Send a letter from one actor to another."""
        self.deliver(target, letter)

    def carry_answer(
        self, ask: ActorAsk, source: str, target: str, value: Any, error: BaseException | None
    ) -> None:
        """Send a response back to the actor that asked."""
        ask.settle(value, error)

    # -- the door: for the host's thread

    def spawn(
        self,
        factory: Callable[[], AnyActor],
        address: str,
        *,
        restart: Restart = "permanent",
        parent: str | None = None,
    ) -> ActorRef:
        """Start an actor at an address, and raise any error of its constructor or `on_start`.

        `parent` is the address of its supervisor, whose `strategy` decides which children restart
        together. A parent stops after its children. Raises ValueError if the address is taken, and
        KeyError if the parent is unknown.
        """
        if address in self.cells:
            raise ValueError(f"{address} is taken")
        above = self.supervision.root if parent is None else self.cells[parent]
        cell = self.supervision.enter(Cell(address, factory, restart, above))
        try:
            self.supervision.start(cell, first=True)
        except BaseException:
            self.supervision.terminate(cell, "crash")
            raise
        return ActorRef(self, address)

    def entities(
        self, prefix: str, factory: Callable[[str], AnyActor], *, idle_s: float = 60.0
    ) -> None:
        """Start an actor for any address with this prefix when its first message arrives.

        The actor is stopped, without a restart, after `idle_s` with no message, timer or request.
        """
        self.entity_kinds.register(prefix, factory, idle_s)

    def tell(self, address: str, message: Any, *, trace: str | None = None) -> None:
        """Send a message from outside the engine. If it can't be delivered, it is a dead letter."""
        self.deliver(address, Letter(message, None, None, 0, trace))

    def ask(
        self,
        address: str,
        message: Any,
        *,
        timeout_s: float = limits.ASK_TIMEOUT_S,
        trace: str | None = None,
    ) -> LoopFuture[Any]:
        """Send a request from outside the engine, and return a future of the response.

        The future fails with AskTimeout, DeadLetter, MailboxFull, ActorDied or the actor's own
        error.
        """
        future: LoopFuture[Any] = LoopFuture()
        self.ask_into(future, address, message, timeout_s, trace)
        return future

    def ask_into(
        self,
        future: LoopFuture[Any],
        address: str,
        message: Any,
        timeout_s: float | None,
        trace: str | None,
    ) -> None:
        """Send a request whose future already exists, because another thread created it."""
        deadline_ms = 0
        if timeout_s is not None:
            deadline_ms = self.now_ms() + int(timeout_s * 1000)
            self.deadlines.add(future, deadline_ms)
        self.deliver(address, Letter(message, future, None, deadline_ms, trace))

    def stream(
        self,
        address: str,
        message: Any,
        *,
        credit_items: int = limits.STREAM_ITEMS,
        credit_bytes: int = limits.STREAM_BYTES,
        trace: str | None = None,
    ) -> Stream[Any]:
        """Request a response of many items, and return them as a stream without a deadline.

        The producer is never ahead of the reader by more than the credit. See `Stream` and
        `Outlet`.
        """
        stream: Stream[Any] = Stream(self, credit_items, credit_bytes)
        self.deliver(address, Letter(message, stream.outlet, None, 0, trace))
        stream.outlet.bind(self.cells.get(address))
        return stream

    def stop(self, address: str, reason: str = "shutdown") -> LoopFuture[None]:
        """Stop an actor and its children permanently. The future is done when all have stopped."""
        future: LoopFuture[None] = LoopFuture()
        cell = self.cells.get(address)
        if cell is None:
            future.set()
        else:
            self.supervision.terminate(cell, reason, future.set)
        return future

    def inspect(self) -> list[ActorRow]:
        """Return a row for each actor, in start order."""
        return [cell.row() for cell in self.cells.values()]

    def now_ms(self) -> int:
        """Return the monotonic time in milliseconds, which is the unit of deadlines."""
        return int(self.clock.monotonic_s() * 1000)

    # -- delivery

    def nobody_at(self, address: str) -> JobdError:
        """Return the error for a message to an address that has no actor."""
        return DeadLetter(f"no actor at {address}")

    def deliver(self, address: str, letter: Letter) -> None:
        """Put a letter into a mailbox, and start the entity at that address if necessary."""
        if self._is_strict:
            try:
                letter.message = as_from_the_wire(letter.message)
            except (TypeError, JobdError, msgspec.ValidationError) as error:
                self.refuse(address, letter, error)
                return
        cell = self.cells.get(address)
        if cell is None:
            route = self.routes.get(node_of(address))
            if route is None:
                cell = self.entity_kinds.activate(address)
            if cell is None:
                route = route or self.route_of(address)
                if route is not None:
                    route.carry(address, letter)
                else:
                    self.refuse(address, letter, self.nobody_at(address))
                return
        if cell.mailbox.offer(letter):
            if not (cell.queued or cell.mailbox.empty()):  # a user's call needs no turn
                self.wake(cell)
        else:
            full = f"the mailbox of {address} is full; its limit is {cell.mailbox.limit} messages"
            self.refuse(address, letter, MailboxFull(full, remedy="try again in a moment"))

    def route_of(self, address: str) -> Route | None:
        """Return the route to an address's process, or None if it is local or unknown."""
        if not self.routes and self.default_route is None:
            return None
        process = node_of(address)
        return self.routes.get(process) or (self.default_route if process else None)

    def put(self, cell: Cell, message: Any, sender: str, trace: str | None = None) -> None:
        """Deliver a response, timer or signal to an actor, regardless of its mailbox's limit."""
        if cell.mailbox.offer(Letter(message, None, sender, 0, trace), bounded=False):
            self.wake(cell)

    def wake(self, cell: Cell) -> None:
        """Schedule a turn for a cell, unless one is already scheduled or the cell can't run."""
        if not cell.queued and not cell.busy:
            if cell.state == "running":
                cell.queued = True
                self.schedule(cell)
            elif cell.state == "stopped" and cell.incarnation == 0:
                self.supervision.start(cell)

    def refuse(self, address: str, letter: Letter, error: BaseException, detail: str = "") -> None:
        """Fail a request. A tell, or any message with a `detail`, is recorded as a dead letter."""
        letter.fail(error)
        if letter.reply_to is None or detail:
            self.dead_letters.add(
                DeadLetterRow(
                    time_ms=self.clock.now_ms(),
                    to=address,
                    sender=letter.sender,
                    message=type(letter.message).__name__,
                    reason=getattr(error, "code", type(error).__name__),
                    detail=detail,
                )
            )

    # -- turns

    def turn(self, cell: Cell, budget: int = limits.MESSAGES_PER_TURN) -> None:
        """Handle up to `budget` messages of a cell, then let other cells run."""
        cell.queued = False
        actor = cell.actor
        mailbox = cell.mailbox
        now_ms = 0
        traced = None
        while True:
            # A message may have ended, restarted or lent the actor.
            is_away = cell.state != "running" or cell.busy or cell.actor is not actor
            if is_away or actor is None or not budget:
                if not mailbox.empty():
                    self.wake(cell)
                break
            letter: Any = mailbox.take()
            if letter is None:
                break
            budget -= 1
            if letter.deadline_ms:
                now_ms = now_ms or self.now_ms()
                if letter.deadline_ms < now_ms:
                    letter.fail(AskTimeout("the request's deadline passed before it ran"))
                    continue
            if letter.trace is not traced:
                traced = letter.trace
                CURRENT.set(traced)
            self._run(cell, actor, letter)
        if traced is not None:
            CURRENT.set(None)

    def _run(self, cell: Cell, actor: AnyActor, letter: Letter) -> None:
        """Pass one letter to its actor, and carry out the effects that the actor returns."""
        cell.handled += 1
        if actor.blocks:
            cell.busy = True
            self.offload(
                cast(ThreadActor, actor),
                lambda: collect(cast(Effects, actor.receive(letter.message, letter))),
                lambda effects, error: self._returned(cell, actor, letter, effects, error),
            )
            return
        try:
            effects: Any = actor.receive(letter.message, letter)  # `cast` would be a call
            if effects is not None:
                if actor.awaits and isinstance(effects, Awaitable):
                    cell.busy = True
                    cell.awaiting = self.await_effects(
                        effects,
                        lambda effects, error: self._returned(cell, actor, letter, effects, error),
                    )
                    return
                if effects.__class__ is not list:
                    effects = list(effects)
                if effects:
                    self.apply(cell, letter, effects)
        except UnknownMessage as error:
            self.refuse(cell.address, letter, error)
        except (Exception, SystemExit) as error:
            self.supervision.crashed(cell, letter, error)

    def _returned(
        self,
        cell: Cell,
        actor: AnyActor,
        letter: Letter,
        effects: Effects,
        error: BaseException | None,
    ) -> None:
        """Carry out the effects that a thread or a coroutine has returned."""
        if cell.actor is not actor:
            ended = f"{cell.address} stopped before it responded"
            letter.fail(ActorUnavailable(ended, maybe_executed=True))
            return
        cell.busy = False
        cell.awaiting = None
        if isinstance(error, UnknownMessage):
            self.refuse(cell.address, letter, error)
        elif error is not None:
            self.supervision.crashed(cell, letter, error)
        else:
            try:
                self.apply(cell, letter, collect(effects))
            except Exception as failure:
                self.supervision.crashed(cell, letter, failure)
        if not cell.mailbox.empty():
            self.wake(cell)

    def apply(self, cell: Cell, letter: Letter, effects: list[Effect]) -> None:
        """Carry out effects in order. Raises TypeError for a value that is not an effect."""
        for effect in effects:
            carry_out = CARRY_OUT.get(effect.__class__)
            if carry_out is None:
                raise TypeError(f"{effect!r} is not an effect")
            carry_out(self, cell, letter, effect)

    # -- ends

    def fatal(self, reason: str, error: BaseException | None) -> None:
        """Report a failure of the root supervisor, which has no supervisor to escalate to."""
        if self._on_fatal is not None:
            self._on_fatal(reason, error)
        else:
            _log.critical("the root supervisor gave up: %s", reason, exc_info=error)

    def _call_at(self, time_ms: int, function: Callable[[int], None], number: int) -> TimerHandle:
        return self.call_later((time_ms - self.now_ms()) / 1000, function, number)

    @staticmethod
    def _expire(waiting: LoopFuture[Any] | ActorAsk) -> None:
        waiting.settle(None, AskTimeout("no response by the deadline"))
