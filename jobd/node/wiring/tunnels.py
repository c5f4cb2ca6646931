"""Connect a node's tunnels to its other nodes, and to the far end of each kind of target."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path

from actors import addresses
from actors.backends.machine.listeners import ProcListeners, network_id
from actors.backends.spool.spool import directory_name
from actors.core.cluster.peers import Peers
from actors.core.server.stopping import Served
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import Held
from actors.core.tunnel import ActorDoor, Port, ServerPort, Shell, Target
from actors.execution.supervisor_link import SupervisorLink
from actors.model.used_image import UsedImage
from actors.runners.job_supervisor.client import connect_shell
from actors.runtime import LoopHost
from jobd.api.gateway.gateway import Gateway
from jobd.node.wiring.actors import PinnedActors
from jobd.system.bound_address import from_this_machine
from jobd.tunnel.crossings import Crossings
from jobd.tunnel.job_actors import JobActors
from jobd.tunnel.job_ports import JobPorts
from jobd.tunnel.job_shells import JobShells
from jobd.tunnel.server_ports import ServerPorts
from jobd.tunnel.tunnels import FarEnd, Tunnels


def open_tunnels(
    actors: PinnedActors,
    host: LoopHost,
    view: View,
    peers: Peers,
    bound: Mapping[str, str],
    gateway: Callable[[], Gateway],
    served: Mapping[str, Served],
    data: Path,
) -> Tunnels:
    """Return the tunnels of a node. `bound` will have the addresses of its listeners."""

    async def wait_revision(after: int, timeout_s: float) -> int:
        return await gateway().wait_revision(after, timeout_s)

    def monotonic_ms() -> int:
        return int(host.clock.monotonic_s() * 1000)

    ports = job_ports(actors, view)
    servers = ServerPorts(ports, served, monotonic_ms)
    shells = JobShells(
        view,
        lambda directory, request: connect_shell(data / directory, request),
        served,
        monotonic_ms,
    )
    far_ends: dict[type[Target], FarEnd] = {
        ActorDoor: job_actors(data).connect,
        Port: ports.connect,
        ServerPort: servers.connect,
        Shell: shells.connect,
    }
    crossings = Crossings(host, view, peers, network_id(), lambda: from_this_machine(bound["http"]))
    return Tunnels(view, peers, crossings, far_ends, wait_revision)


def job_actors(data: Path) -> JobActors:
    """Return what reaches the actors that are jobs of this node."""
    spool = data / JOB_TYPES["python"].directory / "spool"
    return JobActors(lambda attempt: spool / directory_name(attempt))


def job_ports(actors: PinnedActors, view: View) -> JobPorts:
    """Return what connects to the ports of this node's jobs."""
    return JobPorts(view, ProcListeners(), partial(_held_container, actors))


def running_image(actors: PinnedActors, attempt: str) -> UsedImage | None:
    """Return the image of an attempt whose container has started on this node."""
    held = _held_container(actors, attempt)
    return held.container.image if held and held.container else None


def _held_container(actors: PinnedActors, attempt: str) -> Held | None:
    link = addresses.supervisor("container")
    return actors.get(link, SupervisorLink).held(attempt) if link in actors else None
