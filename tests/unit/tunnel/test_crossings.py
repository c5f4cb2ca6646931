"""When a node sends tickets to another node."""

from __future__ import annotations

import asyncio

import pytest

from actors.core.cluster.peers import Peers
from actors.core.store.state import State
from actors.core.tunnel import Port
from actors.errors import AskTimeout, JobdError
from jobd.tunnel.crossings import Crossings


@pytest.mark.parametrize(("is_asleep", "tickets"), [(False, 100), (True, 16)])
def test_a_burst_of_tunnels_gets_its_tickets_a_few_at_a_time(is_asleep, tickets):
    waiting, counts = set(), []

    class Host:
        async def ask(self, _, ticket, timeout_s):
            waiting.add(ticket)
            await asyncio.sleep(0)
            counts.append(len(waiting))
            waiting.remove(ticket)
            if is_asleep:
                raise AskTimeout("no response")
            return "it can't connect"

    crossings = Crossings(Host(), State(), Peers("cloud"), "machine", str)

    async def open_one():
        with pytest.raises(JobdError, match="asleep" if is_asleep else "no place to meet"):
            async with crossings.leg_to("pc", "attempt", 1, Port(80), ("token a",)):
                pass

    async def run():
        await asyncio.gather(*(open_one() for _ in range(100)))

    asyncio.run(run())
    assert (len(counts), max(counts)) == (tickets, 16)
