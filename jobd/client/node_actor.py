"""The handle of any actor inside a node. `actor_kinds.py` adds the commands of six kinds."""

from __future__ import annotations

from collections.abc import Coroutine
from copy import copy
from types import SimpleNamespace
from typing import Any, Final, NamedTuple, Self, TypeVar, overload

from actors.errors import InvalidInput
from actors.runtime.messages.actor_row import ActorRow
from jobd.api.views.node_views import ActorView
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.jobs import JobVerbs
from jobd.client.nodes import NodeVerbs
from jobd.client.operation import Operation
from jobd.client.pipelines import Runs
from jobd.client.streams import Streams
from jobd.client.verb import Awaited, Blocking, Planned, Verbs, verb

C = TypeVar("C")
T = TypeVar("T")
_NOT_PROXIED: Final = ("proxy", "watch")


class _Plans(JobVerbs[Planned], NodeVerbs[Planned]):
    """A client whose methods return their flows, so that a handle's commands are those methods."""

    runs: Runs[Planned] = Runs()
    streams: Streams[Planned] = Streams()

    @property
    def _client(self) -> Self:
        return self

    def run(self, asked: Operation[T] | Flow[T]) -> Flow[T]:
        """Return the flow instead of performing it."""
        value: T = (yield asked) if isinstance(asked, Operation) else (yield from asked)
        return value


PLANS: Final = _Plans()


class Site(NamedTuple):
    """A node. `is_other` says that the caller has named it, and is connected to another node."""

    id: str
    name: str
    is_other: bool = False


class NodeActor(Verbs[C]):
    """An actor inside a node. `client.actor(address)` returns it.

    `address` has full ids. `node` is the node's id, or None if the handle follows an owner.
    """

    def __init__(self, client: Any, address: str, site: Site | None, label: str = "") -> None:
        self.address = address
        self.node = None if site is None else site.id
        self._client = client
        self._site = site
        self._label = label or address

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._title()}>"

    def _title(self, node_name: str | None = None) -> str:
        node_name = node_name or (self._site.name if self._site else None)
        return f"{self._label} on {node_name}" if node_name else self._label

    @verb
    def view(self) -> Flow[ActorView]:
        """Return the actor's counters, and its report in words. Raises NodeUnreachable."""
        return self._view()

    def _view(self) -> Flow[ActorView]:
        view: ActorView = yield Ops.get_actor(self.address[1:], node=self.node).into(ActorView)
        return view

    def proxy(self) -> Any:
        """Return a `pykka.ActorProxy` with this handle's methods, which then return a `Ref`.

        The calls of one proxy run in order, but `wait` doesn't hold up later calls.
        """
        from actors.user.proxy import proxy_of

        blocking = copy(self)
        blocking._client = SimpleNamespace(_is_awaited=False, run=self._client._runner.run)
        names = (name for name in dir(self) if name[0] != "_" and name not in _NOT_PROXIED)
        members = {name: getattr(blocking, name) for name in names}
        return proxy_of(self._title(), members, waiting=("wait",))

    # -- messages to the actor itself, which a client can send only to the connected node

    @verb
    def inspect(self) -> Flow[ActorRow]:
        """Return the counters from the actor's own turn, so a hung actor won't respond."""
        return PLANS.inspect(self._local_address())

    @verb
    def ping(self) -> Flow[int]:
        """Return the actor's incarnation, from its own turn."""
        return PLANS.ping(self._local_address())

    @verb
    def ask(self, message: Any) -> Operation[Any]:
        """Send a message that is open to clients. Any other raises Forbidden."""
        return Operation(message, lambda answer: answer, "once", to=self._local_address())

    @overload
    def watch(self: NodeActor[Blocking], timeout_s: float | None = None) -> str: ...

    @overload
    def watch(
        self: NodeActor[Awaited], timeout_s: float | None = None
    ) -> Coroutine[Any, Any, str]: ...

    def watch(self, timeout_s: float | None = None) -> Any:
        """Wait until the actor has stopped permanently, and return the reason."""
        return self._client.watch(self._local_address(), timeout_s)

    def _local_address(self) -> str:
        if self._site is not None and self._site.is_other:
            raise InvalidInput(
                f"{self._title()} is on another node, and a client can send messages only to the "
                "actors of its own",
                remedy=f"Use view() or report(), or connect to {self._site.name}.",
            )
        return self.address
