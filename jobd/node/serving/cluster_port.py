"""The cluster port, where wire protocol clients reach this node and, through it, each other.

A client sends a token in its first frame. The token is checked again at each heartbeat, so revoking
it closes the connection. The port serves the API, the directory of user actors, and the relay
between clients. A node with keys can listen on any address, and accepts only the keys on its allow
list. A node without keys listens on loopback only.
"""

from __future__ import annotations

import socket
from collections.abc import Iterable
from functools import partial
from typing import Final

import msgspec

from actors import addresses, limits
from actors.cluster.directory import Directory, expose_directory
from actors.core.security.audit import AuditDraft
from actors.errors import ConfigError, Conflict, Unauthenticated, Unavailable
from actors.model import keys as store_keys
from actors.model.ids import is_id
from actors.runtime import LoopHost, Principal
from actors.runtime.codec.hello import Hello
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.link.handshake import NotKnownYet
from actors.runtime.link.link import Link, Refusal
from actors.runtime.messages.registry import DIRECTORY_TYPES
from actors.runtime.transport.keys import Keys
from jobd.api.base.message import ApiRequest
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing import principal as api
from jobd.node.serving.another_address import with_remedy
from jobd.node.serving.door import ApiDoor

FLAG: Final = "--cluster"
_LOOPBACK: Final = {"127.0.0.1": "127.0.0.1", "localhost": "127.0.0.1", "::1": "[::1]"}


def open_cluster_port(
    host: LoopHost,
    gateway: Gateway,
    address: tuple[str, int],
    *,
    node: str,
    incarnation: int,
    auth_enabled: bool,
    node_types: Iterable[type[msgspec.Struct]] = (),
    keys: Keys | None = None,
) -> tuple[Link, str]:
    """Start what clients talk to and listen; return the link and HOST:PORT. Port 0 picks one.

    `node_types` are what other nodes may send besides. Raises ConfigError for an address that is
    taken, or that isn't loopback while there are no keys, Unavailable for one that is not there.
    """
    now_ms = host.clock.now_ms
    door = _Admission(gateway, auth_enabled=auth_enabled, host=host)
    where = endpoint(address, has_keys=keys is not None)
    try:
        link = Link(
            host,
            where,
            node=node,
            incarnation=incarnation,
            vocabulary=_vocabulary(node_types),
            admit=door.admit,
            on_refused=door.report,
            keys=keys,
        )
    except (ConfigError, Unavailable) as error:
        raise with_remedy(error, FLAG) from None
    others = partial(_other_nodes, gateway, node)
    host.spawn(partial(Directory, others, link.relay.whereabouts.presence), addresses.DIRECTORY)
    host.spawn(lambda: ApiDoor(gateway, now_ms), addresses.API)
    return link, link.endpoint.removeprefix("tcp://")


def endpoint(address: tuple[str, int], *, has_keys: bool) -> str:
    """Return what the port binds to. Raises ConfigError for what isn't loopback without keys."""
    name, port = address
    if name not in _LOOPBACK and not has_keys:
        raise ConfigError(
            f"cluster.bind {name} is not loopback, and this node has no keys to secure "
            "connections from other machines",
            remedy=f"create keys with `jobd keys new`, or bind to 127.0.0.1 with {FLAG}",
        )
    return f"tcp://{_LOOPBACK.get(name) or _numeric(name)}:{port or '*'}"


def _numeric(name: str) -> str:
    """Return the address of an interface by a name of it. Raises ConfigError."""
    try:
        found = socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)
    except OSError as error:
        raise ConfigError(
            f"cluster.bind {name}: {error.strerror}", remedy="use an address of this machine"
        ) from None
    address = str(found[0][4][0])
    return f"[{address}]" if ":" in address else address


def _other_nodes(gateway: Gateway, own: str) -> dict[str, str]:
    """Return the names of the other nodes by id."""
    view = gateway.view
    names = {store_keys.last(key): entry.record.name for key, entry in view.scan(store_keys.NODES)}
    names.pop(own, None)
    return names


def _vocabulary(node_types: Iterable[type[msgspec.Struct]]) -> Vocabulary:
    vocabulary = Vocabulary([ApiRequest, *DIRECTORY_TYPES, *node_types])
    vocabulary.expose(ApiRequest, "")  # the door knows what each route asks for
    expose_directory(vocabulary)
    return vocabulary


class _Admission:
    """Who may come in, and the audit trail's note of who may not."""

    def __init__(self, gateway: Gateway, *, auth_enabled: bool, host: LoopHost) -> None:
        self._gateway = gateway
        self._auth_enabled = auth_enabled
        self._now_ms = host.clock.now_ms

    def admit(self, hello: Hello) -> Principal:
        """Return whose token it is. Raises Unauthenticated; Conflict for a name like a node's."""
        view, shown = self._gateway.view, f"Bearer {hello.token}"
        if is_id(hello.node):  # what is for a node that is away would come to it
            raise Conflict(f"{hello.node} looks like a node's id: a client needs another name")
        found = api.authenticate(view, shown, self._now_ms()) if self._auth_enabled else api.LOCAL
        if found is None or found.session:  # a browser session is for HTTP only
            remedy = "use a token from this cluster: set JOBD_TOKEN, or run `jobctl token create`"
            if not hello.token:
                raise Unauthenticated("the client sent no token", remedy=remedy)
            what = "the token is unknown, revoked or expired"
            if ended := api.ended_credential(view, shown):
                raise ended
            if api.may_be_new(view, shown):
                raise NotKnownYet(what, remedy=remedy, catch_up=self._gateway.strangers_barrier)
            raise Unauthenticated(what, remedy=remedy)
        return Principal(found.token_id, found.claims)

    def report(self, refusal: Refusal) -> None:
        """Tell the audit trail; it counts repeats."""
        self._gateway.audit.deny(
            AuditDraft(
                time_ms=self._now_ms(),
                operation=f"wire {refusal.what}",
                decision="denied",
                outcome=refusal.error.code,
                actor=refusal.principal,
                subject=refusal.process[: limits.KEY_BYTES],
                door="wire",
            )
        )
