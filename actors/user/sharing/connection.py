"""This process's connection to a node, which carries calls to and from other processes."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

from actors import limits
from actors.errors import (
    ActorDied,
    ActorUnavailable,
    AskTimeout,
    ConfigError,
    InvalidInput,
    JobdError,
    NotFound,
)
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.engine.letter import Letter
from actors.runtime.link.handshake import Token
from actors.runtime.link.link import Link
from actors.runtime.messages.address import at_node, node_of
from actors.runtime.messages.registry import (
    DIRECTORY,
    DIRECTORY_TYPES,
    Register,
    Resolve,
    Unregister,
)
from actors.runtime.transport.curve import Curve, key_of_text
from actors.runtime.transport.key_file import read_key_file
from actors.runtime.transport.keys import Keys
from actors.user.blueprint import Description
from actors.user.handle import ActorHandle, Caller
from actors.user.loop import ActorLoop
from actors.user.messages import Describe
from actors.user.ref import Ref
from actors.user.sharing.door import DOOR, Door, Invitation, Invite, Visit
from actors.user.sharing.names import Key
from actors.user.sharing.registrar import REGISTRAR, RegisterAll, Registrar
from actors.user.vocabulary import ActorVocabulary

_ENDPOINT: Final = re.compile(
    r"ipc://.+|tcp://((?P<key>[0-9a-fA-F]{64})@)?(\[[0-9a-fA-F:]+\]|[\w.-]+):(?P<port>\d{1,5})"
)
_KEY: Final = re.compile(r"(?<=^tcp://)[0-9a-fA-F]{64}@")
_LAST_PORT: Final = 65_535


def _vocabulary() -> Vocabulary:
    vocabulary = ActorVocabulary((Invitation, Invite, *DIRECTORY_TYPES), is_shared=True)
    vocabulary.expose(Invite, "read")
    return vocabulary


def _keys(server: str, file: str | Curve) -> Keys:
    """Return the keys to connect with to a node that has that one. Raises ConfigError."""
    if isinstance(file, Curve):
        return Keys(file.to(key_of_text(server)))
    own = read_key_file(Path(file)) if file else None
    if own is None:
        cause = f"{file} doesn't exist" if file else "no key file is set"
        raise ConfigError(
            f"the node requires a client key, but {cause}",
            remedy="run `jobd keys new --client FILE`, and set JOBD_KEY_FILE to FILE",
        )
    return Keys(own.to(key_of_text(server)))


class Connection:
    """A link of this process as a client; the `NameService` of its names. For any thread."""

    def __init__(
        self,
        host: ActorLoop,
        caller: Caller,
        endpoint: str,
        key_file: str | Curve = "",
    ) -> None:
        where = _ENDPOINT.fullmatch(endpoint)
        if where is None or int(where["port"] or 0) > _LAST_PORT:
            raise InvalidInput(
                f"{endpoint[:80]!r} is not the address of a node",
                remedy="An address begins with tcp://, for example tcp://127.0.0.1:7800.",
            )
        self.endpoint = endpoint
        self._keys = _keys(where["key"], key_file) if where["key"] else None
        self._host = host
        self._on_loop = host.on_loop
        self._caller = caller
        self._identity = host.identity
        self._link: Link | None = None
        self._opening: asyncio.Task[None] | None = None
        self._directory = ""
        self._visited: set[str] = set()  # the processes whose route is chosen

    # -- opening and closing

    def open(self, token: Token, timeout_s: float) -> None:
        """Say hello and wait. Raises ActorUnavailable, and why the node wants no such process."""
        opened: Ref[str] = Ref(self.endpoint, 0)
        self._on_loop(partial(self._open, token, opened))
        try:
            self._directory = at_node(opened.get(timeout=timeout_s), DIRECTORY)
        except AskTimeout:
            none = f"no node responded at {self.endpoint} within {timeout_s:g} s"
            remedy = "`jobd start --cluster HOST:PORT` opens a node's port for actors."
            raise ActorUnavailable(none, maybe_executed=False, remedy=remedy) from None

    def keep(self, own: Callable[[], dict[Key, ActorHandle]]) -> None:
        """Register the names that this process has, now and after each loss. Raises Conflict."""
        for key, handle in own().items():
            self.register(key, handle, get_if_exists=False)
        registrar = partial(
            Registrar,
            self._directory,
            lambda: [_registration(key, handle, False) for key, handle in own().items()],
        )
        self._on_loop(partial(self._host.spawn, registrar, REGISTRAR))

    def close(self) -> None:
        """Say good-bye: who calls actors of this process is told at once."""
        self._on_loop(self._close)

    def _open(self, token: Token, opened: Ref[str]) -> None:
        self._link = Link(
            self._host,
            _KEY.sub("", self.endpoint),
            node=self._identity.process,
            incarnation=next(self._identity.incarnations),
            vocabulary=_vocabulary(),
            token=token,
            key=self._identity.key,
            on_node=self._on_node,
            keys=self._keys,
        )
        door = partial(Door, self._host, self._identity, _vocabulary, self._is_elsewhere)
        self._host.spawn(door, DOOR)
        greeting = self._greet(self._link, opened)
        self._opening = self._host.beside(greeting)

    async def _greet(self, link: Link, opened: Ref[str]) -> None:
        try:
            opened.set(await link.ready)
        except JobdError as error:
            opened.fail(error)

    def _on_node(self, node: str) -> None:
        if REGISTRAR in self._host.cells:  # at first the names are registered by `keep`
            self._host.tell(REGISTRAR, RegisterAll())

    def _close(self) -> None:
        for address in (REGISTRAR, DOOR):
            self._host.stop(address)
        if self._opening is not None:
            self._opening.cancel()
        if self._link is not None:
            link, self._link = self._link, None
            link.close()

    # -- names

    def register(self, key: Key, handle: ActorHandle, *, get_if_exists: bool) -> str:
        """Take a name and return the address that has it. Raises Conflict."""
        entry = self._ask(self._directory, _registration(key, handle, get_if_exists))
        return str(entry.address)

    def resolve(self, key: Key) -> ActorHandle:
        """Return the actor that has a name. Raises NotFound."""
        namespace, name = key
        entry = self._ask(self._directory, Resolve(name, namespace))
        try:
            known: Description = self._ask(entry.address, Describe())
        except ActorDied as error:  # the directory has yet to hear of it
            raise NotFound(f"the actor named {name!r} has ended: {error.message}") from error
        self._visit(node_of(entry.address))
        return ActorHandle(self._caller, entry.address, known)

    def keep_route(self, process: str) -> None:
        """Go on calling a process as before, because its handle may be in use already."""
        self._visited.add(process)

    def _visit(self, process: str) -> None:
        """Have a direct link to a process, if that can be."""
        if process not in self._visited and not self._is_elsewhere(process):
            self._visited.add(process)
            try:
                invitation = self._ask(at_node(process, DOOR), Invite())
            except JobdError:
                return  # it takes no guests
            self._ask(DOOR, Visit(process, invitation))

    def _is_elsewhere(self, process: str) -> bool:
        """Return whether a process is connected to another node, and so to another loopback."""
        link = self._link
        peer = link.peers.get(process) if link is not None else None
        return peer is not None and peer.is_elsewhere

    def unregister(self, key: Key) -> None:
        """Give a name back; doesn't wait."""
        namespace, name = key
        self._on_loop(partial(self._host.tell, self._directory, Unregister(name, namespace)))

    def _ask(self, address: str, message: Any) -> Any:
        ref: Ref[Any] = Ref(address, 0)
        self._on_loop(partial(self._host.deliver, address, Letter(message, ref)))
        return ref.get(timeout=limits.ASK_TIMEOUT_S)


def _registration(key: Key, handle: ActorHandle, get_if_exists: bool) -> Register:
    namespace, name = key
    described = handle._description
    methods = tuple(sorted(described.methods))
    return Register(name, namespace, handle._address, described.class_name, methods, get_if_exists)
