"""Run the readiness probes of this node's servers."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from actors import addresses
from actors.core.server.stopping import Served
from actors.core.store.view import View
from actors.execution.servers import Probed
from actors.runtime import LoopHost
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.tunnels import job_ports
from jobd.tunnel.server_ports import probe


def server_probe(actors: PinnedActors, host: LoopHost, view: View) -> Callable[[Served], None]:
    """Return the function that starts a probe, whose result goes to the servers' actor."""
    ports = job_ports(actors, view)
    probes: dict[str, asyncio.Task[None]] = {}

    async def ask(server: Served) -> None:
        try:
            problem = await probe(ports, server)
        finally:
            del probes[server.attempt]
        is_preparing = server.spec.type == "container" and ports.is_preparing(server.attempt)
        host.tell(addresses.SERVERS, Probed(server.attempt, problem, is_preparing))

    def start_probe(server: Served) -> None:
        if server.attempt not in probes:
            probes[server.attempt] = asyncio.create_task(ask(server))

    return start_probe
