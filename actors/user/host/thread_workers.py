"""Runs the calls of a class with plain methods in the threads of the actor's own process.

These methods may block or compute, because they delay only their own actor. Invariants:
- The main thread constructs the instance before any call runs. If `max_concurrency` is 1, that
  thread also runs every call.
- One wake-up of a thread covers all waiting calls, and one wake-up of the loop covers all their
  results. A thread sleeps only when no call is waiting, so under load there is no wake-up per call.
- No call starts after `end`. A running method can't be stopped, but its result is discarded.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from functools import partial
from queue import SimpleQueue
from typing import Any, cast

from actors.core.python.stop import Stopped
from actors.errors import ActorUnavailable
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.outlet import Outlet
from actors.user.host.feed import Feed
from actors.user.host.main_thread import on_main_thread
from actors.user.host.workers import Fate, Workers
from actors.user.values.packing import pack


class ThreadWorkers(Workers):
    """Up to `max_concurrency` threads, started as calls wait."""

    def __post_init__(self) -> None:
        super().__post_init__()
        self._threads = 0
        self._sleeping = 0  # threads that nobody has woken yet
        self._lock = threading.Lock()
        self._wake_ups: SimpleQueue[None] = SimpleQueue()
        self._running: dict[int, Letter] = {}  # by thread

    # -- the loop's thread

    @property
    def is_busy(self) -> bool:
        """Whether the constructor or a call is running."""
        return not self._is_made or bool(self._running)

    def start(self) -> None:
        """Have the main thread make the instance."""
        self._threads = 1
        on_main_thread(self._make)

    def wake(self) -> None:
        """Wake a thread, or start one, unless all are at work."""
        if self._sleeping:
            with self._lock:
                if self._sleeping:
                    self._sleeping -= 1
                    self._wake_ups.put(None)
        elif self._is_made and self._threads < self._description.max_concurrency:
            self._threads += 1
            threading.Thread(target=self._serve, args=(self._threads,), daemon=True).start()

    def cancel(self, number: int) -> Fate:
        """Refuse: a method that runs can't be stopped."""
        under_way = any(letter.message.number == number for letter in self._under_way())
        return "running" if under_way else "unknown"

    def end(self) -> list[Letter]:
        """Begin no further call; return those under way."""
        with self._lock:
            self._is_ended = True
            for _ in range(self._sleeping):
                self._wake_ups.put(None)
            return self._under_way()

    def _under_way(self) -> list[Letter]:
        return list(self._running.values())

    # -- the loop's thread, for one of the actor's

    def _tell(self, whom: Callable[[Any], object], what: Any) -> None:
        """Pass on an answer or an end, unless the incarnation has ended: then it doesn't count."""
        if not self._is_ended:
            whom(what)

    # -- the actor's threads

    def _to_loop(self, call: Callable[[], object]) -> None:
        """Have the loop's thread make a call; when the process ends nobody is left to hear."""
        try:  # noqa: SIM105 - `suppress` costs a microsecond for each call
            self._loop.post(call)
        except ActorUnavailable:
            pass

    def _begin_waiting(self) -> None:
        self._is_made = True
        self._employer.made()
        for _ in range(min(len(self._calls), self._description.max_concurrency)):
            self.wake()

    def _make(self) -> None:
        try:
            self._instance.build()
        except Stopped:
            raise  # its job is being cancelled
        except BaseException as error:
            self._to_loop(partial(self._tell, self._employer.not_made, error))
            return
        self._to_loop(self._begin_waiting)
        self._serve(0)

    def _serve(self, number: int) -> None:
        while (letter := self._next(number)) is not None:
            try:
                self._run(letter)
            except Stopped:
                raise
            except BaseException as error:
                self._to_loop(partial(self._tell, self._employer.crashed, error))
                return
            del letter  # while the thread sleeps, its arguments needn't live

    def _next(self, number: int) -> Letter | None:
        while True:
            with self._lock:
                self._running.pop(number, None)
                if self._is_ended:
                    return None
                # Counted first, then looked: what comes in between wakes.
                self._sleeping += 1
                if self._calls:
                    self._sleeping -= 1
                    letter = self._running[number] = self._calls.popleft()
                    return letter
            self._wake_ups.get()

    def _run(self, letter: Letter) -> None:
        """Run one call. Raises what is not an Exception."""
        method = self._begin(letter)
        if method is None:
            return
        try:
            value = self._instance.call(method.name, letter.message.arguments)
            if method.streams:
                value = Feed(cast(Outlet, letter.reply_to), self._to_loop).run(value)
            result = pack(value, "the result")
        except Exception as error:
            self._to_loop(partial(self._tell, letter.fail, self._failure(letter, error)))
        else:
            self._to_loop(partial(self._answer, letter, result))
