"""The clients of a node's cluster port, and their messages, requests, streams and watches."""

from __future__ import annotations

import asyncio
from functools import partial

import pytest

from actors import limits
from actors.errors import ActorUnavailable, Busy, JobdError, TooLarge
from actors.runtime import Invoke, SimHost
from actors.runtime.link import peers
from actors.runtime.messages.signals import Ping
from tests.integration.runtime.proxy import Proxy, behind
from tests.integration.runtime.tcp_cluster import Cluster, Echo, Numbers, Watcher, run
from tests.support.waiting import eventually
from tests.unit.limits.reaching import refused, refused_later, states
from tests.unit.runtime.messages import Count, Counter


@pytest.mark.limits(CLIENTS=1)
def test_clients() -> None:
    async def scenario(cluster: Cluster) -> None:
        _, first = await cluster.linked("a")
        with pytest.raises(JobdError) as raised:
            await cluster.client("b")[1].ready
        assert states("CLIENTS", raised.value.message)
        assert "close clients" in raised.value.remedy
        first.close()
        await eventually(lambda: not cluster.link.peers)
        await cluster.linked("c")

    run(scenario)


@pytest.mark.limits(ASKS_PER_PEER=2)
def test_pending_requests() -> None:
    async def scenario(cluster: Cluster) -> None:
        proxy = Proxy(cluster.link.endpoint)
        host, _ = await behind(cluster, proxy, "a")
        proxy.hold()
        *pending, further = [host.ask("jobd://n1/porter", Ping()) for _ in range(3)]
        with pytest.raises(Busy) as raised:
            await further
        assert states("ASKS_PER_PEER", raised.value.message)
        proxy.let_go()
        await asyncio.gather(*pending)
        await host.ask("jobd://n1/porter", Ping())
        await proxy.close()

    run(scenario)


@pytest.mark.limits(STREAMS_PER_PEER=2)
def test_open_streams() -> None:
    async def scenario(cluster: Cluster) -> None:
        host, _ = await cluster.linked("a")
        open_stream = partial(host.stream, "jobd://n1/producer", Numbers(1000), credit_items=1)
        first, _ = open_stream(), open_stream()
        (await refused_later("STREAMS_PER_PEER", anext(open_stream()))).advises("close")
        assert await host.ask("jobd://n1/porter", Count()) == 1
        first.close()
        await anext(open_stream())

    run(scenario)


@pytest.mark.limits(WATCHES_PER_PEER=1)
def test_watches() -> None:
    async def scenario(cluster: Cluster) -> None:
        host, _ = await cluster.linked("a")
        first, further, later = map(Watcher, ["jobd://n1/producer"] + 2 * ["jobd://n1/porter"])
        host.spawn(lambda: first, "jobd://a/first")
        host.spawn(lambda: further, "jobd://a/further")
        await eventually(lambda: further.got)
        assert states("WATCHES_PER_PEER", further.got[0].reason)
        await cluster.host.stop("/producer")
        await eventually(lambda: first.got)
        host.spawn(lambda: later, "jobd://a/later")
        await eventually(lambda: cluster.link.peers["a"].watched)
        await cluster.host.stop("/porter")
        await eventually(lambda: later.got)
        assert later.got[0].reason == first.got[0].reason

    run(scenario)


@pytest.mark.limits("ENVELOPE_BYTES")
def test_the_size_of_a_call() -> None:
    async def scenario(cluster: Cluster) -> None:
        host, _ = await cluster.linked("a")
        cluster.host.spawn(Echo, "/echo")
        text = "x" * (limits.ENVELOPE_BYTES // 2)
        with pytest.raises(TooLarge, match=f"the limit is {len(text)}") as raised:
            await host.ask("jobd://n1/echo", Invoke("size", (text,)))
        assert "as bytes" in raised.value.remedy
        assert await host.ask("jobd://n1/echo", Invoke("size", (text.encode(),))) == len(text)

    run(scenario)


@pytest.mark.limits("ENVELOPE_DEPTH")
@pytest.mark.parametrize("inner", ["", "x" * 100_000], ids=["small", "large"])
def test_the_depth_of_a_call(inner) -> None:
    async def scenario(cluster: Cluster) -> None:
        host, _ = await cluster.linked("a")
        cluster.host.spawn(Echo, "/echo")
        deepest = inner
        for _ in range(limits.ENVELOPE_DEPTH - 3):  # the call, its arguments and the text count too
            deepest = [deepest]
        with pytest.raises((TypeError, JobdError)) as raised:
            await host.ask("jobd://n1/echo", Invoke("size", ([deepest],)))
        assert states("ENVELOPE_DEPTH", str(raised.value))
        assert await host.ask("jobd://n1/echo", Invoke("size", (deepest,))) == 1

    run(scenario)


@pytest.mark.slow
@pytest.mark.limits("DEDUP_ANSWER_BYTES", "DEDUP_IDS_PER_PEER")
@pytest.mark.parametrize("window", [{"answer_bytes": 1}, {"size": 1}], ids=str)
def test_a_repeat_whose_response_is_forgotten(monkeypatch, window) -> None:
    async def scenario(cluster: Cluster) -> None:
        proxy = Proxy(cluster.link.endpoint)
        host, _ = await behind(cluster, proxy, "a")
        proxy.hold_answers()
        asked = [host.ask("jobd://n1/porter", Count()) for _ in range(2)]
        await eventually(lambda: cluster.porter.sum == 2)
        proxy.cut()
        proxy.let_go()
        with pytest.raises(ActorUnavailable, match="no longer stored") as raised:
            await asked[0]
        assert raised.value.maybe_executed
        assert await host.ask("jobd://n1/porter", Count()) == 3
        await proxy.close()

    monkeypatch.setattr(peers, "DedupWindow", partial(peers.DedupWindow, **window))
    run(scenario)


@pytest.mark.slow
@pytest.mark.limits(DEDUP_LOST_S=0, DEDUP_LOST_IDS=2)
def test_a_process_that_stays_away_keeps_only_its_last_responses() -> None:
    async def scenario(cluster: Cluster) -> None:
        host, link = await cluster.linked("a")
        for _ in range(10):
            await host.ask("jobd://n1/porter", Count())
        _, window = cluster.link.outbound.peers.remembered["a"]
        await asyncio.sleep(1.5 * limits.HEARTBEAT_S)
        numbers = list(window._known)
        assert len(numbers) == 10
        link.close()
        await eventually(lambda: window.admit(numbers[0]) == "expired")
        verdicts = [type(window.admit(number)) for number in numbers]
        assert verdicts == [str] * 8 + [bytes] * 2

    run(scenario)


@pytest.mark.limits(MAILBOX_MESSAGES=2)
def test_a_mailbox() -> None:
    class Small(Counter):
        mailbox_limit = limits.MAILBOX_MESSAGES

    host = SimHost(1)
    host.spawn(Small, "/small")
    *_, further = [host.ask("/small", Count()) for _ in range(3)]
    host.run_for(1)
    refused("MAILBOX_MESSAGES", further.get).advises("try again")
    assert host.call("/small", Count()) == 3
