"""Supply a blocking or an asyncio client for the cluster that a function or a call has chosen."""

from __future__ import annotations

import os
from functools import lru_cache
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary, finalize

from actors.core.python.connection import CLUSTER
from actors.core.python.inlined import inlined
from actors.core.python.variables import WORKER
from jobd.client import Client

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop

    from jobd.client import AsyncClient

_blocking: Final[WeakKeyDictionary[object, Client]] = WeakKeyDictionary()
_awaited: Final[WeakKeyDictionary[Client, dict[AbstractEventLoop, AsyncClient]]] = (
    WeakKeyDictionary()
)


@lru_cache(maxsize=1)
def _shared_client(_pid: int, *_choice: str | None) -> Client:
    """Return the client of this process. A fork, or a change of the variables, gets a new one."""
    client = Client()
    finalize(client, client._runner.pool.close)  # earlier calls keep their client
    return client


def blocking_client(given: Client | AsyncClient | None) -> Client:
    """Return a client for the cluster of the given client, or else for that of `Client()`."""
    if given is None:
        if inlined.cluster is not None:
            raise TypeError("jobd.testing.inline() has no cluster to connect to")
        # In a worker, every client follows the token of the current call.
        token = None if WORKER in os.environ else os.environ.get("JOBD_TOKEN")
        return _shared_client(os.getpid(), token, *map(os.environ.get, CLUSTER))
    if not given._is_awaited:
        return given  # type: ignore[return-value]
    if given not in _blocking:
        _blocking[given] = Client._beside(given)
    return _blocking[given]


def async_client(client: Client, loop: AbstractEventLoop) -> AsyncClient:
    """Return the client whose connection all waits on a loop share."""
    from jobd.client import AsyncClient

    by_loop = _awaited.setdefault(client, {})
    if loop not in by_loop:
        for closed in [each for each in list(by_loop) if each.is_closed()]:
            by_loop.pop(closed, None)
        by_loop[loop] = AsyncClient._beside(client)
    return by_loop[loop]
