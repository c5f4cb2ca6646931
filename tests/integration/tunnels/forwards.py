"""Jobs that listen on a port, and connections to them through `jobctl`'s own forwarder."""

from __future__ import annotations

import hashlib
import socket
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

from jobd.cli.base.client import Client
from jobd.cli.base.tunnels import forwarding
from jobd.client.endpoints import Ops
from jobd.dev.free_port import free_port
from jobd.discovery.choice import Given, discover
from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.tunnels import server
from tests.support.jobctl import Jobctl


class Listening(NamedTuple):
    job: str
    port: int


def start_server(node: NodeProcess, host: str = "127.0.0.1", **spec: object) -> Listening:
    job = node.submit(cmd=sys.executable, args=["-IS", server.__file__, "0", host], **spec)
    return Listening(job, int(until(lambda: node.logs(job))[0]["text"]))


def client_of(node: NodeProcess, token: str = "") -> Client:
    environment = {"JOBD_URL": node.url, "JOBD_TOKEN": token or node.token}
    return Client(lambda: discover(Given(), environment))


class Forwarded(NamedTuple):
    """A local port that leads to `server.py`."""

    port: int

    def connect(self, command: str = "echo") -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.port), timeout=60)
        connection.sendall(f"{command}\n".encode())
        return connection

    def works(self) -> bool:
        try:
            with self.connect() as connection:
                return echoes(connection)
        except ConnectionError:
            return False

    def check_transfers(self) -> None:
        """Check both directions, each with more than all buffers hold, and a half-close."""
        with self.connect("download 20") as connection:
            assert read_all(connection) == server.BLOCK * 20
        with self.connect("digest") as connection:
            connection.sendall(server.BLOCK * 20)
            connection.shutdown(socket.SHUT_WR)
            assert read_all(connection) == hashlib.sha256(server.BLOCK * 20).digest()


@contextmanager
def forwarded(client: Client, to: Listening) -> Iterator[Forwarded]:
    listener = socket.create_server(("127.0.0.1", 0))
    local = Forwarded(listener.getsockname()[1])
    with forwarding(client, listener, Ops.forward_port(to.job, to.port)):
        yield local


def echoes(connection: socket.socket) -> bool:
    connection.sendall(b"x")
    return connection.recv(1) == b"x"


def read_all(connection: socket.socket) -> bytes:
    with connection.makefile("rb") as file:
        return file.read()


def complaint(capfd, local: Forwarded) -> str:
    """Return what `jobctl` says about a connection that fails."""
    capfd.readouterr()
    assert not local.works()
    return until(lambda: capfd.readouterr().err)


def on_machine(node, machine):
    lowered = {"cloud": {"TUNNEL_TICKET_S": 4}, "twin": {"TUNNELS": 8}}.get(node.data.name, {})
    return node.lower(**lowered).patch(
        f"from jobd.node.wiring import tunnels; tunnels.network_id = lambda: {machine!r}"
    )


@contextmanager
def voter_and_worker(folder, *flags, environment=None):
    """Yield `cloud`, which has a public listener, and `pc`, which accepts no connections."""
    with ExitStack() as stack:
        cloud = on_machine(public_node(folder / "cloud"), "cloud")
        stack.callback(cloud.end)
        cloud.start()
        invite = Jobctl(cloud.data)("invite", "--node", code=0).text.strip()
        own = ("--name=pc", f"--http=127.0.0.1:{free_port()}", "--join", invite)
        pc = on_machine(NodeProcess(folder / "pc", *flags, *own), "pc")
        pc.environment |= environment or {}
        stack.callback(pc.end)
        yield cloud, pc.start()
