"""The directory, which maps the names of user actors to their addresses.

Rules:
- On each node, a name belongs to one actor. It is released when the actor stops or its process is
  lost.
- If a client resolves a name that this node doesn't have, the other nodes are asked. They respond
  from their own names. Registering and listing never leave the node.
- A process can register only its own actors, and release only its own names.
- The directory holds at most `NAMES` names, and `NAMES_PER_PROCESS` for each process. It is kept in
  memory, so processes register again after the node restarts.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from itertools import islice, takewhile
from typing import Final

from sortedcontainers import SortedDict

from actors import limits
from actors.cluster.searches import Nodes, Searches, no_such_name
from actors.errors import Busy, Conflict, Forbidden, InvalidInput, JobdError
from actors.model.ids import NAME_RE
from actors.runtime import (
    Answered,
    Context,
    Effects,
    Fail,
    Failed,
    LoopActor,
    Reply,
    Terminated,
    Watch,
    handles,
)
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.messages.address import node_of
from actors.runtime.messages.registry import (
    Entry,
    FindProcess,
    ListActors,
    Listing,
    Locate,
    Presence,
    Register,
    Resolve,
    Unregister,
)

_TEXT_CHARS: Final = 256  # of a class or a method; also how many methods
_ENTRY_CHARS: Final = 8_192  # of all of them
_LISTING_CHARS: Final = 512 * 1024  # a listing ends early, so that it can be sent
_ADDRESS_CHARS: Final = 512


def expose_directory(vocabulary: Vocabulary) -> None:
    """Open the directory to clients: who has `run` registers, who has `read` looks."""
    for kind, scope in (
        (Register, "run"),
        (Unregister, "run"),
        (Resolve, "read"),
        (ListActors, "read"),
    ):
        vocabulary.expose(kind, scope)


class Directory(LoopActor):
    """Named actors by (namespace, name).

    `others()` returns the other nodes.
    `presence` says whether a process is a client of this node.
    """

    def __init__(
        self,
        others: Callable[[], Nodes],
        presence: Callable[[Locate], Presence] = lambda _: "unknown",
    ) -> None:
        self._others = others
        self._presence = presence
        self._searches = Searches()
        self._entries: SortedDict[tuple[str, str], Entry] = SortedDict()
        self._names: dict[str, set[tuple[str, str]]] = {}  # by address
        self._of_process: Counter[str] = Counter()

    @handles(Register)
    def register(self, message: Register, context: Context) -> Effects:
        """Enter a name, and watch its actor."""
        try:
            self._check(message, context)
        except JobdError as error:
            return [Fail(context.reply, error)]
        key = (message.namespace, message.name)
        known = self._entries.get(key)
        if known is not None:
            if known.address == message.address or message.get_if_exists:
                return [Reply(context.reply, known)]
            taken = Conflict(f"the name {message.name} is taken by {known.address}")
            return [Fail(context.reply, taken)]
        entry = self._entries[key] = Entry(
            message.name, message.namespace, message.address, message.class_name, message.methods
        )
        self._names.setdefault(entry.address, set()).add(key)
        self._of_process[node_of(entry.address)] += 1
        return [Watch(entry.address), Reply(context.reply, entry)]

    @handles(Resolve)
    def resolve(self, message: Resolve, context: Context) -> Effects:
        """Find an actor by its name."""
        entry = self._entries.get((message.namespace, message.name))
        if entry is not None:
            return [Reply(context.reply, entry)]
        is_name = NAME_RE.fullmatch(message.name) and NAME_RE.fullmatch(message.namespace)
        if context.principal is None or not is_name:
            return [Fail(context.reply, no_such_name(message))]
        return self._searches.begin(message, context.reply, self._others())

    @handles(FindProcess)
    def find_process(self, message: FindProcess, context: Context) -> Effects:
        """Find the node of a process that isn't connected here."""
        return self._searches.begin(message, context.reply, self._others())

    @handles(Locate)
    def locate(self, message: Locate, context: Context) -> Effects:
        """Tell another node whether a process is connected here."""
        return [Reply(context.reply, self._presence(message))]

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Take another node's response."""
        return self._searches.hear(message)

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Take another node's error, or its silence."""
        return self._searches.hear(message)

    @handles(Unregister)
    def unregister(self, message: Unregister, context: Context) -> Effects:
        """Free a name."""
        key = (message.namespace, message.name)
        entry = self._entries.get(key)
        if entry is not None and _is_of_sender(entry.address, context):
            self._forget(key)
        return [Reply(context.reply)]

    @handles(ListActors)
    def list_actors(self, message: ListActors, context: Context) -> Effects:
        """List names in order."""
        limit = max(0, min(message.limit, limits.LIST_ITEMS))
        namespace, prefix = message.namespace, message.prefix
        start = (namespace, prefix) if namespace is not None else ("", "")
        keys = self._entries.irange(start)
        if namespace is not None:
            keys = takewhile(lambda key: key[0] == namespace and key[1].startswith(prefix), keys)
        else:
            keys = (key for key in keys if key[1].startswith(prefix))
        found: list[Entry] = []
        room = _LISTING_CHARS
        for entry in map(self._entries.__getitem__, islice(keys, limit + 1)):
            if len(found) == limit or room < 0:
                return [Reply(context.reply, Listing(tuple(found), has_more=True))]
            found.append(entry)
            room -= _chars_of(entry)
        return [Reply(context.reply, Listing(tuple(found)))]

    @handles(Terminated)
    def ended(self, message: Terminated, context: Context) -> Effects:
        """Free the names of an actor that is no more."""
        for key in list(self._names.get(message.address, ())):
            self._forget(key)
        return None

    def _check(self, message: Register, context: Context) -> None:
        for what, name in (("name", message.name), ("namespace", message.namespace)):
            if not NAME_RE.fullmatch(name):
                raise InvalidInput(
                    f"{name[:64]!r} is not a valid {what}", remedy=f"use {NAME_RE.pattern}"
                )
        texts = (message.class_name, *message.methods)
        if len(texts) > _TEXT_CHARS or any(len(text) > _TEXT_CHARS for text in texts):
            raise InvalidInput(
                f"the actor's class has too many methods, or too long a name (limit: {_TEXT_CHARS})"
            )
        if _chars_of(message) > _ENTRY_CHARS:
            raise InvalidInput(
                f"the actor's names have more than {_ENTRY_CHARS} characters in total"
            )
        process = node_of(message.address)
        if not process or len(message.address) > _ADDRESS_CHARS:
            raise InvalidInput(f"{message.address[:64]!r} is not an address")
        if not _is_of_sender(message.address, context):
            raise Forbidden("a process can register only its own actors")
        remedy = "stop named actors that you no longer need"
        if len(self._entries) >= limits.NAMES:
            raise Busy(f"the limit of {limits.NAMES} named actors is reached", remedy=remedy)
        if self._of_process[process] >= limits.NAMES_PER_PROCESS:
            raise Busy(
                f"{process} has reached the limit of {limits.NAMES_PER_PROCESS} named actors",
                remedy=remedy,
            )

    def _forget(self, key: tuple[str, str]) -> None:
        entry = self._entries.pop(key)
        names = self._names[entry.address]
        names.discard(key)
        if not names:
            del self._names[entry.address]
        process = node_of(entry.address)
        self._of_process[process] -= 1
        if not self._of_process[process]:
            del self._of_process[process]


def _chars_of(named: Entry | Register) -> int:
    return len(named.class_name) + sum(map(len, named.methods))


def _is_of_sender(address: str, context: Context) -> bool:
    """Return whether an address is in the sender's process; who is trusted speaks for any."""
    return context.principal is None or node_of(address) == node_of(context.sender or "")
