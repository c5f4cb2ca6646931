"""The calls that this process makes, from the caller's thread to a keeper or a link."""

from __future__ import annotations

import logging
import os
import secrets
from contextlib import suppress
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any, Final

from actors.errors import ActorUnavailable, AskTimeout, JobdError
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.outlet import Outlet
from actors.runtime.messages.address import node_of
from actors.runtime.messages.trace import CURRENT
from actors.user.blueprint import Description
from actors.user.departures import CALL_BYTES, Backlog, Departures
from actors.user.keeping.job_place import JOB_PREFIX, job_at
from actors.user.keeping.streams import feeding
from actors.user.messages import ARRIVAL, Call, Release
from actors.user.ref import Ref, wait_for_some
from actors.user.results import Results
from actors.user.values.packed import Packed
from actors.user.values.packing import pack_arguments

if TYPE_CHECKING:
    from actors.user.process import Process

_QUIET_S: Final = 3.0  # after which a program says why it hasn't ended
_log: Final = logging.getLogger("actors")


class Calls:
    """Implements the `Caller` of handles, for any thread."""

    def __init__(self, home: Process) -> None:
        self.departures = Departures(self._deliver, self._is_relayed, home.loop.post)
        self.private: set[str] = set()  # the processes that have a private link to this one
        self._home = home
        self._loop = home.loop
        self._backlog = Backlog()
        self._numbers = count(secrets.randbits(62) + 1)
        self._called: set[str] = set()  # the addresses of others that may not have all their calls

    def call(
        self, address: str, method: str, arguments: Packed, timeout_s: float | None
    ) -> Ref[Any]:
        """Call a method of an actor anywhere; with a timeout the call itself ends then."""
        loop = self._loop
        if not address.startswith(loop.prefix):
            self._reach(address)
        ref: Ref[Any] = Ref(address, next(self._numbers))
        size = CALL_BYTES + arguments.size_bytes
        self._backlog.add(size, may_wait=not loop.is_own_thread())
        ref._callbacks = [partial(self._backlog.remove, size)]  # no other thread has the ref yet
        letter = Letter(Call(method, ref.call, arguments), ref, None, 0, CURRENT.get())
        if timeout_s is not None:
            letter.deadline_ms = loop.now_ms() + int(timeout_s * 1000)
            loop.on_loop(partial(loop.deadlines.add, ref, letter.deadline_ms))
        loop.on_loop(partial(self.departures.send, address, letter))
        return ref

    def stream(self, address: str, method: str, arguments: Packed) -> Results[Any]:
        """Call a method that yields items."""
        self._reach(address)
        loop = self._loop
        results: Results[Any] = Results(loop, address, loop.on_loop, loop.post)
        call = Call(method, next(self._numbers), arguments)
        letter = Letter(call, results.outlet, None, 0, CURRENT.get())
        loop.on_loop(partial(self.departures.send, address, letter))
        return results

    def ask(self, address: str, message: Any) -> Ref[Any]:
        """Send an actor any request, behind this process's earlier calls."""
        self._reach(address)
        ref: Ref[Any] = Ref(address, 0)
        self._loop.on_loop(partial(self.departures.send, address, Letter(message, ref)))
        return ref

    def release(self, address: str) -> None:
        """End an actor after its last call."""
        with suppress(RuntimeError, ActorUnavailable):  # the loop has ended, or is the parent's
            self._loop.post(partial(self.departures.send, address, Letter(Release())))

    def deliver_all(self) -> None:
        """Wait until the actors that outlive this process have received its calls."""
        called, self._called = self._called, set()
        if self._backlog.is_empty:
            return
        marks: list[Ref[None]] = []
        for address in called:
            if job_at(address) not in self._home.jobs.owned:
                marks.append(mark := Ref[None](address, next(self._numbers)))
                letter = Letter(Call(ARRIVAL, mark.call, pack_arguments((), {}, "")), mark)
                self._loop.post(partial(self.departures.send, address, letter))
        try:
            wait_for_some(marks, len(marks), _QUIET_S)
        except AskTimeout:
            late = ", ".join(mark.address for mark in marks if not mark.done)
            _log.warning("waiting until the calls have reached %s; Ctrl-C drops them", late)
            wait_for_some(marks, len(marks), None)
        for mark in marks:
            mark.failure()  # the calls themselves have the same error

    def _reach(self, address: str) -> None:
        """Prepare the way to an actor. A job connects to its node when it first needs to."""
        home = self._home
        home.renew_link()
        if address.startswith(self._loop.prefix):
            return
        self._called.add(address)
        if home.connection is None and home.owner is None and "JOBD_JOB_ID" in os.environ:
            is_near = address.startswith(JOB_PREFIX) or node_of(address) in self.private
            if not (is_near or self._loop.is_own_thread()):
                home.jobs.cluster.connect()

    # -- the loop's thread

    def forward(self, address: str, letter: Letter) -> None:
        """Make a child's call to another process, as if it were this process's own."""
        reply = letter.reply_to
        if isinstance(reply, Outlet):
            reply = feeding(self._loop, reply, reply)
        own = Letter(letter.message, reply, None, letter.deadline_ms, letter.trace)
        self.departures.send(address, own)

    def _deliver(self, address: str, letter: Letter) -> None:
        loop = self._loop
        is_new = address not in loop.cells and address not in loop.graveyard
        if is_new and address.startswith(JOB_PREFIX):
            if (owner := self._home.owner) is not None:
                loop.routes[owner.name].carry(address, letter)
                return
            try:
                self._home.keepers.keep_job(address, Description(f"job {job_at(address)}", {}))
            except JobdError as error:
                letter.fail(error)
                return
        loop.deliver(address, letter)

    def _is_relayed(self, address: str) -> bool:
        if address in self._loop.cells or self._home.connection is None:
            return False
        return not address.startswith(JOB_PREFIX) and node_of(address) not in self.private
