"""The connections between a node and its gateway on Ray."""

from __future__ import annotations

import asyncio
import socket
from contextlib import closing

import pytest

from actors.backends.ray_gateway import wire
from actors.backends.ray_gateway.wire import Broken, Channel, Watchdog, in_time
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import states


@pytest.mark.limits("RAY_SILENT_S")
def test_a_silent_connection(monkeypatch) -> None:
    async def scenario(address) -> None:
        with closing(Channel(*await asyncio.open_connection(*address))) as channel:
            with lowered(RAY_SILENT_S=0.02):
                with pytest.raises(Broken) as raised:
                    await in_time(channel.receive())
                assert states("RAY_SILENT_S", str(raised.value))
                await Watchdog(channel).run()
            with pytest.raises(Broken, match="closed"):
                await in_time(channel.receive())

    monkeypatch.setattr(wire, "PING_S", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        asyncio.run(scenario(silent.getsockname()))
