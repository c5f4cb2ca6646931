"""Choose the cluster and the token, by the same rules for every client.

The first of these sources that names a cluster wins. Each line is also in order of precedence:
1. the caller: a client's `address`, or `--url`, `--data`, `--context`
2. the environment: `JOBD_URL`, `JOBD_DATA`, `JOBD_CONTEXT`, `JOBD_ADDRESS`, except that
   `JOBD_ADDRESS` comes first for the library
3. the current context in ~/.config/jobd/config.toml, unless it is `local`
4. this machine: a node in ./jobd-data or ./jobd-dev; a node of this user that has registered its
   data directory in $XDG_RUNTIME_DIR/jobd; the default port

A source that is empty or unusable is an error, because the next one may be another cluster. If a
local node or a context has the named URL or address, it supplies the other port, the token and the
CA. A given token or `JOBD_TOKEN` takes precedence, and so does `JOBD_CA` for a URL.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from actors.errors import ActorUnavailable, ConfigError, InvalidInput, Unauthenticated
from jobd.discovery.contexts import LOCAL, Context, context_named, read_contexts, saved_contexts
from jobd.discovery.places import base_url, host_and_port, host_of, is_url, port_address, urls_of
from jobd.discovery.this_machine import (
    LocalNode,
    LocalToken,
    absence,
    is_loopback,
    local_nodes,
    may_go,
    node_in,
)
from jobd.system.in_pool import check_has_cluster

GIVEN: Final = "given"
DEFAULT: Final = "default"
DEFAULT_URL: Final = "http://127.0.0.1:8080"
DEFAULT_ADDRESS: Final = "127.0.0.1:7800"
_OTHER_PORT: Final = {"url": "JOBD_ADDRESS", "address": "JOBD_URL"}


class Given(NamedTuple):
    """The caller's own settings, which take precedence over the environment."""

    url: str | None = None
    token: str | None = None
    data: str | None = None
    context: str | None = None
    address: str | None = None


class Found(NamedTuple):
    """The nodes of one cluster, any of which will do. `ca` is the only CA to trust, if set.

    A node that restarts elsewhere is found again at the same `source`.
    """

    source: str
    urls: tuple[str, ...]
    token: str | None
    ca: str = ""
    addresses: tuple[str, ...] = ()

    @property
    def places(self) -> tuple[str, ...]:
        """The cluster ports and then the URLs, in their normal forms. Raises InvalidInput."""
        return (*map(port_address, self.addresses), *map(base_url, self.urls))


def discover(given: Given, env: Mapping[str, str]) -> Found:
    """Return the nodes for a client that needs HTTP. Raises JobdError."""
    found = _choose(_settings(given, env), env)
    if not found.urls:
        raise ConfigError(
            f"JOBD_ADDRESS names the cluster port {host_and_port(found.addresses[0])}, and the URL "
            "of that cluster is unknown",
            remedy="Also set JOBD_URL or JOBD_CONTEXT, or unset JOBD_ADDRESS.",
        )
    return found._replace(addresses=())


def find_nodes(
    address: str | Iterable[str] | None = None,
    token: str | None = None,
    env: Mapping[str, str] = os.environ,
) -> Found:
    """Return the nodes for the library, which prefers cluster ports. Raises JobdError."""
    if address is None:
        check_has_cluster(env)
    elif not isinstance(address, str):
        address = ",".join(address)
    if address and token == "":  # for a node without authentication
        env = {name: value for name, value in env.items() if name != "JOBD_TOKEN"}
        return find_nodes(address, None, env)._replace(token=None)
    given = Given(token=filled("the token", token), address=filled("the address", address))
    given = _settings(given, env, first="address")
    if given.address and is_url(given.address):
        return discover(Given(given.address, given.token), env)
    found = _choose(given, env)
    first_address, _, data = env.get("JOBD_OWN_NODE", "").partition(" ")
    if not address and given.address == first_address:  # a job may outlive its node's port
        node = node_in(Path(data))
        found = found._replace(source=data, addresses=(_of_node(node) if node else found).addresses)
    if not found.addresses and (known := _known_as(found, given, env)):
        # After a local node has died, its URL may lead elsewhere, as through an SSH tunnel.
        alive = (each for each in known.addresses if may_go(known.token, host_and_port(each)))
        return found._replace(addresses=tuple(alive))
    # Only the cluster port of a login may be behind a firewall.
    needs_urls = not found.addresses or found.source.startswith("context ")
    return found if needs_urls else found._replace(urls=())


def pinned(given: Given, env: Mapping[str, str]) -> Given:
    """Return settings that `jobctl context use` can't redirect. Raises ConfigError."""
    named = _settings(given, env)
    return named if _names_cluster(named) else named._replace(context=read_contexts(env)[0])


def named_data(option: str | None) -> str | None:
    """Return the data directory that an offline command was given. Raises ConfigError."""
    return filled("--data", option) or filled("JOBD_DATA", os.environ.get("JOBD_DATA"))


