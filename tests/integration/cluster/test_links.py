"""Where a node looks for the others of its cluster."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager

import pytest

from actors.core.cluster.peers import Peers
from actors.core.store.state import State
from actors.model.epoch import Epoch, Member
from actors.runtime import LoopHost
from actors.runtime.codec.vocabulary import Vocabulary
from actors.runtime.link.link import Link
from jobd.dev.free_port import free_port
from jobd.node.config.cluster import ClusterSection
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.data.identities import Identities
from jobd.node.wiring.links import NodeLinks
from tests.integration.runtime.mesh_node import MeshNode
from tests.support.lone_group import alone
from tests.support.waiting import eventually

pytestmark = pytest.mark.thorough

SILENCE_S = 0.3


@asynccontextmanager
async def node_a(data, voters):
    """Yield the links and the port of a node whose voters have all moved."""
    moved = [Member(node, f"127.0.0.1:{free_port()}") for node in voters]
    epoch = Epoch(1, "c1", tuple(moved), len(moved) // 2 + 1)
    host = LoopHost()
    link = Link(host, "tcp://127.0.0.1:*", node="a", incarnation=1, vocabulary=Vocabulary([]))
    directory = NodeDirectory.open(data, new_id="a")
    directory.start(0)
    identities = Identities(directory, State(), alone("a"), pytest.fail)
    links = NodeLinks(host, State(), "a", lambda: epoch, SILENCE_S, identities, Peers("a"))
    try:
        yield links, link
    finally:
        links.close()
        link.close()
        directory.close()
        await host.shutdown()


def test_it_looks_where_the_configuration_says_also_once_its_only_link_is_gone(tmp_path) -> None:
    """All of a cluster have moved: one finds this node first, and is restarted then."""

    async def act() -> None:
        b, c = MeshNode("b"), MeshNode("c")
        async with node_a(tmp_path, voters="abc") as (links, link):
            links.open(link, ClusterSection(bootstrap_peers=(b.address,)))
            c.mesh.connect("a", link.endpoint.removeprefix("tcp://"))
            await eventually(lambda: links.is_linked("c"))
            await asyncio.sleep(2 * SILENCE_S)
            await c.close()
            await eventually(lambda: links.is_linked("b"))
        await b.close()

    asyncio.run(asyncio.wait_for(act(), 60))


def test_a_worker_looks_for_its_only_voter_but_not_at_an_unknown_key(tmp_path) -> None:
    async def act() -> None:
        b, stranger = MeshNode("b"), f"127.0.0.1:{free_port()}"
        async with node_a(tmp_path, voters="b") as (links, link):
            links.open(link, ClusterSection(bootstrap_peers=(b.address,)), [(stranger, b"k" * 32)])
            await eventually(lambda: links.is_linked("b"))
            assert [row.address for row in links.rows()] == [b.address]
        await b.close()

    asyncio.run(asyncio.wait_for(act(), 60))
