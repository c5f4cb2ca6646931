"""Choose and check the node's ports for a job. The CNI plugin that publishes them does neither."""

from __future__ import annotations

import errno
import socket
from collections.abc import Sequence
from contextlib import ExitStack
from ipaddress import ip_address
from typing import Final

from actors.backends.cri import messages as cri
from actors.backends.cri.client import Cri
from actors.core.supervisor.published_port import published_port
from actors.runners.job_supervisor.containers.cri.request import port_mappings
from actors.runners.job_supervisor.containers.engine import ATTEMPT_LABEL, OWNER_LABEL
from actors.runners.job_supervisor.containers.problems import NOT_STARTED, cannot

PORTS_LABEL: Final = "jobd.ports"  # of a sandbox: its job's `ports`, separated by spaces


def published_by(sandbox: cri.Sandbox) -> list[str]:
    """Return the ports that a sandbox publishes."""
    return [] if sandbox.is_stopped else sandbox.labels.get(PORTS_LABEL, "").split()


def with_free_ports(ports: Sequence[str], sandboxes: Sequence[cri.Sandbox]) -> tuple[str, ...]:
    """Return a job's `ports`, with a free port of the node for each that names none."""
    others = (port for each in sandboxes for port in published_by(each))
    taken = {published_port(port).port for port in (*ports, *others)}
    with ExitStack() as probes:  # they stay open, so that no port comes twice

        def complete(port: str) -> str:
            address, outside, _ = published_port(port)
            while not outside:
                free = str(
                    probes.enter_context(socket.create_server((address, 0))).getsockname()[1]
                )
                if free not in taken:
                    return f"{free}:{port}"
            return port

        return tuple(map(complete, ports))


def check_ports(client: Cri, ports: Sequence[str], sandboxes: Sequence[cri.Sandbox]) -> None:
    """Raise CannotStartError if a program or a job has one of these ports. Raises CriError."""
    wanted = port_mappings(ports)
    for index, port in enumerate(wanted):
        holders = [each for each in sandboxes if _publishes(each, port)]
        is_repeated = any(_overlap(port, other) for other in wanted[:index])
        if is_repeated or _is_bound(port) or not all(_release(client, each) for each in holders):
            raise cannot(NOT_STARTED, f"{port.host_ip}:{port.host_port}: address already in use")


def _publishes(sandbox: cri.Sandbox, port: cri.PortMapping) -> bool:
    return any(_overlap(port, other) for other in port_mappings(published_by(sandbox)))


def _overlap(one: cri.PortMapping, other: cri.PortMapping) -> bool:
    addresses = {ip_address(one.host_ip), ip_address(other.host_ip)}
    is_same_address = len(addresses) == 1 or any(each.is_unspecified for each in addresses)
    return is_same_address and (one.protocol, one.host_port) == (other.protocol, other.host_port)


def _release(client: Cri, sandbox: cri.Sandbox) -> bool:
    """Free the ports of a job whose container has exited, and return whether it had."""
    labels = {name: sandbox.labels.get(name, "") for name in (OWNER_LABEL, ATTEMPT_LABEL)}
    if [each.state for each in client.containers(labels)] != [cri.EXITED]:
        return not any(not each.is_stopped for each in client.sandboxes(labels))
    client.stop_sandbox(sandbox.id)
    return True


def _is_bound(port: cri.PortMapping) -> bool:
    is_udp = cri.PROTOCOLS[port.protocol] == "udp"
    with socket.socket(type=socket.SOCK_DGRAM if is_udp else socket.SOCK_STREAM) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, not is_udp)
        try:
            probe.bind((port.host_ip, port.host_port))
        except OSError as error:  # a node without root can't try the ports below 1024
            return error.errno == errno.EADDRINUSE
    return False
