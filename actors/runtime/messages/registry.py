"""The messages of the node's directory, which maps names to user actors.

The directory is an actor of the node (`actors/cluster/directory.py`). Its messages are defined here
because its clients are part of the runtime.
"""

from __future__ import annotations

from typing import Final, Literal

import msgspec

DIRECTORY: Final = "/directory"
# Of a process at one node. A lost process has left without a good-bye, and may soon return.
Presence = Literal["connected", "lost", "unknown"]


class Entry(msgspec.Struct, frozen=True):
    """A named actor."""

    name: str
    namespace: str
    address: str
    class_name: str
    methods: tuple[str, ...]


class Register(msgspec.Struct, frozen=True):
    """Take a name for an actor of the sender's process. Answered with the `Entry` that has it.

    A name that is taken is a Conflict, unless `get_if_exists`: then its present entry is answered.
    """

    name: str
    namespace: str
    address: str
    class_name: str
    methods: tuple[str, ...] = ()
    get_if_exists: bool = False


class Resolve(msgspec.Struct, frozen=True):
    """Answered with the `Entry` of a name, or NotFound. A client's request covers the cluster."""

    name: str
    namespace: str = "default"


class Unregister(msgspec.Struct, frozen=True):
    """Give a name of the sender's process back; one that it doesn't have is left alone."""

    name: str
    namespace: str = "default"


class ListActors(msgspec.Struct, frozen=True):
    """Answered with a `Listing` of the node's names that begin so, in all namespaces or in one."""

    prefix: str = ""
    namespace: str | None = None
    limit: int = 500


class Listing(msgspec.Struct, frozen=True):
    """Entries in the order of (namespace, name), and whether there are more."""

    entries: tuple[Entry, ...]
    has_more: bool = False


class FindProcess(msgspec.Struct, frozen=True):
    """The relay's request for the id of the node that a process is connected to.

    It fails with DeadLetter if the process has ended, and with ActorUnavailable if it may return.
    """

    process: str
    last_node: str = ""


class Locate(msgspec.Struct, frozen=True):
    """Ask another node for the `Presence` of a process. `was_there`: it was last seen there."""

    process: str
    was_there: bool = False


DIRECTORY_TYPES: Final = (Entry, ListActors, Listing, Register, Resolve, Unregister)
