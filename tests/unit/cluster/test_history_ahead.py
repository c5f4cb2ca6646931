"""After a crash, a node's history may be ahead of its log. The node catches up, and keeps it."""

import asyncio
from contextlib import closing

import pytest

from actors import addresses
from actors.backends.history.file import HistoryFile
from actors.backends.history.store import HistoryStore
from actors.core.history.history import Batch, Position
from actors.core.history.history_port import CatchUp, Stored, Where
from actors.history.recorder import History
from tests.unit.cluster.doors import run

pytestmark = pytest.mark.slow


class Port:
    """A real history, without a process of its own."""

    def __init__(self, node, directory, revision):
        self._host = node.host
        self.store = HistoryStore(HistoryFile(directory), keep_days=1, parquet=False)
        self.store.write(Batch(Position(), Position(revision), ()))
        node.host.spawn(
            lambda: History(node.state, self, None, donors=lambda: ()), addresses.HISTORY
        )
        self.recorder = node.host.cells[addresses.HISTORY].actor

    def send(self, message):
        if isinstance(message, Where):
            position = self.store.position(message.revision)
        else:
            position = self.store.write(message.batch)
        self._host.tell(addresses.HISTORY, Stored(position))

    async def until_recorded(self):
        await self._host.ask(addresses.HISTORY, CatchUp())
        async with asyncio.timeout(20):
            while not self.recorder.recorded:
                await asyncio.sleep(0.005)


async def fall_behind(a, b):
    b.replica.lags = True
    for key in ("one", "two", "three"):
        await a.submit(key)


def test_a_history_that_is_ahead_of_the_log_is_kept(tmp_path):
    async def scenario(a, b):
        await fall_behind(a, b)
        port = Port(b, tmp_path, a.state.revision + 1)
        with closing(port.store):
            await port.until_recorded()
        assert not list(tmp_path.glob("*aside*"))
        assert port.recorder.recorded == a.state.revision + 1

    run(scenario)


def test_a_node_that_cannot_catch_up_keeps_its_history_and_serves_it(tmp_path):
    async def scenario(a, b):
        await fall_behind(a, b)
        b.replica.is_deaf = True
        with closing(Port(b, tmp_path, a.state.revision + 1).store):
            for _ in range(2):
                await b.host.ask(addresses.HISTORY, CatchUp(), timeout_s=20)
        assert not list(tmp_path.glob("*aside*"))

    run(scenario)


def test_a_history_that_is_ahead_of_the_whole_cluster_is_moved_aside(tmp_path):
    async def scenario(a, b):
        await fall_behind(a, b)
        port = Port(b, tmp_path, a.state.revision + 2)
        with closing(port.store):
            await port.until_recorded()
        assert list(tmp_path.glob("*aside*"))

    run(scenario)
