"""What a child process asks of its owner: to create and find actors, and to call functions.

All actors of a program thus have one owner, which knows their names and has the program's cluster.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

import msgspec

from actors.errors import JobdError
from actors.runtime.engine.actor import Context
from actors.runtime.messages.address import at_node, node_of
from actors.user.blueprint import Description
from actors.user.handle import ActorHandle
from actors.user.hub import Service
from actors.user.loop import new_address
from actors.user.messages import HUB, Call
from actors.user.options import Options
from actors.user.ref import Ref, refuse_on_the_loop
from actors.user.task_error import task_error
from actors.user.values.packed import Packed
from actors.user.values.packing import pack, pack_arguments

if TYPE_CHECKING:
    from actors.user.process import Process


class Owner:
    """The owner with a name, as its child sees it."""

    def __init__(self, home: Process, name: str) -> None:
        self.name = name
        self._home = home

    def create(self, description: Description, options: Options, blueprint: Packed) -> ActorHandle:
        """Have the owner create an actor that ends with this process."""
        given = msgspec.msgpack.encode(description), options, blueprint
        if options.name or options.is_job:
            refuse_on_the_loop("creating a job or a named actor")
            handle: ActorHandle = self._ask("create_for", *given, "").get()
            return handle
        address, calls = new_address(self.name), self._home.calls
        created = self._ask("create_for", *given, address)
        self._home.loop.on_loop(partial(calls.departures.hold, address, created))
        return ActorHandle(calls, address, description)

    def find(self, namespace: str, name: str) -> ActorHandle:
        """Return the actor that has a name. Raises NotFound."""
        handle: ActorHandle = self._ask("find", namespace, name).get()
        return handle

    def call_function(self, name: str, keys: dict[str, Any], blueprint: Packed) -> Ref[Any]:
        """Have the owner call a remote function."""
        return self._ask("call_function", name, keys, blueprint)

    def _ask(self, service: str, *args: Any) -> Ref[Any]:
        request = Call(service, 0, pack_arguments(args, {}, service))
        return self._home.calls.ask(at_node(self.name, HUB), request)


def services_for_children(home: Process) -> dict[str, Service]:
    """Return the services of an owner's hub. They may block, so each runs in a thread."""

    def create(child: str, described: bytes, options: Options, blueprint: Packed, at: str) -> Any:
        description = msgspec.msgpack.decode(described, type=Description)
        return home.create_here(description, options, blueprint, address=at, creator=child)

    def serve(work: Callable[..., Any], context: Context, *args: Any) -> None:
        outcome = Ref[Any].of_call(partial(work, node_of(context.sender or ""), *args))
        outcome.add_done_callback(partial(home.loop.post, partial(answer, context.reply, outcome)))

    def answer(reply: Any, outcome: Ref[Any]) -> None:
        if (error := outcome.failure()) is not None:
            reply.fail(error if isinstance(error, JobdError) else task_error(error, "the owner"))
        elif isinstance(later := outcome._value, Ref):
            later.add_done_callback(partial(home.loop.post, partial(answer, reply, later)))
        else:
            reply.set(later if isinstance(later, Packed) else pack(later, "the result"))

    return {
        "create_for": partial(serve, create),
        "find": partial(serve, lambda _, *key: home.find_named(key)),
        "call_function": partial(serve, lambda _, *args: home.call_function(*args)),
    }
