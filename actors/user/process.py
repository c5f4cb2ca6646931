"""This process's part in the actor system. It starts on first use, and any thread may use it.

Rules:
- Other threads post their work to the loop, in order. One wake-up serves many posts.
- A child actor's address, `jobd://<owner>/actor/<n>`, is valid for the life of its owner, and is
  never used again. Anyone who has the address can call it, even after a later `connect`.
- A forked child inherits the memory but not the thread, so every operation raises there.
- At interpreter exit, calls to the actors that live on are delivered. Then the other actors end.
"""

from __future__ import annotations

import atexit
import logging
import os
import re
import secrets
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from itertools import count
from typing import Any, ClassVar, Final

import msgspec

from actors.errors import ActorDied, ActorUnavailable, AskTimeout, Conflict, JobdError
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.outlet import Outlet
from actors.runtime.link.handshake import Token
from actors.runtime.messages.address import SCHEME, at_node, node_of
from actors.runtime.messages.trace import CURRENT
from actors.runtime.transport.curve import Curve
from actors.user.blueprint import Description
from actors.user.cluster import Choice
from actors.user.departures import CALL_BYTES, Backlog, Departures
from actors.user.family import Owner, services_for_children
from actors.user.handle import ActorHandle
from actors.user.hub import Hub
from actors.user.keeping.children import ChildPlace, Children
from actors.user.keeping.job_place import JOB_PREFIX, JobPlace, address_of, job_at
from actors.user.keeping.jobs import Jobs
from actors.user.keeping.keeper import Keeper
from actors.user.keeping.streams import feeding
from actors.user.loop import ActorLoop
from actors.user.messages import ARRIVAL, HUB, Call, Release
from actors.user.options import Options
from actors.user.ref import Ref, refuse_on_the_loop, wait_for_some
from actors.user.results import Results
from actors.user.sharing.connection import Connection
from actors.user.sharing.names import Key, Names, NameTaken
from actors.user.unread import log_unread
from actors.user.values.packed import Packed
from actors.user.values.packing import pack_arguments, resolved

EXIT_S: Final = 1.5
_QUIET_S: Final = 3.0  # after which a program says why it hasn't ended
_ADDRESS: Final = re.compile(rf"{SCHEME}[\w.-]{{1,63}}/actor/\d{{1,20}}", re.ASCII)
_log: Final = logging.getLogger("actors")


