"""The per-process runtime of user actors: one event loop in its own thread, started on first use.

Actors, the link to the node and all responses live on that thread. Actors therefore work the same
in a script, a REPL, a notebook or a program with its own event loop, and a blocking method can't
delay a heartbeat. Rules:
- Other threads post their work to the loop, in order. One wake-up serves many posts.
- An address, `jobd://<process>/actor/<n>`, is valid for the life of the process, and process IDs
  are never reused. Anyone who has the address can call it, even after a later `connect`.
- A forked child inherits the memory but not the thread, so every operation raises there.
- At interpreter exit, the actors stop and the node is notified. No wait exceeds `EXIT_S`.
"""

from __future__ import annotations

import asyncio
import atexit
import os
import secrets
import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from itertools import count
from typing import Any, ClassVar, Final

from actors.errors import ActorDied, ActorUnavailable, Conflict, JobdError
from actors.runtime.codec.hello import name_of_key
from actors.runtime.engine.letter import Letter
from actors.runtime.hosts.host import LoopHost
from actors.runtime.link.handshake import Token
from actors.runtime.messages.address import SCHEME
from actors.runtime.messages.invoke import Invoke
from actors.runtime.messages.trace import CURRENT
from actors.runtime.remote.blueprint import Blueprint
from actors.runtime.remote.connection import Connection
from actors.runtime.remote.departures import Departures, refs_in
from actors.runtime.remote.graveyard import Graveyard
from actors.runtime.remote.handle import ActorHandle
from actors.runtime.remote.identity import Identity
from actors.runtime.remote.messages import Begin
from actors.runtime.remote.names import Key, Names
from actors.runtime.remote.ref import Ref, refuse_on_the_loop
from actors.runtime.remote.results import Results
from actors.runtime.remote.user_actor import UserActor
from actors.runtime.transport.curve import Curve
from actors.system.green_threads import is_green, start_loop_thread

EXIT_S: Final = 1.5


class _Host(LoopHost):
    """The loop of a process with actors at addresses that begin with `prefix`."""

    has_ended = False

    def __init__(self, prefix: str) -> None:
        super().__init__()
        self.graveyard = Graveyard()
        self._prefix = prefix

    def nobody_at(self, address: str) -> JobdError:
        """Return why an actor has ended."""
        if address.startswith(self._prefix):
            return self.graveyard.death_of(address)
        return super().nobody_at(address)

    def post(self, call: Callable[[], object]) -> None:
        """Have the loop's thread make a call, soon and in the order of one thread's posts."""
        if self.has_ended:
            raise ActorUnavailable("the actors of this process have stopped", maybe_executed=False)
        self._carry_over(call)


