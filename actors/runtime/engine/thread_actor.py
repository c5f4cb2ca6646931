"""Actors that run in their own threads, for blocking work such as fsync, SQLite or Docker calls.

The mailbox, supervision and effects stay on the host's thread. The host hands the actor's thread
one piece of work at a time (`on_start`, a message or `on_stop`) and receives the result. A thread
actor therefore has the same ordering, limits and failure rules as a loop actor, and a simulation
can run it without threads.
"""

from __future__ import annotations

from collections.abc import Callable
from queue import SimpleQueue
from typing import TYPE_CHECKING

import pykka

from actors.runtime.engine.actor import Behaviour
from actors.runtime.engine.mailbox import Mailbox

if TYPE_CHECKING:

    class _PykkaThreadingActor:  # see actor.py
        actor_urn: str
        actor_inbox: Mailbox

        def _start_actor_loop(self) -> None: ...
else:
    _PykkaThreadingActor = pykka.ThreadingActor


class ThreadActor(Behaviour, _PykkaThreadingActor):
    """An actor whose handlers, `on_start` and `on_stop` may block."""

    blocks = True
    # A call that hangs must not keep the process from ending.
    use_daemon_thread = True
    _work: SimpleQueue[Callable[[], None] | None]

    def _start_actor_loop(self) -> None:
        self._work = SimpleQueue()
        super()._start_actor_loop()

    def _actor_loop(self) -> None:
        """Run the work that the host queues, until it queues None."""
        for work in iter(self._work.get, None):
            work()

    def hand_over(self, work: Callable[[], None] | None) -> None:
        """Queue work for the thread, and start the thread if necessary. None ends the thread."""
        if not hasattr(self, "_work"):
            if work is None:
                return  # a simulation has no threads
            self._start_actor_loop()
        self._work.put(work)
