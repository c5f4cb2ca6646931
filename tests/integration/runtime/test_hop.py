"""Requests between two nodes that have no link, forwarded by a third node."""

from __future__ import annotations

from contextlib import aclosing

import pytest

from actors import limits
from actors.errors import ActorUnavailable, Busy, DeadLetter
from actors.runtime import Invoke
from tests.integration.runtime.local_mesh import linked, run
from tests.integration.runtime.tcp_cluster import Numbers
from tests.support.waiting import eventually
from tests.unit.runtime.messages import Count

pytestmark = pytest.mark.quick

MIB = 1024 * 1024


async def hidden(nodes):
    """Return a laptop, a cloud node and a PC. Only the cloud node has links to both others."""
    cloud = nodes.node("cloud")
    laptop, pc = nodes.node("laptop", through="cloud"), nodes.node("pc", through="cloud")
    for node in (laptop, pc):
        node.mesh.connect("cloud", cloud.address)
        await linked(node, cloud)
    return laptop, cloud, pc


def is_idle(cloud):
    return not any(peer.forwarded or peer.outlets for peer in cloud.link.peers.values())


def test_responses_errors_and_blobs_come_back_through_the_third_node():
    async def scenario(nodes):
        laptop, cloud, pc = await hidden(nodes)
        assert await laptop.host.ask("jobd://pc/counter", Count()) == 1
        assert await pc.host.ask("jobd://laptop/counter", Count()) == 1
        assert await cloud.host.ask("/counter", Count()) == 1
        blob = bytes(range(256)) * 8192
        assert await laptop.host.ask("jobd://pc/echo", Invoke("any", (blob,))) == blob
        with pytest.raises(DeadLetter):
            await laptop.host.ask("jobd://pc/nobody", Count())
        assert is_idle(cloud)

    run(scenario)


def test_a_tell_is_not_forwarded():
    async def scenario(nodes):
        laptop, _, _ = await hidden(nodes)
        laptop.host.tell("jobd://pc/counter", Count())
        assert await laptop.host.ask("jobd://pc/counter", Count()) == 1

    run(scenario)


@pytest.mark.parametrize(("count", "size"), [(2000, 0), (20, MIB)])
def test_a_stream_arrives_whole(count, size):
    async def scenario(nodes):
        laptop, cloud, _ = await hidden(nodes)
        items = [
            each async for each in laptop.host.stream("jobd://pc/producer", Numbers(count, size))
        ]
        direct = [
            each async for each in cloud.host.stream("jobd://pc/producer", Numbers(count, size))
        ]
        assert len(items) == count
        assert items == direct
        assert is_idle(cloud)

    run(scenario)


def test_the_reader_paces_the_producer_and_can_close_the_stream():
    async def scenario(nodes):
        laptop, cloud, pc = await hidden(nodes)
        producer = pc.host.cells["/producer"].actor
        stream = laptop.host.stream("jobd://pc/producer", Numbers(10_000), credit_items=8)
        async with aclosing(stream):
            assert await anext(stream) == 0
            await laptop.host.ask("jobd://pc/counter", Count())
            assert producer.sent == 8
        await eventually(lambda: not pc.link.peers["cloud"].outlets)
        assert is_idle(cloud)

    run(scenario)


def test_a_stream_fails_when_its_node_is_lost():
    async def scenario(nodes):
        laptop, cloud, pc = await hidden(nodes)
        stream = laptop.host.stream("jobd://pc/producer", Numbers(10_000), credit_items=8)
        await anext(stream)
        pc.link.close()
        with pytest.raises(ActorUnavailable):
            async for _ in stream:
                pass
        assert is_idle(cloud)

    run(scenario)


def test_a_request_makes_only_one_hop():
    async def scenario(nodes):
        a, b = nodes.node("a", through="b"), nodes.node("b", through="c")
        c, d = nodes.node("c"), nodes.node("d")
        for one, other in ((a, b), (b, c), (c, d)):
            one.mesh.connect(other.name, other.address)
            await linked(one, other)
        assert await b.host.ask("jobd://d/counter", Count()) == 1
        with pytest.raises(ActorUnavailable, match="no link to the node d") as raised:
            await a.host.ask("jobd://d/counter", Count())
        assert not raised.value.maybe_executed

    run(scenario)


def test_forwarded_requests_are_bounded_until_their_sender_is_gone(monkeypatch):
    monkeypatch.setattr(limits, "ASKS_PER_PEER", 1)

    async def scenario(nodes):
        laptop, cloud, _ = await hidden(nodes)
        stream = laptop.host.stream("jobd://pc/producer", Numbers(10_000), credit_items=8)
        await anext(stream)
        with pytest.raises(Busy, match="forwarded requests"):
            await laptop.host.ask("jobd://pc/counter", Count())
        laptop.link.close()
        await eventually(lambda: is_idle(cloud))

    run(scenario)