class Process:
    """The actors of this process and its way to those of others.

    A prompt sets `share(create)`, which connects the process and then creates a named actor.
    """

    share: ClassVar[Callable[[Callable[[], ActorHandle]], ActorHandle] | None] = None

    def __init__(self) -> None:
        # The key tells a node that it is the same process when it links up once more.
        key = secrets.token_bytes(16)
        self.id = name_of_key(key)
        self._prefix = f"{SCHEME}{self.id}/actor/"
        self._identity = Identity(self.id, key, count(1))
        self.host: _Host
        self.names = Names(self)
        self.connection: Connection | None = None
        self.renew: Callable[[], None] | None = None  # replaces a link whose token has ended
        self._connecting = threading.Lock()
        self.departures: Departures
        self._numbers = count(1)  # of calls and of actors
        self._closing: asyncio.Event
        self._started: Future[None] = Future()
        self._thread = start_loop_thread(self._run, "actor loop")
        self._started.result()

    # -- the loop's thread

    def _run(self) -> None:
        try:
            with asyncio.Runner(loop_factory=_loop_factory()) as runner:
                runner.run(self._main())
        except BaseException as error:
            if self._started.done():
                raise
            self._started.set_exception(error)  # else who started it would wait forever

    async def _main(self) -> None:
        self._closing = asyncio.Event()
        self.host = _Host(self._prefix)
        self.departures = Departures(self.host.deliver, self.on_loop)
        Ref.loop_thread = threading.get_ident()
        self._started.set_result(None)
        await self._closing.wait()
        await self.host.shutdown()
        if self.connection is not None:
            self.connection.close()
        self.host.has_ended = True

    def _bury(self, address: str, death: ActorDied) -> None:
        self.host.graveyard.bury(address, death)
        self.names.forget(address)

    # -- any thread

    def connect(self, endpoint: str, token: Token, timeout_s: float, key_file: str | Curve) -> None:
        """Link this process to a node; see `verbs.connect`. `key_file` may be the key itself."""
        refuse_on_the_loop("connecting")
        with self._connecting:
            if self.connection is not None:
                raise Conflict(
                    f"this process is connected to {self.connection.endpoint}",
                    remedy="Call actors.disconnect() first.",
                )
            connection = Connection(
                self.host, self.on_loop, self, self._identity, endpoint, key_file
            )
            try:
                connection.open(token, timeout_s)
                # From here on new names go to the node, so that none is missed.
                self.names.service = connection
                connection.keep(self.names.own)
            except BaseException:
                self.names.service = None
                connection.close()
                raise
            self.connection = connection

    def disconnect(self) -> None:
        """Part from the node; the actors go on in this process."""
        Process.share = self.renew = None
        self.close_link()

    def close_link(self) -> None:
        """Close the link to the node, if there is one."""
        with self._connecting:
            if self.connection is not None:
                self.names.service = None
                self.connection.close()
                self.connection = None

    def make_named(self, plan: Blueprint) -> ActorHandle:
        """Start an actor under its name; see `Names.make`."""
        self._renew_link()
        if Process.share is None or self.connection is not None:
            return self.names.make(plan)
        return Process.share(partial(self.names.make, plan))

    def find_named(self, key: Key) -> ActorHandle:
        """Return the actor that has a name. Raises NotFound."""
        self._renew_link()
        return self.names.find(key)

    def _renew_link(self) -> None:
        renew = self.renew
        if renew is not None and threading.get_ident() != Ref.loop_thread:
            renew()

    def new_address(self) -> str:
        """Return an address of this process that no actor has had."""
        return f"{self._prefix}{next(self._numbers)}"

    def start(self, plan: Blueprint, address: str, *, begins: bool = True) -> None:
        """Have an actor start. Its constructor may still be running when this returns.

        One that doesn't begin takes calls in, and is constructed after `begin`.
        """
        make = partial(UserActor, plan, self.host, self._bury, begins=begins)
        self.on_loop(partial(self.host.spawn, make, address, restart="temporary"))

    def begin(self, address: str) -> None:
        """Have an actor begin that was started without."""
        self.on_loop(partial(self.host.tell, address, Begin()))

    def stop(self, address: str) -> None:
        """End an actor."""
        self.on_loop(partial(self.host.stop, address))

    def call(
        self,
        address: str,
        method: str,
        args: tuple[Any, ...],
        kwargs: dict[str, Any],
        timeout_s: float | None,
    ) -> Ref[Any]:
        """Call a method of an actor anywhere; with a timeout the call itself ends then."""
        self._renew_link()
        ref: Ref[Any] = Ref(address, next(self._numbers))
        trace = CURRENT.get()
        letter = Letter(Invoke(method, args, kwargs, ref.call), ref, None, 0, trace)
        if timeout_s is not None:
            letter.deadline_ms = self.host.now_ms() + int(timeout_s * 1000)
            self.on_loop(partial(self.host.deadlines.add, ref, letter.deadline_ms))
        departs = self.departures
        send = departs.send_when_ready if refs_in(args, kwargs) else departs.send
        self.on_loop(partial(send, address, letter))
        return ref

    def stream(
        self, address: str, method: str, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> Results[Any]:
        """Call a method that yields items."""
        self._renew_link()
        results: Results[Any] = Results(self.host, address, self.on_loop, self.post)
        call = Invoke(method, args, kwargs, next(self._numbers))
        letter = Letter(call, results.outlet, None, 0, CURRENT.get())
        self.on_loop(partial(self._open, address, letter, results))
        return results

    def _open(self, address: str, letter: Letter, results: Results[Any]) -> None:
        self.departures.send(address, letter)
        results.outlet.bind(self.host.cells.get(address))

    def ask(self, address: str, message: Any) -> Ref[Any]:
        """Ask an actor anywhere something else than a call of a method."""
        self._renew_link()
        ref: Ref[Any] = Ref(address, 0)
        self.on_loop(partial(self.departures.send, address, Letter(message, ref)))
        return ref

    def on_loop(self, call: Callable[[], object]) -> None:
        """Make a call on the loop's thread: at once if this is it, else soon and in order."""
        if threading.get_ident() == Ref.loop_thread:
            call()
        else:
            self.post(call)

    def post(self, call: Callable[[], object]) -> None:
        """Have the loop's thread make a call soon, in order."""
        self.host.post(call)

    def close(self) -> None:
        """End every actor of this process and the link to its node."""
        self.host.post(self._closing.set)
        self._thread.join(EXIT_S)


class _Forked(Process):
    """What the process of a forked child becomes: handles that it has inherited refuse as well."""

    def __getattribute__(self, name: str) -> Any:
        raise RuntimeError(
            "this process was forked from one that uses actors, whose thread it doesn't have: "
            "start it with multiprocessing's 'spawn' or 'forkserver' method instead"
        )


_lock = threading.Lock()
_process: Process | None = None


def process() -> Process:
    """Return this process's actors, starting their loop at the first use."""
    global _process
    if _process is None:
        with _lock:
            if _process is None:
                _process = Process()
    return _process


def _loop_factory() -> Callable[[], asyncio.AbstractEventLoop]:
    try:
        import uvloop
    except ImportError:  # there is none for Windows, whose default loop has no `add_reader`
        return asyncio.SelectorEventLoop
    # uvloop waits in C, where no other greenlet can run.
    return asyncio.SelectorEventLoop if is_green() else uvloop.new_event_loop


@atexit.register
def end() -> None:
    """End this process's actors; the next use starts again, under another process id."""
    global _process
    ended, _process = _process, None
    if ended is not None and not isinstance(ended, _Forked):
        ended.close()


def _after_fork() -> None:
    global _lock
    _lock = threading.Lock()  # another thread may have held it
    if _process is not None:
        _process.__class__ = _Forked


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_after_fork)
