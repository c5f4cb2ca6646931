"""A node sends no ticket that a node of an earlier release couldn't read."""

from __future__ import annotations

import asyncio

import pytest

from actors.core.cluster.peers import Peers
from actors.core.store.state import State
from actors.core.tunnel import Port
from actors.errors import Conflict
from jobd.tunnel.crossings import Crossings


def test_tunnels_between_nodes_wait_for_the_upgrade_of_all_nodes():
    async def run():
        crossings = Crossings(None, State(), Peers("cloud"), "machine", str)
        async with crossings.leg_to("pc", "attempt", 1, Port(80)):
            pass

    with pytest.raises(Conflict, match="an older version without tunnels"):
        asyncio.run(run())
