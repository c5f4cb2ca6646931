"""The event loop of a process's actors, in a thread of its own.

Keepers, links and all responses live on that thread. Actors therefore work the same in a script, a
REPL, a notebook or a program with its own event loop, and a blocking method can't delay a link.
"""

from __future__ import annotations

import asyncio
import secrets
import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future
from itertools import count
from typing import Any

from actors.errors import ActorUnavailable, JobdError
from actors.runtime.codec.hello import name_of_key
from actors.runtime.hosts.host import LoopHost
from actors.runtime.link.link import Link
from actors.runtime.messages.address import SCHEME, at_node
from actors.system.green_threads import is_green, start_loop_thread
from actors.user.graveyard import Graveyard
from actors.user.ref import Ref
from actors.user.sharing.identity import Identity
from actors.user.vocabulary import ActorVocabulary


class ActorLoop(LoopHost):
    """The engine of a process. Its own actors have addresses that begin with `prefix`."""

    def __init__(self, thread: Future[threading.Thread]) -> None:
        super().__init__()
        self._is_strict = False  # values are packed anyway
        # The key tells a node that it is the same process when it links up once more.
        key = secrets.token_bytes(16)
        self.identity = Identity(name_of_key(key), key, count(1))
        self.prefix = f"{SCHEME}{self.identity.process}/actor/"
        self.graveyard = Graveyard()
        self.closing = asyncio.Event()
        self.at_end: list[Callable[[], object]] = []  # after the actors have stopped
        self._own_thread = thread
        self._has_ended = False

    @classmethod
    def started(cls) -> ActorLoop:
        """Return a loop that runs in a new thread."""
        made: Future[ActorLoop] = Future()
        thread: Future[threading.Thread] = Future()

        async def main() -> None:
            loop = cls(thread)
            Ref.loop_thread = threading.get_ident()
            made.set_result(loop)
            await loop.closing.wait()
            await loop.shutdown()
            for close in loop.at_end:
                close()
            loop._has_ended = True

        def run() -> None:
            try:
                with asyncio.Runner(loop_factory=_loop_factory()) as runner:
                    runner.run(main())
            except BaseException as error:
                if made.done():
                    raise
                made.set_exception(error)  # else who started it would wait forever

        thread.set_result(start_loop_thread(run, "actor loop"))
        return made.result()

    def nobody_at(self, address: str) -> JobdError:
        """Return why an actor has ended."""
        if address.startswith(self.prefix) or address in self.graveyard:
            return self.graveyard.death_of(address)
        return super().nobody_at(address)

    def post(self, call: Callable[[], object]) -> None:
        """Have the loop's thread make a call, soon and in the order of one thread's posts."""
        if self._has_ended:
            raise ActorUnavailable("the actors of this process have stopped", maybe_executed=False)
        self._carry_over(call)

    def is_own_thread(self) -> bool:
        """Return whether this is the loop's thread."""
        return threading.get_ident() == self._thread

    def on_loop(self, call: Callable[[], object]) -> None:
        """Make a call on the loop's thread: at once if this is it, else soon and in order."""
        if threading.get_ident() == self._thread:
            call()
        else:
            self.post(call)

    def private_link(self, endpoint: str = "", **options: Any) -> Link:
        """Return a private link to an endpoint, or one that is bound to a new local endpoint."""
        if not endpoint:
            is_linux = sys.platform == "linux"
            endpoint = f"ipc://@jobd-{secrets.token_hex(16)}" if is_linux else "tcp://127.0.0.1:*"
        return Link(
            self,
            endpoint,
            node=self.identity.process,
            incarnation=next(self.identity.incarnations),
            vocabulary=ActorVocabulary(),
            key=self.identity.key,
            is_private=True,
            **options,
        )

    def end(self, timeout_s: float) -> None:
        """Stop the actors and the thread, from another thread."""
        self.post(self.closing.set)
        self._own_thread.result().join(timeout_s)


def new_address(process: str) -> str:
    """Return an address in a process that no actor has had, and that nobody can guess."""
    return at_node(process, f"/actor/{secrets.randbits(63)}")


def _loop_factory() -> Callable[[], asyncio.AbstractEventLoop]:
    try:
        import uvloop
    except ImportError:  # there is none for Windows, whose default loop has no `add_reader`
        return asyncio.SelectorEventLoop
    # uvloop waits in C, where no other greenlet can run.
    return asyncio.SelectorEventLoop if is_green() else uvloop.new_event_loop