def filled(name: str, value: str | None) -> str | None:
    """Return a setting. Raises ConfigError if it is empty, as an unset variable makes it."""
    if value is not None and not value.strip():
        raise ConfigError(f"{name} is empty", remedy="Give it a value, or don't set it at all.")
    return value


def _names_cluster(given: Given) -> bool:
    return any(given._replace(token=None))


def _settings(given: Given, env: Mapping[str, str], first: str = "url") -> Given:
    """Complete the caller's settings from the environment."""
    for name, value in given._asdict().items():
        filled(f"--{name}", value)
    given = given._replace(token=given.token or filled("JOBD_TOKEN", env.get("JOBD_TOKEN")))
    for name in (first, "url", "data", "context", "address"):
        variable = f"JOBD_{name.upper()}"
        # `jobctl context export` leaves a variable empty if the cluster has no such port.
        is_spare = not env.get(variable) and env.get(_OTHER_PORT.get(name, variable))
        if not (_names_cluster(given) or is_spare):
            given = given._replace(**{name: filled(variable, env.get(variable))})
    return given


def _choose(given: Given, env: Mapping[str, str]) -> Found:
    found = _at_place(given, env) if given.url or given.address else _by_name(given, env)
    token = found.token
    if token and token != token.strip():  # a file or a shell left something around it
        token = token.strip()
    if token and not (token.isascii() and token.isprintable()):
        raise Unauthenticated(
            "this is not a JobD token: it contains invalid characters",
            remedy="Use the token exactly as `jobctl token create` printed it.",
        )
    return found._replace(token=token)


def _at_place(given: Given, env: Mapping[str, str]) -> Found:
    urls = urls_of(given.url) if given.url else ()
    addresses = tuple(map(port_address, urls_of(given.address))) if given.address else ()
    named = Found(GIVEN, urls, given.token, "", addresses)
    is_secure = any(url.startswith("https://") for url in named.places)
    ca = filled("JOBD_CA", env.get("JOBD_CA")) if is_secure else ""
    is_complete = urls and given.token and (ca or not is_secure)
    known = named if is_complete else _known_as(named, given, env) or named
    token = given.token or known.token
    if isinstance(token, LocalToken):  # `localhost` may also mean ::1, where anyone could listen
        urls, addresses = tuple(map(_numeric, urls)), tuple(map(_numeric, addresses))
    return Found(GIVEN, urls or known.urls, token, ca or known.ca, addresses)


def _by_name(given: Given, env: Mapping[str, str]) -> Found:
    if given.data:
        if (node := node_in(Path(given.data))) is None:
            cause, remedy = absence(given.data)
            raise ActorUnavailable(cause, maybe_executed=False, remedy=remedy)
        return _of_node(node, given.token)
    current, contexts = read_contexts(env)
    if (name := given.context or current) != LOCAL:
        return _of_context(context_named(contexts, name), given.token)
    for node in local_nodes(env, strict=True):
        return _of_node(node, given.token)
    if given.token:
        raise ActorUnavailable(
            "a token was given without the node that it is for",
            maybe_executed=False,
            remedy=f"Also set JOBD_URL, for example to {DEFAULT_URL}.",
        )
    return Found(DEFAULT, (DEFAULT_URL,), None, "", (DEFAULT_ADDRESS,))


def _known_as(named: Found, given: Given, env: Mapping[str, str]) -> Found | None:
    """Return the local node or the context that has one of the named places."""
    places, hosts = set(map(_numeric, named.places)), set(map(host_of, named.addresses))
    for known in _known_clusters(given.data or env.get("JOBD_DATA"), env):
        with suppress(InvalidInput):  # another cluster's context may be broken
            if not places.isdisjoint(map(_numeric, known.places)):
                return known
        # An added context has no addresses. Another cluster on its host would reject the token.
        shared = hosts.intersection(map(host_of, known.urls))
        if given.token and not known.addresses and not all(map(is_loopback, shared)):
            return known
    return None


def _known_clusters(data: str | None, env: Mapping[str, str]) -> Iterator[Found]:
    if data and (node := node_in(Path(data))):
        yield _of_node(node)
    yield from map(_of_node, local_nodes(env))
    yield from map(_of_context, saved_contexts(env))


def _numeric(place: str) -> str:
    return place.replace("localhost", "127.0.0.1", 1) if host_of(place) == "localhost" else place


def _of_node(node: LocalNode, token: str | None = None) -> Found:
    urls, addresses = (
        urls_of(text) if (text := node.note.get(key)) else () for key in ("url", "cluster")
    )
    own = LocalToken(token, node.data) if token else node.token
    return Found(node.data, urls, own, "", addresses)


def _of_context(context: Context, token: str | None = None) -> Found:
    source = f"context {context.name}"
    return Found(source, context.urls, token or context.token, context.ca, context.addresses)
