"""Open the tunnels to actors' jobs. They need a URL, even if a client uses cluster ports."""

from __future__ import annotations

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from actors.errors import ConfigError
from actors.user.resumable import Pipe
from jobd.client import Client
from jobd.client.endpoints import Ops
from jobd.client.failover import Nodes
from jobd.client.tunnels import open_tunnel
from jobd.discovery.choice import GIVEN, Found, Given, discover
from jobd.discovery.places import host_of
from jobd.discovery.this_machine import is_loopback
from jobd.system.bound_address import from_this_machine
from jobd.transport.keys import place_of
from jobd.transport.own_threads import requests
from jobd.tunnel.ends import End


class ActorTunnels:
    """The tunnels to a client's cluster."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._nodes: Nodes | None = None  # that have opened the last tunnel

    @asynccontextmanager
    async def open(self, job_id: str) -> AsyncIterator[Pipe]:
        """Give a connection to an actor's job. Raises JobdError, also later on."""
        nodes, self._nodes = self._nodes, None  # a node may restart with another port
        if nodes is None:
            found = await requests.run(self._with_urls)
            nodes = Nodes(lambda: found)
        async with open_tunnel(nodes, Ops.forward_actor(job_id)) as end:
            self._nodes = nodes
            yield _Bytes(end)

    def _with_urls(self) -> Found:
        nodes = self._client._runner.nodes
        found = nodes.found._replace(token=nodes.token)
        if found.urls:
            return found._replace(addresses=())
        place = place_of(nodes.cluster_port)
        if is_loopback(host_of(place)):
            own = self._client.status().node
            bound = next(each for each in self._client.list_nodes() if each.id == own).addresses
            return Found(GIVEN, (f"http://{from_this_machine(bound['http'])}",), found.token)
        if os.environ.get("JOBD_URL") and os.environ.get("JOBD_ADDRESS") in found.addresses:
            return discover(Given(os.environ["JOBD_URL"], found.token), os.environ)
        raise ConfigError(
            f"calls to an actor that is a job need the URL of the node at {place}",
            remedy="Use `jobctl login`, or set JOBD_URL beside JOBD_ADDRESS.",
        )


class _Bytes:
    """Implements `Pipe`."""

    def __init__(self, end: End) -> None:
        self._end = end

    async def receive(self) -> bytes:
        message = await self._end.receive()
        return message if isinstance(message, bytes) else b""

    async def send(self, data: bytes) -> None:
        await self._end.send(data)
