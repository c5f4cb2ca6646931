"""A slot's exchange with the job supervisor about one attempt.

A request has no response, and is lost if the link breaks. Repeats have no effect, so the slot sends
each request once on every link.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal

from actors import addresses
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import (
    Ack,
    ExitRecord,
    Held,
    Kill,
    SetTimeout,
    Start,
)
from actors.execution.supervisor_link import Follow, HeldNow, Unfollow
from actors.runtime import Effect, Tell


class AttemptSupervisor:
    """What the job supervisor has said about an attempt, and what the slot has sent to it."""

    def __init__(self, attempt: str, fence: int, executor: str) -> None:
        self._attempt = attempt
        self._fence = fence
        self.address = addresses.supervisor(executor)
        self.is_connected = False
        self.held: Held | None = None  # None if it isn't known to have the attempt
        self.exit: ExitRecord | None = None  # that of `held`, which most steps read
        self.instance = ""
        self.epoch = 0  # under which it holds its pool
        self.last_sent: Literal["nothing", "start", "kill"] = "nothing"
        self._sent_timeout_ms = 0
        self._link = 0

    def follow(self) -> Tell:
        """Ask for a `HeldNow` now, at the attempt's exit, and on every new link."""
        return Tell(self.address, Follow(self._attempt))

    def note(self, message: HeldNow) -> None:
        """Note the attempt's state. On a new link, forget what was sent, which may be lost."""
        if message.link != self._link:
            self.last_sent, self._sent_timeout_ms = "nothing", 0
        self.is_connected = True
        self.held, self.instance, self._link = message.held, message.instance, message.link
        self.exit = message.held.exit if message.held is not None else None
        self.epoch = message.epoch

    def start(self, launch: Launch) -> Tell:
        """Start the attempt. It counts as registered, unless a new link shows otherwise."""
        self.last_sent = "start"
        self.held, self.exit = Held(self._attempt, self._fence, "registered"), None
        return Tell(self.address, Start(self._attempt, self._fence, launch))

    def set_timeout(self, timeout_ms: int) -> Iterator[Effect]:
        """Replace the attempt's timeout."""
        if timeout_ms != self._sent_timeout_ms:
            self._sent_timeout_ms = timeout_ms
            yield Tell(self.address, SetTimeout(self._attempt, timeout_ms))

    def kill(self, reason: str, grace_ms: int) -> Iterator[Effect]:
        """Stop the attempt."""
        if self.last_sent != "kill":
            self.last_sent = "kill"
            yield Tell(self.address, Kill(self._attempt, reason, grace_ms))

    def release(self) -> Tell:
        """Stop following the attempt, and let the job supervisor forget it."""
        message = Unfollow(self._attempt) if self.held is None else Ack(self._attempt)
        return Tell(self.address, message)
