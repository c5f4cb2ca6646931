"""The clients of a node's cluster port, and their pending requests."""

from __future__ import annotations

import asyncio

import pytest

from actors.errors import Busy, JobdError
from actors.runtime.messages.signals import Ping
from tests.integration.runtime.test_broken_links import Proxy, behind
from tests.integration.runtime.test_clients import Cluster, run
from tests.unit.limits.reaching import states
from tests.waiting import eventually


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
