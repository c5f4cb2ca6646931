"""`Keeper`: stands for an actor in a caller's process, and passes calls to its current instance.

Invariants:
- Calls wait here while there is no instance, and go to the instance in their order.
- An instance that can restart gets only as many calls as it runs at once. So its crash interrupts
  exactly the calls that it has, and the others are kept.
- An interrupted call is sent again at most `max_task_retries` times. It then fails with
  `ActorUnavailable(maybe_executed=True)`.
- Only the actor's `Place` says what has become of an instance. After the actor's end, every call
  fails with the same `ActorDied`.
"""

from __future__ import annotations

import sys
import weakref
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Protocol

from actors.errors import ActorDied, ActorUnavailable, JobdError
from actors.runtime.engine.actor import Context, LoopActor, handles
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.outlet import Outlet
from actors.runtime.engine.route import Route
from actors.runtime.messages.effects import Effects, Reply, ReplyTo
from actors.user.blueprint import Description
from actors.user.call_box import CallBox
from actors.user.keeping.streams import feeding
from actors.user.loop import ActorLoop
from actors.user.messages import ARRIVAL, Call, CancelCall, Describe, Forget, Kill, Release
from actors.user.values.packed import Packed, StoredBlob


class Place(Protocol):
    """Where the instances of an actor run. It reports to the keeper's public methods."""

    is_here: bool  # whether the actor ends with this process in any case

    def start(self, keeper: Keeper) -> None:
        """Have an instance start, or find the one that there is."""

    def crashed(self, death: ActorDied) -> None:
        """Note that the instance has answered a call with the news of its own end."""

    def restart(self, done: ReplyTo) -> None:
        """End the instance as a crash would."""

    def kill(self, done: ReplyTo) -> None:
        """End the actor for everyone, and answer once its process is gone."""

    def leave(self) -> None:
        """Give up the actor, which ends if this process owns it."""


def death(message: str, reason: str) -> ActorDied:
    """Return the error for the calls of an actor that has ended."""
    error = ActorDied(message)
    error.reason = reason
    return error


