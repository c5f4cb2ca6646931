"""Remembers why this process's actors stopped, so that later calls to them can report it."""

from __future__ import annotations

from collections import OrderedDict

from actors import limits
from actors.errors import ActorDied


class Graveyard:
    """The last ENDED_ACTORS_KEPT deaths, by address. Used on the loop's thread."""

    def __init__(self) -> None:
        self._deaths: OrderedDict[str, ActorDied] = OrderedDict()

    def __contains__(self, address: str) -> bool:
        return address in self._deaths

    def bury(self, address: str, death: ActorDied) -> None:
        """Keep why an actor has ended."""
        self._deaths[address] = death
        if len(self._deaths) > limits.ENDED_ACTORS_KEPT:
            self._deaths.popitem(last=False)

    def death_of(self, address: str) -> ActorDied:
        """Return the error of every call to an address that has no actor any more."""
        death = self._deaths.get(address)
        if death is None:
            death = ActorDied(f"no actor is at {address} any more")
            death.reason = "it stopped so long ago that the reason is no longer known"
        return death
