"""The far end of a port: connect to an attempt's own listener, and never to any other.

The node and other programs listen on loopback too. A port counts as the job's only if one of its
processes holds the socket, or if its running container publishes the port. A program that a job
starts through a service, such as `docker run` in a command, isn't one of its processes.

The job supervisor reports a container's ports. Docker and Podman choose free ports themselves, and
the supervisor chooses them for containerd.

The check and the connection are two steps. If the job closes its port between them, a program that
takes the port over gets that one connection.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import ExitStack, asynccontextmanager
from ipaddress import ip_address
from typing import Final, Protocol

from actors import limits
from actors.core.store.view import View
from actors.core.supervisor.published_port import published_port
from actors.core.supervisor.supervisor_protocol import Held, RunningContainer
from actors.core.tunnel import Port
from actors.errors import Conflict, Forbidden, Unavailable
from actors.model import keys
from actors.model.spec import JobSpec
from jobd.tunnel.ends import End, SocketEnd

# Each address of loopback, with the addresses of the listeners that it may lead to.
_LOOPBACKS: Final = {
    "127.0.0.1": ("127.0.0.1", "0.0.0.0", "::"),  # noqa: S104 - of other sockets
    "::1": ("::1", "::"),
}


class Listeners(Protocol):
    """Finds TCP listeners. Both methods block. `container` is the attempt's container id, or ""."""

    def on_node(self, attempt: str, container: str, port: int) -> list[tuple[str, bool]]:
        """Return the address of each listener on a port, and whether the attempt holds it."""

    def in_container(self, attempt: str, container: str, port: int) -> list[str] | None:
        """Return the addresses of the listeners in a container's network, or None if unknown."""


class JobPorts:
    """`container` gives what the supervisor of containers reports about an attempt."""

    def __init__(
        self, view: View, listeners: Listeners, container: Callable[[str], Held | None]
    ) -> None:
        self._view = view
        self._listeners = listeners
        self._container = container

    @asynccontextmanager
    async def connect(self, attempt: str, port: Port) -> AsyncIterator[End]:
        """Give a connection to a port of an attempt on this node.

        Raises Unavailable while nothing listens, Forbidden for another program's port, and Conflict
        for a port that the container doesn't publish.
        """
        entry = self._view.get(keys.spec(keys.attempt_parts(attempt)[0]))
        if entry is None:
            raise Conflict("the job has been deleted")
        spec = entry.record
        if spec.type != "container":
            addresses = await self._on_loopback(attempt, "", port.number)
        elif spec.backend.get("network") == "host":
            addresses = await self._on_loopback(attempt, self._running(attempt).id, port.number)
        else:
            addresses = [await self._published(attempt, spec, port.number)]
        with SocketEnd(await _connected(addresses, port.number)) as end:
            yield end

    def is_preparing(self, attempt: str) -> bool:
        """Return whether an attempt's container has yet to start, as during a pull or a build."""
        held = self._container(attempt)
        return held is None or held.state == "registered"

    def _running(self, attempt: str) -> RunningContainer:
        held = self._container(attempt)
        if held is None or held.state != "running":  # its port may be anybody's
            raise Unavailable("the job's container is not running", remedy="Wait for it to start.")
        if held.container is None:
            raise Conflict(
                "the job's supervisor is from an earlier release and doesn't report ports",
                remedy="Run the job again: new attempts get the current supervisor.",
            )
        return held.container

    async def _on_loopback(self, attempt: str, container: str, port: int) -> list[tuple[str, int]]:
        """Return the addresses of loopback at which only the attempt listens on a port."""
        found = await asyncio.to_thread(self._listeners.on_node, attempt, container, port)
        addresses = [
            (host, port)
            for host, reached in _LOOPBACKS.items()
            if {is_own for address, is_own in found if address in reached} == {True}
        ]
        if addresses:
            return addresses
        if not found:
            raise _nothing_listens(port)
        if all(is_own for _, is_own in found):
            raise Conflict(
                f"the job listens on port {port} only at {found[0][0]}",
                remedy="Make it listen on 127.0.0.1.",
            )
        raise Forbidden(
            f"port {port} of the job's node belongs to another program, not to the job",
            remedy="Forward a port on which one of the job's own processes listens.",
        )

    async def _published(self, attempt: str, spec: JobSpec, port: int) -> tuple[str, int]:
        """Return where the attempt's container publishes one of its ports."""
        inside = f"{port}/tcp"
        if all(published_port(each).inside != inside for each in spec.backend.get("ports", ())):
            raise Conflict(
                f"the job's container doesn't publish the port {port}",
                remedy=f"Add `ports: [{port}]` to the job, or start it with --forward {port}.",
            )
        container = self._running(attempt)
        found = next(
            (each for each in map(published_port, container.ports) if each.inside == inside), None
        )
        if found is None:
            raise Conflict(
                f"the container engine has not published the port {port}",
                remedy="Give the job a network that can publish ports, such as `bridge`.",
            )
        # An engine's proxy accepts every connection, which would hide these two mistakes.
        addresses = await asyncio.to_thread(
            self._listeners.in_container, attempt, container.id, port
        )
        if addresses == []:
            raise _nothing_listens(port)
        if addresses and all(ip_address(each).is_loopback for each in addresses):
            raise Unavailable(
                f"the job listens on port {port} only at {addresses[0]} inside its container",
                remedy="Make it listen on 0.0.0.0.",
            )
        is_anywhere = ip_address(found.address).is_unspecified
        return "127.0.0.1" if is_anywhere else found.address, int(found.port)


async def _connected(addresses: list[tuple[str, int]], port: int) -> socket.socket:
    """Return a socket that is connected to the first address that works. Raises Unavailable."""
    trouble = _nothing_listens(port)
    for host, number in addresses:
        try:
            with ExitStack() as unless_connected:
                family = socket.AF_INET6 if ":" in host else socket.AF_INET
                connection = unless_connected.enter_context(socket.socket(family))
                connection.setblocking(False)
                connection.bind((host, 0))  # fails for the address of another host
                async with asyncio.timeout(limits.TUNNEL_TICKET_S):
                    await asyncio.get_running_loop().sock_connect(connection, (host, number))
                unless_connected.pop_all()
                return connection
        except ConnectionRefusedError:
            continue
        except OSError as error:
            why = error.strerror or "it accepts no connection"
            trouble = Unavailable(f"the job's port {port} is unreachable: {why}")
    raise trouble


def _nothing_listens(port: int) -> Unavailable:
    return Unavailable(
        f"nothing listens on the job's port {port}",
        remedy="Check the port number, or wait until the job's server has started.",
    )
