"""Spawn a node's pinned actors, and keep track of the current instance of each."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from actors.errors import JobdError
from actors.runtime import LoopHost
from actors.runtime.engine.actor import Behaviour

A = TypeVar("A", bound=Behaviour)


class PinnedActors:
    """Spawns them, and returns their current instances. A restart replaces an instance."""

    def __init__(self, host: LoopHost) -> None:
        self._host = host
        self._current: dict[str, Behaviour] = {}

    def __contains__(self, address: str) -> bool:
        return address in self._current

    def get(self, address: str, kind: type[A]) -> A:
        """Return the actor at an address. Raises KeyError if it hasn't been spawned."""
        actor = self._current[address]
        assert isinstance(actor, kind), f"{address} is no {kind.__name__}"
        return actor

    def of_kind(self, kind: type[A]) -> dict[str, A]:
        """Return the actors of a class, by address."""
        return {at: actor for at, actor in self._current.items() if isinstance(actor, kind)}

    def spawn(
        self, address: str, factory: Callable[[], Behaviour], parent: str | None = None
    ) -> None:
        """Have an actor there; after a crash its parent makes another."""

        def make() -> Any:
            actor = self._current[address] = factory()
            return actor

        self._host.spawn(make, address, parent=parent)

    def spawn_once(self, address: str, factory: Callable[[], Behaviour]) -> None:
        """Spawn what holds promises to others: when it crashes, the node restarts from its log."""

        def make() -> Any:
            if address in self:
                raise JobdError(
                    f"{address} crashed and can't be restarted safely while the node is running",
                    remedy="start the node again: it recovers from its log",
                )
            return factory()

        self.spawn(address, make)
