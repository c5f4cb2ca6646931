"""`UserActor`: hosts one instance of a user's class at an address.

Invariants:
- An exception from a method reaches the caller as a `TaskError` and doesn't affect the actor.
  Anything that isn't an `Exception`, such as `SystemExit`, is a crash and ends the instance.
- After that end, every call fails with the same `ActorDied`. Restarts are up to the actor's place.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from actors.errors import ActorDied, InvalidInput
from actors.runtime.engine.actor import Context, LoopActor, handles
from actors.runtime.engine.letter import Letter
from actors.runtime.messages.address import node_of
from actors.runtime.messages.effects import Effects, Reply, ReplyTo
from actors.user.blueprint import Description
from actors.user.call_box import CallBox
from actors.user.host.instance import Instance
from actors.user.host.loop_workers import LoopWorkers
from actors.user.host.thread_workers import ThreadWorkers
from actors.user.loop import ActorLoop
from actors.user.messages import ARRIVAL, Call, CancelCall, Describe, Forget, Kill
from actors.user.task_error import task_error
from actors.user.values.packed import Packed, read_only


class UserActor(LoopActor):
    """Takes calls in and has workers run them.

    `made` is answered when the constructor has returned. `on_end` gets the exception that has ended
    the instance.
    """

    def __init__(
        self,
        loop: ActorLoop,
        description: Description,
        blueprint: Packed,
        made: ReplyTo,
        on_end: Callable[[BaseException], None] = lambda _: None,
    ) -> None:
        self._loop = loop
        self._description = description
        self._made = made
        self._on_end = on_end
        self._box = CallBox(self._take_in)
        self._stored: dict[str, dict[int, Any]] = {}  # the blobs of `put`, by sender and number
        self._death: ActorDied | None = None
        self._has_begun = False
        kind = LoopWorkers if description.is_async else ThreadWorkers
        self._workers = kind(Instance(description, blueprint), self._box.calls, self, loop)

    def on_start(self) -> Effects:
        """Put the calls' mailbox in place."""
        self._cell.mailbox = self.actor_inbox = self._box
        return None

    def begin(self) -> None:
        """Construct the instance, unless that has begun."""
        if not self._has_begun:
            self._has_begun = True
            self._workers.start()

    @property
    def is_busy(self) -> bool:
        """Whether its constructor or a call is running or waiting."""
        return bool(self._box.calls) or self._workers.is_busy

    def _take_in(self, letter: Letter) -> None:
        call: Call = letter.message
        if self._death is not None:
            letter.fail(self._death)
        elif call.method == ARRIVAL and letter.reply_to is not None:
            letter.reply_to.set(None)
        elif not call.stored or self._add_stored(letter):
            self._cell.handled += 1
            self._box.calls.append(letter)
            self._workers.wake()

    def _add_stored(self, letter: Letter) -> bool:
        call: Call = letter.message
        blobs = list(call.arguments.blobs)
        stored = self._stored.setdefault(node_of(letter.sender or ""), {})
        try:
            for at, number in call.stored:
                blobs[at] = stored.setdefault(number, read_only(blobs[at]))
        except IndexError:
            letter.fail(InvalidInput("the call names a blob that it doesn't have"))
            return False
        letter.message = Call(call.method, call.number, Packed(call.arguments.body, tuple(blobs)))
        return True

    def forget_caller(self, process: str) -> None:
        """Drop what a caller that is gone has stored."""
        self._stored.pop(process, None)

    @handles(Describe)
    def _describe(self, message: Describe, context: Context) -> Effects:
        return [Reply(context.reply, self._description)]

    @handles(Forget)
    def _forget(self, message: Forget, context: Context) -> None:
        self._stored.get(node_of(context.sender or ""), {}).pop(message.number, None)

    @handles(CancelCall)
    def _cancel(self, message: CancelCall, context: Context) -> Effects:
        is_dropped = self._box.cancel(message.number, self._description.title)
        fate = "dropped" if is_dropped else self._workers.cancel(message.number)
        return [Reply(context.reply, fate)]

    @handles(Kill)
    def _kill(self, message: Kill, context: Context) -> None:
        self.crashed(SystemExit("it was killed"))

    # -- what the workers tell

    def made(self) -> None:
        """Say that the constructor has returned."""
        self._made.set(None)

    def not_made(self, error: BaseException) -> None:
        """End: the constructor raised."""
        failed = task_error(error, f"{self._description.class_name}.__init__")
        message = f"{self._description.title} could not be created: {failed.message}"
        self._made.fail(self._end(message, failed.remote_traceback))
        self._on_end(error)

    def crashed(self, error: BaseException) -> None:
        """End: a method raised what is not an Exception."""
        why = f"{type(error).__name__}: {error}"
        self._end(f"{self._description.title} crashed: {why}", why)
        self._on_end(error)

    def _end(self, message: str, reason: str) -> ActorDied:
        death = self._death = ActorDied(message)
        death.reason, death.last_call = reason, self._workers.last_call
        for letter in (*self._workers.end(), *self._box.take_calls()):
            letter.fail(death)
        self._loop.graveyard.bury(self.address, death)
        self._loop.post(partial(self._loop.stop, self.address, "crash"))
        return death