class Process:
    """The actors of this process and its way to those of others.

    A prompt sets `share(create)`, which connects the process and then creates a named actor.
    """

    share: ClassVar[Callable[[Callable[[], ActorHandle]], ActorHandle] | None] = None

    def __init__(self) -> None:
        loop = self.loop = ActorLoop.started()
        self.id = loop.identity.process
        self.names = Names(self)
        self.jobs = Jobs(loop)
        self.departures = Departures(self._deliver, self._is_relayed, loop.post)
        self.services = services_for_children(self)
        self.owner: Owner | None = None  # of a child process
        self.connection: Connection | None = None
        self.renew: Callable[[], None] | None = None  # replaces a link whose token has ended
        self.private: set[str] = set()  # the processes that have a private link to this one
        self._connecting = threading.Lock()
        self._backlog = Backlog()
        self._numbers = count(secrets.randbits(62) + 1)  # of calls
        self._children: Children | None = None
        self._creators: dict[str, str] = {}  # by address: the child that has asked for the actor
        self._called: set[str] = set()  # the addresses of others that may not have all their calls
        loop.at_end.append(lambda: self.connection.close() if self.connection else None)
        loop.on_loop(partial(loop.spawn, partial(Hub, self.services), HUB))

    # -- the connection to a node

    def connect(self, endpoint: str, token: Token, timeout_s: float, key_file: str | Curve) -> None:
        """Link this process to a node; see `verbs.connect`. `key_file` may be the key itself."""
        refuse_on_the_loop("connecting")
        with self._connecting:
            if self.connection is not None:
                raise Conflict(
                    f"this process is connected to {self.connection.endpoint}",
                    remedy="Call actors.disconnect() first.",
                )
            connection = Connection(self.loop, self, endpoint, key_file)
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
        """Part from the node; the actors go on."""
        Process.share = self.renew = Choice.chosen = None
        self.close_link()

    def close_link(self) -> None:
        """Close the link to the node, if there is one."""
        with self._connecting:
            if self.connection is not None:
                self.names.service = None
                self.connection.close()
                self.connection = None

    def _renew_link(self) -> None:
        if (renew := self.renew) is not None and not self.loop.is_own_thread():
            renew()

    # -- creating and finding actors

    def create(self, description: Description, options: Options, blueprint: Packed) -> ActorHandle:
        """Create an actor. Unless it has a name, it ends with its handle."""
        create = self.create_here if self.owner is None else self.owner.create
        try:
            handle = create(description, options, blueprint)
        except Conflict as error:
            raise NameTaken(error.message, remedy=error.remedy) from None
        handle._target.is_only_way = not options.name
        return handle

    def create_here(
        self,
        description: Description,
        options: Options,
        blueprint: Packed,
        *,
        address: str = "",
        creator: str = "",
    ) -> ActorHandle:
        """Create an actor that this process owns. With a `creator`, it ends with that child."""
        if options.is_job:
            handle, is_own = self._submit(description, options, blueprint)
        else:
            new = ActorHandle(self, address or self.new_address(self.id), description)
            start = partial(self._keep_child, new._address, description, blueprint)
            handle = self._named(new, options, start) if options.name else start() or new
            is_own = handle is new
        if creator and is_own:
            self._creators[handle._address] = creator
        return handle

    def _named(self, new: ActorHandle, options: Options, start: Callable[..., None]) -> ActorHandle:
        self._renew_link()
        make = partial(self.names.make, new, options, start)
        return make() if Process.share is None or self.connection else Process.share(make)

    def _submit(
        self, description: Description, options: Options, blueprint: Packed
    ) -> tuple[ActorHandle, bool]:
        refuse_on_the_loop("creating an actor that is a job")
        if known := self.names.taken(options):
            return known, False
        wait_for_some(blueprint.refs, len(blueprint.refs), None)
        cluster, owner = self.jobs.cluster, "" if options.is_detached else self.id
        job_id, existing = cluster.submit_actor(description, options, resolved(blueprint), owner)
        if existing is not None:
            return ActorHandle(self, address_of(job_id), existing), False
        if owner:
            self.jobs.owned[job_id] = cluster
        cluster.echo(job_id)
        self.loop.on_loop(partial(self._keep_job, address_of(job_id), description))
        return ActorHandle(self, address_of(job_id), description), bool(owner)

    def find_named(self, key: Key) -> ActorHandle:
        """Return the actor that has a name. Raises NotFound."""
        self._renew_link()
        return self.names.find(key)

    def find_elsewhere(self, key: Key) -> ActorHandle | None:
        """Return the actor of a name that this process's owner knows, or that is a job."""
        refuse_on_the_loop("finding an actor")
        if self.owner is not None:
            return self.owner.find(*key)
        found = self.jobs.cluster.find_actor(*key)
        return found and ActorHandle(self, address_of(found[0]), found[1])

    def received_handle(self, address: str, described: bytes) -> ActorHandle:
        """Return a handle that another process has sent. Raises ValueError or a msgspec error."""
        if not _ADDRESS.fullmatch(address):
            raise ValueError(f"{address[:64]!r} is not the address of a user actor")
        if self.connection is not None:
            self.connection.keep_route(node_of(address))
        return ActorHandle(self, address, msgspec.msgpack.decode(described, type=Description))

    def new_address(self, owner: str) -> str:
        """Return an address in a process that no actor has had, and that nobody can guess."""
        return at_node(owner, f"/actor/{secrets.randbits(63)}")

    def begin(self, address: str) -> None:
        """Start the first instance of an actor that was created without."""
        self.loop.on_loop(lambda: self.loop.cells[address].actor.begin())  # type: ignore[union-attr]

    def stop(self, address: str) -> None:
        """End an actor."""
        self.loop.on_loop(partial(self.loop.stop, address))

    def release(self, address: str) -> None:
        """End an actor after its last call."""
        with suppress(RuntimeError, ActorUnavailable):  # the loop has ended
            self.loop.post(partial(self.departures.send, address, Letter(Release())))

    def _keep_child(
        self, address: str, description: Description, blueprint: Packed, *, begins: bool = True
    ) -> None:
        def keeper() -> Keeper:
            if self._children is None:
                self._children = Children(self.loop, self._forward, self._child_exited)
            place = ChildPlace(self._children, blueprint)
            return Keeper(self.loop, description, place, self._bury, begins=begins)

        self.loop.on_loop(partial(self.loop.spawn, keeper, address, restart="temporary"))

    # -- the loop's thread

    def _keep_job(self, address: str, description: Description) -> None:
        job_id = job_at(address)
        place = JobPlace(self.loop, self.jobs.cluster, job_id, partial(self.jobs.abandon, job_id))
        keeper = partial(Keeper, self.loop, description, place, self._bury)
        self.loop.spawn(keeper, address, restart="temporary")

    def _bury(self, address: str, death: ActorDied) -> None:
        self.loop.graveyard.bury(address, death)
        self.names.forget(address)
        self._creators.pop(address, None)
        self.jobs.owned.pop(job_at(address), None)

    def _child_exited(self, child: str) -> None:
        for address in [each for each, creator in self._creators.items() if creator == child]:
            self.loop.stop(address)

    def _forward(self, address: str, letter: Letter) -> None:
        """Make a child's call to another process, as if it were this process's own."""
        reply = letter.reply_to
        if isinstance(reply, Outlet):
            reply = feeding(self.loop, reply, reply)
        self._note_call(address)
        self.departures.send(
            address, Letter(letter.message, reply, None, letter.deadline_ms, letter.trace)
        )

    def _deliver(self, address: str, letter: Letter) -> None:
        loop = self.loop
        if (cell := loop.cells.get(address)) is not None and letter.message.__class__ is Call:
            cell.mailbox.offer(letter)  # a keeper needs no turn for a call
            return
        if cell is None and address not in loop.graveyard and address.startswith(JOB_PREFIX):
            if self.owner is not None:
                loop.routes[self.owner.name].carry(address, letter)
                return
            try:
                self._keep_job(address, Description(f"job {job_at(address)}", {}))
            except JobdError as error:
                letter.fail(error)
                return
        loop.deliver(address, letter)

    def _is_relayed(self, address: str) -> bool:
        if self.connection is None or address in self.loop.cells:
            return False
        return not address.startswith(JOB_PREFIX) and node_of(address) not in self.private

    # -- calls

    def call(
        self, address: str, method: str, arguments: Packed, timeout_s: float | None
    ) -> Ref[Any]:
        """Call a method of an actor anywhere; with a timeout the call itself ends then."""
        loop = self.loop
        if not address.startswith(loop.prefix):
            self._reach(address)
        ref: Ref[Any] = Ref(address, next(self._numbers))
        size = CALL_BYTES + arguments.size_bytes
        is_on_loop = loop.is_own_thread()
        self._backlog.add(size, may_wait=not is_on_loop)
        ref._callbacks = [partial(self._backlog.remove, size)]
        letter = Letter(Call(method, ref.call, arguments), ref, None, 0, CURRENT.get())
        if timeout_s is not None:
            letter.deadline_ms = loop.now_ms() + int(timeout_s * 1000)
            loop.on_loop(partial(loop.deadlines.add, ref, letter.deadline_ms))
        if is_on_loop:
            self.departures.send(address, letter)
        else:
            loop.post(partial(self.departures.send, address, letter))
        return ref

    def stream(self, address: str, method: str, arguments: Packed) -> Results[Any]:
        """Call a method that yields items."""
        self._reach(address)
        loop = self.loop
        results: Results[Any] = Results(loop, address, loop.on_loop, loop.post)
        call = Call(method, next(self._numbers), arguments)
        letter = Letter(call, results.outlet, None, 0, CURRENT.get())
        loop.on_loop(partial(self.departures.send, address, letter))
        return results

    def ask(self, address: str, message: Any) -> Ref[Any]:
        """Ask an actor anywhere something else than a call of a method."""
        self._reach(address)
        ref: Ref[Any] = Ref(address, 0)
        self.loop.on_loop(partial(self.departures.send, address, Letter(message, ref)))
        return ref

    def call_function(self, name: str, keys: dict[str, Any], blueprint: Packed) -> Ref[Any]:
        """Call a remote function."""
        return (self.owner or self.jobs).call_function(name, keys, blueprint)

    def _reach(self, address: str) -> None:
        """Prepare the way to an actor of another process. A job connects when it first needs to."""
        self._renew_link()
        self._note_call(address)
        if self.connection is None and self.owner is None and "JOBD_JOB_ID" in os.environ:
            is_known = address.startswith((JOB_PREFIX, self.loop.prefix))
            if not (is_known or node_of(address) in self.private or self.loop.is_own_thread()):
                self.jobs.cluster.connect()

    def _note_call(self, address: str) -> None:
        if not address.startswith(self.loop.prefix):
            self._called.add(address)

    # -- the end

    def deliver_calls(self) -> None:
        """Wait until the actors that outlive this process have received its calls."""
        called, self._called = self._called, set()
        nothing, marks = pack_arguments((), {}, ""), []
        for address in called:
            if job_at(address) not in self.jobs.owned:
                marks.append(mark := Ref[None](address, next(self._numbers)))
                letter = Letter(Call(ARRIVAL, mark.call, nothing), mark)
                self.loop.post(partial(self.departures.send, address, letter))
        try:
            wait_for_some(marks, len(marks), _QUIET_S)
        except AskTimeout:
            late = ", ".join(mark.address for mark in marks if not mark.done)
            _log.warning("waiting until the calls have reached %s; Ctrl-C drops them", late)
            wait_for_some(marks, len(marks), None)
        for mark in marks:
            mark.failure()  # the calls themselves have the same error

    def close(self) -> None:
        """Deliver the last calls, and end this process's actors and its link to a node."""
        try:
            if not self._backlog.is_empty:
                self.deliver_calls()
        finally:
            self.jobs.end()
            self.loop.end(EXIT_S)
            log_unread()


class _Forked(Process):
    """What the process of a forked child becomes: handles that it has inherited refuse as well."""

    def __getattribute__(self, name: str) -> Any:
        if name == "release":
            return lambda _: None  # the actor is its parent's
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


def deliver_calls() -> None:
    """Wait until this process's calls have arrived, because its token is about to end."""
    if _process is not None and not isinstance(_process, _Forked):
        _process.deliver_calls()


@atexit.register
def end() -> None:
    """End this process's actors; the next use starts again, under another process id."""
    global _process
    try:
        if _process is not None and not isinstance(_process, _Forked):
            _process.close()
    finally:
        _process = Choice.chosen = None


def _after_fork() -> None:
    global _lock
    _lock = threading.Lock()  # another thread may have held it
    if _process is not None:
        _process.__class__ = _Forked


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_after_fork)
