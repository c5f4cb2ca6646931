"""Sends the calls made through this process's handles, in order, and drops none.

A call is held while a ref among its arguments is pending, or while its way through a node is full.
Later calls to the same actor wait behind it. On that way, large values take another channel than
small ones, so a call with a large value travels alone.

Except for `Backlog.add`, everything here is for the loop's thread.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any, Final

from actors import limits
from actors.errors import Cancelled, TooLarge
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.outlet import Outlet
from actors.runtime.messages.address import node_of
from actors.user.messages import Call, CancelCall
from actors.user.values.packing import OnLoop, resolved

_RELAYED_CALLS: Final = limits.ASKS_PER_PEER - 96  # the rest is for cancellations and the like
_RELAYED_BYTES: Final = limits.NODE_OUTBOX_BYTES // 4
CALL_BYTES: Final = 512  # what a call takes without its arguments


class Backlog:
    """The memory of this process's unfinished calls."""

    def __init__(self) -> None:
        self._added = 0  # by the callers' threads
        self._removed = 0  # by the loop's thread
        self._lock = threading.Lock()
        self._has_room = threading.Condition(self._lock)
        self._waiting = 0

    def add(self, size_bytes: int, *, may_wait: bool) -> None:
        """Count a call, as soon as the earlier calls leave any room."""
        with self._lock:
            if may_wait and self._is_full():
                self._waiting += 1
                try:
                    self._has_room.wait_for(lambda: not self._is_full())
                finally:
                    self._waiting -= 1
            self._added += size_bytes

    def remove(self, size_bytes: int) -> None:
        """Count a call no longer."""
        self._removed += size_bytes
        if self._waiting:
            with self._lock:
                self._has_room.notify_all()

    @property
    def is_empty(self) -> bool:
        """Whether all calls have finished."""
        return self._added == self._removed

    def _is_full(self) -> bool:
        return self._added - self._removed >= limits.ACTOR_QUEUE_BYTES


class _Window:
    """The unanswered calls that have gone to one process through a node."""

    def __init__(self) -> None:
        self.calls: dict[str, int] = {}  # by address
        self.count = 0
        self.size_bytes = 0
        self.with_blobs: set[str] = set()
        self.waiting: dict[str, None] = {}  # addresses

    def admits(self, address: str, call: Call) -> bool:
        if self.count >= _RELAYED_CALLS:
            return False
        if address not in self.calls:
            return True
        is_alone = call.arguments.blobs or address in self.with_blobs
        return not is_alone and self.size_bytes < _RELAYED_BYTES

    def change(self, address: str, size_bytes: int, sign: int) -> None:
        self.count += sign
        self.size_bytes += sign * size_bytes
        self.calls[address] = self.calls.get(address, 0) + sign
        if not self.calls[address]:
            del self.calls[address]
            self.with_blobs.discard(address)


class _Counted:
    """The reply to a call that is in a window."""

    def __init__(self, letter: Letter, ended: Callable[[], None]) -> None:
        self._reply: Any = letter.reply_to
        self._ended = ended
        self.done = False

    def set(self, value: Any = None) -> None:
        self._end(self._reply.set, value)

    def fail(self, error: BaseException) -> None:
        self._end(self._reply.fail, error)

    def _end(self, answer: Callable[[Any], None], outcome: Any) -> None:
        if not self.done:
            self.done = True
            answer(outcome)
            self._ended()


class Departures:
    """`deliver(address, letter)` hands a letter on, through a node if `is_relayed(address)`."""

    def __init__(
        self,
        deliver: Callable[[str, Letter], None],
        is_relayed: Callable[[str], bool],
        post: OnLoop,
    ) -> None:
        self._deliver = deliver
        self._is_relayed = is_relayed
        self._post = post
        self._held: dict[str, deque[Letter]] = {}
        self._gates: dict[str, Any] = {}  # by address: the ref for which its first letter waits
        self._windows: dict[str, _Window] = {}

    def send(self, address: str, letter: Letter) -> None:
        """Send a letter, behind the earlier ones to its address."""
        message = letter.message
        held = self._held.get(address)
        if held is None:
            if message.__class__ is Call and (message.arguments.refs or self._is_relayed(address)):
                self._held[address] = deque([letter])
                self._go_on(address)
            else:
                self._deliver(address, letter)
        elif message.__class__ is CancelCall:
            self._cancel(address, held, letter)
        elif getattr(message, "system_lane", False):
            self._deliver(address, letter)
        else:
            held.append(letter)

    def hold(self, address: str, until: Any) -> None:
        """Send nothing to an address that is new, until a ref is done."""
        self._held[address] = deque()
        self._wait(address, until)

    def _cancel(self, address: str, held: deque[Letter], cancelling: Letter) -> None:
        number = cancelling.message.number
        for letter in held:
            if letter.message.__class__ is Call and letter.message.number == number:
                letter.fail(Cancelled(f"{letter.message.method} was cancelled before it started"))
                if cancelling.reply_to is not None:
                    cancelling.reply_to.set("dropped")
                if letter is held[0]:
                    self._gates.pop(address, None)
                    self._go_on(address)
                return
        self._deliver(address, cancelling)

    def _wait(self, address: str, ref: Any) -> None:
        self._gates[address] = ref
        ref.add_done_callback(partial(self._post, partial(self._open, address, ref)))

    def _open(self, address: str, ref: Any) -> None:
        if self._gates.get(address) is ref:
            del self._gates[address]
            self._go_on(address)

    def _go_on(self, address: str) -> None:
        held = self._held.get(address)
        while held and address not in self._gates:
            letter = held[0]
            if getattr(letter.reply_to, "done", False):  # cancelled, or past its deadline
                held.popleft()
            elif self._is_ready(address, letter):
                self._depart(address, held.popleft())
            else:
                return
        if not held and address not in self._gates:
            self._held.pop(address, None)

    def _is_ready(self, address: str, letter: Letter) -> bool:
        call = letter.message
        if call.__class__ is not Call:
            return True
        if refs := call.arguments.refs:
            if (pending := next((ref for ref in reversed(refs) if not ref.done), None)) is not None:
                self._wait(address, pending)
                return False
            try:
                call = letter.message = Call(call.method, call.number, resolved(call.arguments))
            except TooLarge as error:
                letter.fail(error)
                return True
        window = self._windows.get(node_of(address))
        if window is None or window.admits(address, call):
            return True
        window.waiting[address] = None
        return False

    def _depart(self, address: str, letter: Letter) -> None:
        call, reply = letter.message, letter.reply_to
        if getattr(reply, "done", False):
            return
        if call.__class__ is Call and not isinstance(reply, Outlet) and self._is_relayed(address):
            window = self._windows.setdefault(node_of(address), _Window())
            window.change(address, size := call.arguments.size_bytes, +1)
            if call.arguments.blobs:
                window.with_blobs.add(address)
            letter.reply_to = _Counted(letter, partial(self._answered, window, address, size))
        self._deliver(address, letter)

    def _answered(self, window: _Window, address: str, size_bytes: int) -> None:
        window.change(address, size_bytes, -1)
        if not window.count:
            del self._windows[node_of(address)]
        waiting, window.waiting = window.waiting, {}
        for each in waiting:
            self._post(partial(self._go_on, each))
