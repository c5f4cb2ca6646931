"""The mailbox of a keeper or an actor. Calls wait in `calls`, and other messages go to handlers.

It has no limit, because each caller bounds the memory of its own calls. The loop's thread appends
calls, and workers, which may be other threads, pop them from the left. Both are atomic on a deque.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Callable

from actors.errors import Cancelled
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.mailbox import Mailbox
from actors.user.messages import Call


class CallBox(Mailbox):
    """`take_in(letter)` gets each call as soon as it arrives, and may append it to `calls`."""

    __slots__ = ("_take_in", "calls")

    def __init__(self, take_in: Callable[[Letter], None]) -> None:
        super().__init__(sys.maxsize)
        self.calls: deque[Letter] = deque()
        self._take_in = take_in

    def __len__(self) -> int:
        return len(self.calls) + super().__len__()

    def offer(self, letter: Letter, bounded: bool = True) -> bool:
        """Take a letter in, or say False: the mailbox is closed."""
        if letter.message.__class__ is not Call:
            return super().offer(letter, bounded)
        self._take_in(letter)
        return True

    def cancel(self, number: int, title: str) -> bool:
        """Fail the waiting call with a number, and return whether there was one."""
        for letter in list(self.calls):
            if letter.message.number == number:
                try:
                    self.calls.remove(letter)
                except ValueError:  # a worker took it in this moment
                    return False
                name = f"{title}.{letter.message.method}"
                letter.fail(Cancelled(f"{name} was cancelled before it started"))
                return True
        return False

    def take_calls(self) -> list[Letter]:
        """Remove and return the calls that are waiting."""
        waiting: list[Letter] = []
        while self.calls:
            waiting.append(self.calls.popleft())
        return waiting
