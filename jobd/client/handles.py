"""Get handles to users' actors. Handles belong to the process (`import actors`), not a client."""

from __future__ import annotations

import threading
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from actors.errors import ActorUnavailable, ConfigError, NotFound
from jobd.client.job_context import worker_token
from jobd.discovery import may_go
from jobd.transport.connection import probe
from jobd.transport.keys import curve_for, place_of

if TYPE_CHECKING:
    from actors import ActorHandle


NAMESPACE = "default"
_TIMEOUT_S: Final = 10.0


def connect_actors(client: Any) -> None:
    """Choose a client's cluster, and link this process to one of its nodes."""
    choose_cluster(client)
    _link(client._runner.nodes.cluster_port, client.token)


def _link(address: str, token: str) -> None:
    """Link this process to a node, unless it has a link: a process has one.

    It is recreated whenever it breaks, so each hello asks whether the token may still go there.
    """
    from actors.user.process import process

    if process().connection is None:
        probe(address, token)
        place = place_of(address)
        process().connect(
            f"tcp://{address}",
            lambda: str(token) if may_go(token, place) else None,
            _TIMEOUT_S,
            curve_for(address) or "",
        )
        if token == worker_token():
            process().renew = process().renew or _WorkerLink(address, token).renew


class _WorkerLink:
    """The link of a reused worker. Its token ends with each call, while its handles may stay."""

    def __init__(self, address: str, token: str) -> None:
        self._address = address
        self._token = token
        self._lock = threading.Lock()

    def renew(self) -> None:
        """Connect again if another call has begun."""
        from actors.user.process import process

        with self._lock:
            token = worker_token()
            if token and token != self._token:
                process().close_link()
                _link(self._address, token)
                self._token = token


def choose_cluster(client: object) -> None:
    """Send the jobs of this process's actors to a client's cluster, unless one is chosen."""
    from actors.user.cluster import Choice

    if Choice.chosen is None:
        Choice.chosen = client


def find_actor(client: Any, name: str, namespace: str) -> ActorHandle:
    """Return the actor of a name. Only a job is found without a cluster port. Raises NotFound."""
    from actors.user.verbs import get_actor

    try:
        connect_actors(client)
    except (ActorUnavailable, ConfigError) as error:
        with suppress(NotFound):
            return get_actor(name, namespace=namespace)
        raise error from None
    return get_actor(name, namespace=namespace)