class Keeper(LoopActor):
    """`bury(address, death)` is told of the actor's end. Without `begins`, it waits for `begin`."""

    def __init__(
        self,
        loop: ActorLoop,
        description: Description,
        place: Place,
        bury: Callable[[str, ActorDied], None],
        *,
        begins: bool = True,
    ) -> None:
        self.description = description
        self._loop = loop
        self._place = place
        self._bury = bury
        self._begins = begins
        self._box = CallBox(self._take_in)
        self._sent: dict[int, _Sent] = {}
        self._instance = ""  # its address
        self._carry: Callable[[str, Letter], None] = loop.deliver
        self._room = 0  # for calls that it hasn't answered
        self._stored: set[int] = set()  # the blobs that it has
        self._last_call = ""
        self._is_released = False
        self._death: ActorDied | None = None

    def on_start(self) -> Effects:
        """Put the calls' mailbox in place, and start the first instance."""
        self._cell.mailbox = self.actor_inbox = self._box
        if self._begins:
            self.begin()
        return None

    def begin(self) -> None:
        """Start the first instance."""
        self._place.start(self)

    def on_stop(self) -> None:
        """End with the process, or because someone stopped the address."""
        if self._death is None:
            self._place.leave()
            self._end(death(f"{self.description.title} was stopped", "stopped"))

    # -- calls

    def _take_in(self, letter: Letter) -> None:
        self._cell.handled += 1
        method = letter.message.method
        if self._death is not None:
            letter.fail(self._death)
        elif method == ARRIVAL and self._place.is_here and letter.reply_to is not None:
            letter.reply_to.set(None)
        elif letter.principal is None or self._allows(letter):
            if len(self._sent) < self._room and not self._box.calls:
                self._send(letter)
            else:
                self._box.calls.append(letter)

    def _allows(self, letter: Letter) -> bool:
        try:
            self.description.method_for(letter.message.method, letter.principal)
        except JobdError as error:
            letter.fail(error)
            return False
        return True

    def _send_waiting(self) -> None:
        calls = self._box.calls
        while calls and len(self._sent) < self._room:
            self._send(calls.popleft())
        is_starting = self._place.is_here and not self._instance  # its constructor may do work
        if self._is_released and not (calls or self._sent or is_starting):
            self._loop.post(partial(self._loop.stop, self.address))  # after the last answer

    def _send(self, letter: Letter) -> None:
        call, reply = letter.message, letter.reply_to
        if reply is None or reply.done:  # type: ignore[attr-defined]
            return
        if call.arguments.blobs or call.stored:
            call = self._without_known_blobs(call)
        onward: ReplyTo = self._sent.setdefault(call.number, _Sent(self, letter))
        if reply.__class__ is Outlet:
            onward = feeding(self._loop, reply, onward)
        self._carry(self._instance, Letter(call, onward, None, letter.deadline_ms, letter.trace))

    def _without_known_blobs(self, call: Call) -> Call:
        blobs, stored = list(call.arguments.blobs), []
        for at, blob in enumerate(blobs):
            if blob.__class__ is StoredBlob:
                stored.append((at, blob.number))
                if blob.number in self._stored:
                    blobs[at] = b""
                else:
                    self._stored.add(blob.number)
                    weakref.finalize(
                        blob, _forget, self._loop, self._carry, self._instance, blob.number
                    )
        arguments = Packed(call.arguments.body, tuple(blobs))
        return Call(call.method, call.number, arguments, tuple(stored))

    def _answered(self, letter: Letter) -> bool:
        """Make room for another call, and return whether this one still counts."""
        call = letter.message
        if self._sent.pop(call.number, None) is None:
            return False
        self._last_call = call.method or self._last_call
        if self._box.calls or self._is_released:
            self._send_waiting()
        return True

    # -- other messages

    @handles(Describe)
    def _describe(self, message: Describe, context: Context) -> Effects:
        return [Reply(context.reply, self.description)]

    @handles(CancelCall)
    def _cancel(self, message: CancelCall, context: Context) -> Effects:
        if self._box.cancel(message.number, self.description.title):
            return [Reply(context.reply, "dropped")]
        if message.number not in self._sent:
            return [Reply(context.reply, "unknown")]
        self._carry(self._instance, Letter(message, context.reply))
        return None

    @handles(Kill)
    def _kill(self, message: Kill, context: Context) -> None:
        reply: Any = context.reply
        if not message.no_restart and self.description.max_restarts:
            self._place.restart(reply)
        else:
            self._place.kill(reply)

    @handles(Release)
    def _release(self, message: Release, context: Context) -> None:
        self._is_released = True
        self._send_waiting()

    # -- what the place tells

    def arrived(self, instance: str, route: Route | None) -> None:
        """Send the calls to the instance at an address, by the route of its link."""
        described = self.description
        is_exact = described.max_restarts != 0 and described.max_task_retries != -1
        self._room = described.max_concurrency if is_exact else sys.maxsize
        self._instance = instance
        self._carry = self._loop.deliver if route is None else route.carry
        self._send_waiting()

    def hold(self) -> None:
        """Send no further call until `arrived`, because the instance may be gone."""
        self._room = 0

    def interrupted(self, why: str) -> None:
        """Wait for another instance, because this one is gone."""
        retries = self.description.max_task_retries
        message = f"{self.description.title} was interrupted: {why}"
        for letter in reversed(self._take_sent()):
            if 0 <= retries <= letter.crashes or letter.reply_to.__class__ is Outlet:
                letter.fail(ActorUnavailable(message, maybe_executed=True))
            else:
                letter.crashes += 1
                self._box.calls.appendleft(letter)
        self._cell.incarnation += 1
        self.incarnation = self._cell.incarnation
        self._send_waiting()

    def unreachable(self, error: JobdError) -> None:
        """Fail the calls that haven't been sent. Later calls may succeed."""
        for letter in self._box.take_calls():
            letter.fail(error)

    def killed(self) -> None:
        """End for good, as someone has asked."""
        self.died(death(f"{self.description.title} was killed", "killed"))

    def died(self, error: ActorDied) -> None:
        """End for good."""
        if self._death is None:
            self._end(error)
            self._loop.post(partial(self._loop.stop, self.address, error.reason))

    def _take_sent(self) -> list[Letter]:
        sent, self._sent = self._sent, {}
        self._instance, self._room, self._stored = "", 0, set()
        if first := next(iter(sent.values()), None):
            self._last_call = first.letter.message.method
        for each in sent.values():
            each.done = True
        return [each.letter for each in sent.values()]

    def _end(self, error: ActorDied) -> None:
        self._death = error
        letters = (*self._take_sent(), *self._box.take_calls())
        error.last_call = error.last_call or self._last_call
        self._bury(self.address, error)
        for letter in letters:
            letter.fail(error)


class _Sent:
    """The reply to a call that an instance has. `done`: it no longer counts."""

    __slots__ = ("_keeper", "done", "letter")

    def __init__(self, keeper: Keeper, letter: Letter) -> None:
        self._keeper = keeper
        self.letter = letter
        self.done = False

    def set(self, value: Any = None) -> None:
        if not self.done and self._keeper._answered(self.letter):
            self.letter.reply_to.set(value)  # type: ignore[union-attr]

    def fail(self, error: BaseException) -> None:
        if self.done or isinstance(error, ActorUnavailable):  # the place will say why
            return
        if isinstance(error, ActorDied):
            self._keeper._place.crashed(error)
        elif self._keeper._answered(self.letter):
            self.letter.fail(error)


def _forget(
    loop: ActorLoop, carry: Callable[[str, Letter], None], instance: str, number: int
) -> None:
    with suppress(RuntimeError, ActorUnavailable):  # the loop has ended
        loop.post(partial(carry, instance, Letter(Forget(number))))
