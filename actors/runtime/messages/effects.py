"""Effects: values that describe the actions that a handler wants to take.

A handler returns effects, and the host then carries them out in order. A handler that raises has no
effect. No effect waits: the response to an `Ask` arrives as a separate message, `Answered` or
`Failed` (see `signals`).
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Any, Protocol

import msgspec

from actors import limits


class ReplyTo(Protocol):
    """The destination of an ask's response. An actor may keep it and use it once, later."""

    def set(self, value: Any = None) -> None:
        """Respond with a value. A second response, or one after the deadline, is ignored."""

    def fail(self, error: BaseException) -> None:
        """Respond with an error. As with `set`, only the first response counts."""


class Tell(msgspec.Struct, frozen=True):
    """Send a message without expecting a response."""

    to: str
    message: Any


class Ask(msgspec.Struct, frozen=True):
    """Send a message. Its response arrives as `Answered(tag, value)` or `Failed(tag, error)`.

    Without a timeout, the ask stays open until there is a response or its receiver stops.
    """

    to: str
    message: Any
    tag: Hashable
    timeout_s: float | None = limits.ASK_TIMEOUT_S


class PassOn(msgspec.Struct, frozen=True):
    """Hand the current ask to another actor as `message`, with the same deadline.

    The original sender gets the response even if this actor stops. With a tag, this actor gets the
    response too.
    """

    to: str
    message: Any
    tag: Hashable = None


class Reply(msgspec.Struct, frozen=True):
    """Respond to an ask, now or later with a kept `context.reply`. It does nothing for a tell."""

    to: ReplyTo | None
    value: Any = None


class Fail(msgspec.Struct, frozen=True):
    """Respond to an ask with an expected error. Raising the error would crash the actor."""

    to: ReplyTo | None
    error: BaseException


class Item(msgspec.Struct, frozen=True):
    """Send the next item of a stream. `Reply` ends the stream, and `Fail` ends it with an error.

    `to` is the kept `context.reply` of a request that was sent with `stream`, and `to.items` is the
    number of items that may be sent now. Sending more fails the stream with Busy. The actor gets
    `StreamCredit(to)` when it may send again, and `StreamClosed(to)` when the reader has gone.
    """

    to: ReplyTo | None
    value: Any


class After(msgspec.Struct, frozen=True):
    """Send this actor a message after a delay. It replaces an earlier timer with the same key.

    Timers, asks and watches belong to the incarnation that created them, and end with it.
    """

    delay_s: float
    message: Any
    key: Hashable = None


class CancelTimer(msgspec.Struct, frozen=True):
    """Cancel a timer, if it hasn't fired yet."""

    key: Hashable


class Watch(msgspec.Struct, frozen=True):
    """Receive `Terminated(address, reason)` when an actor stops permanently.

    Restarts don't count.
    """

    address: str


class Stop(msgspec.Struct, frozen=True):
    """Stop this actor. Its supervisor restarts a permanent actor, whatever the reason."""

    reason: str = "normal"


Effect = Tell | Ask | PassOn | Reply | Fail | Item | After | CancelTimer | Watch | Stop
Effects = Iterable[Effect] | None


def collect(effects: Effects) -> list[Effect]:
    """Run a handler's generator to its end, so that a handler that raises has no effect."""
    return [] if effects is None else list(effects)
