"""Nodes of one process that connect to each other."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

from tests.integration.runtime.mesh_node import MeshNode
from tests.integration.runtime.proxy import Proxy
from tests.support.waiting import eventually


class Nodes:
    """Nodes of one process, closed in the end."""

    def __init__(self) -> None:
        self._made: list[MeshNode] = []
        self._proxies: list[Proxy] = []
        self._clients: list[Any] = []

    def node(self, name: str, incarnation: int = 1, **options: Any) -> MeshNode:
        made = MeshNode(name, incarnation, **options)
        self._made.append(made)
        return made

    async def pair(self, *, both: bool = True, **options: Any) -> tuple[MeshNode, MeshNode]:
        """Return two linked nodes, of which the first dials, or both."""
        a, b = self.node("a", **options), self.node("b", **options)
        a.mesh.connect("b", b.address)
        if both:
            b.mesh.connect("a", a.address)
        await linked(a, b)
        return a, b

    def proxy(self, to: MeshNode) -> Proxy:
        made = Proxy(to.link.endpoint)
        self._proxies.append(made)
        return made

    def adopt(self, client: Any) -> None:
        """Close a client in the end, before the nodes."""
        self._clients.append(client)

    async def end(self, node: MeshNode) -> None:
        self._made.remove(node)
        await node.close()

    async def close(self) -> None:
        for node in (*self._clients, *self._made):
            await node.close()
        for proxy in self._proxies:
            await proxy.close()
            while proxy.serves:  # a connection that came last may only be under way
                proxy.cut()
                await asyncio.sleep(0.01)


async def linked(a: MeshNode, b: MeshNode) -> None:
    await eventually(lambda: b.name in a.mesh.linked() and a.name in b.mesh.linked(), 20)


def run(scenario: Callable[[Nodes], Awaitable[None]]) -> None:
    @contextlib.asynccontextmanager
    async def nodes() -> AsyncIterator[Nodes]:
        made = Nodes()
        try:
            yield made
        finally:
            await made.close()

    async def main() -> None:
        async with nodes() as made:
            await asyncio.wait_for(scenario(made), 60)

    asyncio.run(main())
