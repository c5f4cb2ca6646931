"""A door on a real port in a thread of its own, over a node in memory."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from actors import addresses
from actors.errors import Unauthenticated
from actors.runtime import LoopHost, Principal
from actors.runtime.codec.hello import Hello
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.link.link import Link
from jobd.api.base.message import ApiRequest
from jobd.api.routing.principal import authenticate
from jobd.node.http import build_app
from jobd.node.serving.door import ApiDoor
from tests.unit.http.facade import Facade
from tests.unit.memory.node import MemoryNode
from tests.unit.memory.thread import NodeThread

only_zeromq = pytest.mark.parametrize("door", ["zeromq"], indirect=True)
only_http = pytest.mark.parametrize("door", ["http"], indirect=True)


class Door(NodeThread):
    """The node's door; another node of the cluster may be `serving`."""

    def __init__(self) -> None:
        super().__init__()
        self.serving: MemoryNode = self.node
        self._incarnation = 0
        self.serve(0)

    def serve(self, port: int) -> None:
        """Be a new process of the node."""
        self._incarnation += 1
        self.wait(self._serve(port))

    async def _serve(self, port: int) -> None:
        self.host = LoopHost()
        self.host.spawn(
            lambda: ApiDoor(self.serving.gateway, self.node.clock.now_ms), addresses.API
        )
        vocabulary = Vocabulary((ApiRequest,))
        vocabulary.expose(ApiRequest, "")
        self.link = Link(
            self.host,
            f"tcp://127.0.0.1:{port or '*'}",
            node="n1",
            incarnation=self._incarnation,
            vocabulary=vocabulary,
            admit=self._admit,
        )
        self.address = self.link.endpoint.removeprefix("tcp://")

    def _admit(self, hello: Hello) -> Principal:
        found = authenticate(self.serving.state, f"Bearer {hello.token}", self.node.clock.time_ms)
        if found is None:
            raise Unauthenticated("no such token")
        return Principal(found.token_id, frozenset(found.scopes))

    def stop_serving(self) -> None:
        self.wait(self._stop_serving())

    async def _stop_serving(self) -> None:
        self.link.close()
        await self.host.shutdown()

    def restart(self) -> None:
        """End, and start over at the same port."""
        self.stop_serving()
        self.serve(int(self.address.rpartition(":")[2]))

    def close(self) -> None:
        self.stop_serving()
        super().close()


class HttpDoor(Facade):
    """The same over HTTP."""

    serving: MemoryNode | None = None

    def serve(self, port: int) -> None:
        gateway = (self.serving or self.node).gateway
        self.serve_app(build_app(gateway, clock=self.node.clock.now_ms), port)
        self.address = self.url

    def restart(self) -> None:
        self.stop_serving()
        self.serve(self.port)


@contextmanager
def served_door(transport: str = "zeromq") -> Iterator[Door]:
    door = HttpDoor() if transport == "http" else Door()
    try:
        yield door
    finally:
        door.close()
