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
import os
import re
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, ClassVar, Final

import msgspec

from actors.core.python.inlined import inlined
from actors.errors import Conflict
from actors.runtime.link.handshake import Token
from actors.runtime.messages.address import SCHEME, node_of
from actors.runtime.transport.curve import Curve
from actors.user.blueprint import Description
from actors.user.calls import Calls
from actors.user.cluster import Choice
from actors.user.family import Owner, services_for_children
from actors.user.handle import ActorHandle
from actors.user.hub import Hub
from actors.user.keeping.job_place import address_of
from actors.user.keeping.jobs import Jobs
from actors.user.keeping.keepers import Keepers
from actors.user.loop import ActorLoop, new_address
from actors.user.messages import ARRIVAL, HUB, Describe
from actors.user.options import Options
from actors.user.ref import Ref, awaited, refuse_on_the_loop
from actors.user.sharing.connection import Connection
from actors.user.sharing.names import Key, Names, NameTaken
from actors.user.unread import log_unread
from actors.user.values.packed import Packed
from actors.user.values.packing import pack_arguments

EXIT_S: Final = 1.5
_ADDRESS: Final = re.compile(rf"{SCHEME}[\w.-]{{1,63}}/actor/\d{{1,20}}", re.ASCII)


class Process:
    """The actors of this process and its way to those of others.

    A prompt sets `share(create)`, which connects the process and then creates a named actor.
    """

    share: ClassVar[Callable[[Callable[[], ActorHandle]], ActorHandle] | None] = None

    def __init__(self) -> None:
        loop = self.loop = ActorLoop.started()
        self.id = loop.identity.process
        self.owner: Owner | None = None  # of a child process
        self.connection: Connection | None = None
        self.renew: Callable[[], None] | None = None  # replaces a link whose token has ended
        self.jobs = Jobs(loop)
        self.calls = Calls(self)
        self.keepers = Keepers(loop, self.jobs, self.calls.forward, self._forget)
        self.names = Names(self.keepers, self._find_elsewhere)
        self.services = services_for_children(self)
        self._connecting = threading.Lock()
        loop.at_end.append(lambda: self.connection.close() if self.connection else None)
        loop.on_loop(partial(loop.spawn, partial(Hub, self.services, self._is_family), HUB))

    def _is_family(self, process: str) -> bool:
        return self.keepers.has_child(process) or bool(self.owner and self.owner.name == process)

    def _forget(self, address: str) -> None:
        self.names.forget(address)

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
            connection = Connection(self.loop, self.calls, endpoint, key_file)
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

    def renew_link(self) -> None:
        """Replace a link whose token has ended."""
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
        if options.is_job and inlined.cluster is None:
            handle, is_own = self._submit(description, options, blueprint)
        else:
            new = ActorHandle(self.calls, address or new_address(self.id), description)
            start = partial(self.keepers.keep_child, new._address, description, blueprint)
            handle = self._named(new, options, start) if options.name else start() or new
            is_own = handle is new
        if creator and is_own:
            self.keepers.creators[handle._address] = creator
        return handle

    def _named(self, new: ActorHandle, options: Options, start: Callable[..., None]) -> ActorHandle:
        self.renew_link()
        make = partial(self.names.make, new, options, start)
        return make() if Process.share is None or self.connection else Process.share(make)

    def _submit(
        self, description: Description, options: Options, blueprint: Packed
    ) -> tuple[ActorHandle, bool]:
        refuse_on_the_loop("creating an actor that is a job")
        if known := self.names.taken(options):
            return known, False
        cluster, owner = self.jobs.cluster, "" if options.is_detached else self.id
        job_id, existing = cluster.submit_actor(description, options, awaited(blueprint), owner)
        if existing is not None:
            return ActorHandle(self.calls, address_of(job_id), existing), False
        if owner:
            self.jobs.owned[job_id] = cluster
        cluster.echo(job_id)
        self.keepers.keep_job(address_of(job_id), description)
        return ActorHandle(self.calls, address_of(job_id), description), bool(owner)

    def find_named(self, key: Key) -> ActorHandle:
        """Return the actor that has a name. Raises NotFound."""
        self.renew_link()
        return self.names.find(key)

    def _find_elsewhere(self, key: Key) -> ActorHandle | None:
        """Return the actor of a name that this process's owner knows, or that is a job."""
        refuse_on_the_loop("finding an actor")
        if self.owner is not None:
            return self.owner.find(*key)
        if inlined.cluster is not None or not (found := self.jobs.cluster.find_actor(*key)):
            return None
        address, description = address_of(found[0]), found[1]
        if not description.methods:  # only the actor itself can tell
            self.calls.call(address, ARRIVAL, pack_arguments((), {}, ""), None).get()
            description = self.calls.ask(address, Describe()).get()
        return ActorHandle(self.calls, address, description)

    def received_handle(self, address: str, described: bytes) -> ActorHandle:
        """Return a handle that another process has sent. Raises ValueError or a msgspec error."""
        if not _ADDRESS.fullmatch(address):
            raise ValueError(f"{address[:64]!r} is not the address of a user actor")
        if self.connection is not None:
            self.connection.keep_route(node_of(address))
        return ActorHandle(self.calls, address, msgspec.msgpack.decode(described, type=Description))

    def call_function(self, name: str, keys: dict[str, Any], blueprint: Packed) -> Ref[Any]:
        """Call a remote function."""
        return (self.owner or self.jobs).call_function(name, keys, blueprint)

    def close(self) -> None:
        """Deliver the last calls, and end this process's actors and its link to a node."""
        try:
            self.calls.deliver_all()
        finally:
            self.jobs.end()
            self.loop.end(EXIT_S)
            log_unread()


def _refuse_in_fork(_self: object, name: str) -> Any:
    if name == "release":
        return lambda _: None  # the actor is its parent's
    raise RuntimeError(
        "this process was forked from one that uses actors, whose thread it doesn't have: "
        "start it with multiprocessing's 'spawn' or 'forkserver' method instead"
    )


class _Forked(Process):
    """What the process of a forked child becomes."""

    __getattribute__ = _refuse_in_fork


class _ForkedCalls(Calls):
    """The handles that a forked child has inherited refuse as well."""

    __getattribute__ = _refuse_in_fork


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
    """Wait until this process's calls have arrived, because it or its token is about to end."""
    if _process is not None and not isinstance(_process, _Forked):
        _process.calls.deliver_all()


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
    if _process is not None and not isinstance(_process, _Forked):
        _process.calls.__class__ = _ForkedCalls
        _process.__class__ = _Forked


with suppress(RuntimeError):  # unlike `atexit`, this runs while threads can still start
    threading._register_atexit(deliver_calls)  # type: ignore[attr-defined]
if sys.platform != "win32":
    os.register_at_fork(after_in_child=_after_fork)
