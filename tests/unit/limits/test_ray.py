"""The connections between a node and its gateway on Ray."""

from __future__ import annotations

import asyncio
import fcntl
import os
import socket
import time
from contextlib import closing

import pytest

from actors import limits
from actors.runners.ray_gateway import wire
from actors.runners.ray_gateway.wire import Broken, Channel, in_time
from actors.runners.ray_gateway.worker.datasets import make_room
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import states


@pytest.mark.limits("RAY_SILENT_S")
def test_a_silent_connection(monkeypatch) -> None:
    async def scenario(address) -> None:
        reader, writer = await asyncio.open_connection(*address)
        with closing(writer):
            channel = Channel(reader, writer)
            with lowered(RAY_SILENT_S=0.02):
                with pytest.raises(Broken) as raised:
                    await in_time(channel.receive())
                assert states("RAY_SILENT_S", str(raised.value))
                await channel.watch()
            with pytest.raises(Broken, match="closed"):
                await in_time(channel.receive())

    monkeypatch.setattr(wire, "PING_S", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        asyncio.run(scenario(silent.getsockname()))


@pytest.mark.limits("RAY_DATASET_KEEP_S", RAY_GATEWAY_FREE_BYTES=0)
def test_a_worker_deletes_old_datasets_and_makes_room_but_keeps_those_in_use(tmp_path):
    def kept():
        return {each.parent.name for each in tmp_path.glob("*/files")}

    for name in ("old", "new", "used"):
        (tmp_path / name / "files").mkdir(parents=True)
    os.utime(tmp_path / "old", (0, time.time() - limits.RAY_DATASET_KEEP_S - 1))
    fcntl.flock(used := os.open(tmp_path / "used", os.O_RDONLY), fcntl.LOCK_SH)
    make_room(tmp_path, 1)
    assert kept() == {"new", "used"}
    with pytest.raises(OSError, match="no room for a dataset"):
        make_room(tmp_path, 2**60)
    os.close(used)
    assert kept() == {"used"}
