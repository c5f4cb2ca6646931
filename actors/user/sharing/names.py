"""Registers and looks up named actors, in this process and, if it is connected, at the node.

Each name belongs to a namespace. A name is reserved locally before the node is asked, and released
if the node rejects it, so two threads can't both create an actor with the same name.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Protocol

from actors.errors import Conflict, JobdError, NotFound
from actors.user.handle import ActorHandle
from actors.user.keeping.keepers import Keepers
from actors.user.options import Options
from actors.user.ref import refuse_on_the_loop

Key = tuple[str, str]  # namespace, name
Start = Callable[..., None]  # creates an actor, whose first instance waits unless it `begins`


class NameService(Protocol):
    """The names of all processes: the node's directory. May block; not for the loop's thread."""

    def register(self, key: Key, handle: ActorHandle, *, get_if_exists: bool) -> str:
        """Take a name and return the address that has it. Raises Conflict."""

    def resolve(self, key: Key) -> ActorHandle:
        """Return the actor that has a name. Raises NotFound."""

    def unregister(self, key: Key) -> None:
        """Give a name back; doesn't wait."""


class NoSuchActor(NotFound, ValueError):
    """No actor has that name. Programs for Ray catch ValueError."""


class NameTaken(Conflict, ValueError):
    """Another actor has that name."""


class Names:
    """The named child actors of one process. `elsewhere` finds a job, or an actor of the owner."""

    def __init__(self, keepers: Keepers, elsewhere: Callable[[Key], ActorHandle | None]) -> None:
        self.service: NameService | None = None
        self._keepers = keepers
        self._elsewhere = elsewhere
        self._own: dict[Key, ActorHandle] = {}
        self._lock = threading.Lock()

    def taken(self, options: Options) -> ActorHandle | None:
        """Return this process's actor of a name, if that will do. Raises Conflict otherwise."""
        known = self._own.get((options.namespace, options.name))
        if known is not None and not options.get_if_exists:
            raise Conflict(f"this process already has an actor named {options.name!r}")
        return known

    def make(self, handle: ActorHandle, options: Options, start: Start) -> ActorHandle:
        """Start an actor under its name, or return the one that has it if that will do."""
        key = (options.namespace, options.name)
        with self._lock:
            if known := self.taken(options):
                return known
            self._own[key] = handle
        service = self.service
        if service is None:
            start(begins=True)
            return handle
        address, holder = handle._address, ""
        try:
            refuse_on_the_loop("creating a named actor")
            # The directory watches whom it registers, so its place must be taken before.
            start(begins=False)
            holder = service.register(key, handle, get_if_exists=options.get_if_exists)
        finally:
            if holder != address:
                del self._own[key]
                self._keepers.stop(address)
        if holder != address:
            return service.resolve(key)
        self._keepers.begin(address)
        return handle

    def find(self, key: Key) -> ActorHandle:
        """Return the actor that has a name. Raises NotFound."""
        if (known := self._own.get(key)) is not None:
            return known
        message = f"no actor of this process, and no job, is named {key[1]!r}"
        remedy = "To find the child actors of other processes, call client.connect_actors() first."
        if self.service is not None:
            try:
                return self.service.resolve(key)
            except NotFound as error:
                message, remedy = error.message, error.remedy
        try:
            found = self._elsewhere(key)
        except NotFound as error:
            found, message, remedy = None, error.message, error.remedy
        except JobdError as error:
            found, message = None, f"{message}, as far as is known without jobs: {error.message}"
        if found is None:
            raise NoSuchActor(message, remedy=remedy)
        return found

    def own(self) -> dict[Key, ActorHandle]:
        """Return the named actors of this process."""
        return dict(self._own)

    def forget(self, address: str) -> None:
        """Give back the name of an actor that has ended."""
        for key, handle in list(self._own.items()):
            if handle._address == address:
                del self._own[key]
                if self.service is not None:
                    self.service.unregister(key)
