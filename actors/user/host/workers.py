"""The base class of workers, which run the calls of one incarnation of a user actor.

`ThreadWorkers` runs plain methods, which may block, in the actor's own threads. `LoopWorkers` runs
classes with `async` methods as tasks on the actor event loop.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Literal, Protocol

from actors.errors import AskTimeout, InvalidInput, JobdError
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.outlet import Outlet
from actors.runtime.messages.trace import CURRENT
from actors.user.host.instance import Instance
from actors.user.loop import ActorLoop
from actors.user.method import Method
from actors.user.task_error import task_error
from actors.user.values.packed import Packed
from actors.user.values.packing import pack, resolved, when_resolved

Fate = Literal["dropped", "cancelling", "running", "unknown"]
Post = Callable[[Callable[[], object]], None]  # have the loop's thread make a call


class Employer(Protocol):
    """Whom workers tell, on the loop's thread, how their incarnation ended."""

    def made(self) -> None:
        """The constructor has returned."""

    def not_made(self, error: BaseException) -> None:
        """The constructor raised."""

    def crashed(self, error: BaseException) -> None:
        """A method raised what is not an Exception (SystemExit, or a class of the user's own)."""


@dataclass(eq=False)
class Workers(ABC):
    """Runs the calls of one incarnation. Its public methods are called on the loop's thread."""

    _instance: Instance
    _calls: deque[Letter]
    _employer: Employer
    _loop: ActorLoop

    def __post_init__(self) -> None:
        self.last_call = ""  # the method that began last
        self._description = self._instance.description
        self._is_made = False
        self._is_ended = False

    @property
    @abstractmethod
    def is_busy(self) -> bool:
        """Whether the constructor or a call is running."""

    @abstractmethod
    def start(self) -> None:
        """Make the instance, then run what waits."""

    @abstractmethod
    def wake(self) -> None:
        """Note that a call has come."""

    @abstractmethod
    def cancel(self, number: int) -> Fate:
        """Cancel a call that is under way, where that can be done."""

    @abstractmethod
    def end(self) -> list[Letter]:
        """Begin no further call; return those under way, whose answers no longer count."""

    def _begin(self, letter: Letter) -> Method | None:
        """Return the method to run, or None if the call was rejected or nobody waits for it."""
        reply: Any = letter.reply_to
        if reply is None or reply.done:
            return None
        try:
            if letter.deadline_ms and letter.deadline_ms < self._loop.now_ms():
                raise AskTimeout("the call's deadline passed before it ran")
            method = self._description.method_for(letter.message.method, letter.principal)
            if method.streams and not isinstance(reply, Outlet):
                raise InvalidInput(f"{method.name} yields items: read them as a stream")
        except JobdError as error:
            letter.fail(error)
            return None
        self.last_call = method.name
        if letter.trace is not CURRENT.get():
            CURRENT.set(letter.trace)
        return method

    def _answer(self, letter: Letter, result: Packed) -> None:
        """Send a result on the loop's thread, once the refs in it are done."""
        reply: Any = letter.reply_to
        if result.refs:
            when_resolved(result, self._loop.on_loop, reply.set)
        elif not self._is_ended:
            reply.set(result)

    def _failure(self, letter: Letter, error: BaseException) -> JobdError:
        """Return the error that the caller gets for an exception of a method."""
        return task_error(error, f"{self._description.class_name}.{letter.message.method}")


def packed_item(item: Any) -> Packed:
    """Fix an item of a generator. Raises TypeError, TooLarge."""
    packed = pack(item, "an item")
    if not all(ref.done for ref in packed.refs):
        raise TypeError("an item can't be sent: it has a pending ref; yield the ref's value")
    return resolved(packed)
