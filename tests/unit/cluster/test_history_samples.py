"""An idle node collects its samples, so that it doesn't keep its history process running."""

from contextlib import closing

import pytest

from actors import addresses
from actors.backends.history.file import HistoryFile
from actors.backends.history.store import HistoryStore
from actors.core.history.history import NodeSample
from actors.core.history.history_port import Stored, Where
from actors.core.storage.ports import EventPage
from actors.history.recorder import CatchUp, History
from actors.runtime import LoopActor, Reply, SimHost, handles
from actors.store.image_writer import ReadEvents
from tests.unit.jobs.given import Given
from tests.unit.pools.holder import Replica

pytestmark = pytest.mark.slow


class NoEvents(LoopActor):
    @handles(ReadEvents)
    def read(self, message, context):
        return [Reply(context.reply, EventPage((), gap=False))]


class Node:
    """The recorder and a real history, which has been used once."""

    def __init__(self, directory):
        self.host, state = SimHost(1), Given().state
        self.running = self.writes = 0
        self._file = HistoryFile(directory)
        self.store = HistoryStore(self._file, keep_days=1, parquet=False)
        self.host.spawn(lambda: Replica(state), addresses.REPLICA)
        self.host.spawn(NoEvents, addresses.EVENT_BUS)
        self.host.spawn(lambda: History(state, self, self._sample), addresses.HISTORY)
        self.host.call(addresses.HISTORY, CatchUp())

    def _sample(self, now_ms):
        return NodeSample(now_ms, "n", 0, 1, self.running, 0, 0.0, 0)

    def send(self, message):
        if isinstance(message, Where):
            position = self.store.position(message.revision)
        else:
            position, self.writes = self.store.write(message.batch), self.writes + 1
        self.host.tell(addresses.HISTORY, Stored(position))

    @property
    def samples(self):
        return self._file.connection.execute("select count(*) from node_samples").fetchone()[0]


@pytest.fixture
def node(tmp_path):
    made = Node(tmp_path)
    with closing(made.store):
        yield made


def test_an_idle_node_writes_its_samples_once_an_hour(node):
    node.host.run_for(2 * 3600 + 30)
    assert (node.writes, node.samples) == (2, 120)


def test_a_query_finds_the_samples_that_were_waiting(node):
    node.host.run_for(330)
    node.host.call(addresses.HISTORY, CatchUp())
    assert node.samples == 5


def test_a_node_with_a_running_attempt_writes_each_sample(node):
    node.running = 1
    node.host.run_for(330)
    assert node.samples == 5
