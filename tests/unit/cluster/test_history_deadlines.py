"""Finished work waits in the store, and is recorded before anything could need or lose it."""

from contextlib import ExitStack, closing

import pytest

from actors import addresses, limits
from actors.backends.history.file import HistoryFile
from actors.backends.history.records import HistoryReading
from actors.backends.history.store import HistoryStore
from actors.core import job
from actors.core.disk.ports import EventPage
from actors.core.history.deadline import wait_ms
from actors.core.history.history import Batch, NodeSample, Position
from actors.core.history.history_port import CatchUp, HistoryLost, ReadRange, Stored, Where, Write
from actors.core.store.txn import Txn
from actors.history import recorder
from actors.history.store import HistoryWriter
from actors.model import topic
from actors.model.event import EventDraft
from actors.model.spec import JobSpec
from actors.runtime import LoopActor, Reply, SimHost, handles
from actors.store.image_writer import ReadEvents
from actors.store.replica import Nudge
from tests.unit.jobs.given import Given
from tests.unit.pools.holder import Replica

pytestmark = pytest.mark.slow
HALF_HOUR_S = 1800


class Bus(LoopActor):
    def __init__(self, events):
        super().__init__()
        self._events = events

    @handles(ReadEvents)
    def read(self, message, context):
        events = tuple(each for each in self._events if each.place > message.after)
        page = EventPage(events[: message.limit], gap=False, more=len(events) > message.limit)
        return [Reply(context.reply, page)]


class Node:
    """A recorder with a real history. Each message to the history would start its process."""

    def __init__(self, cluster, directory, address):
        self._cluster, self.address = cluster, address
        self.messages, self.is_down = 0, False
        self._file = HistoryFile(directory)
        self.store = HistoryStore(self._file, keep_days=1, parquet=False)

    def start(self, *donors):
        state, host = self._cluster.given.state, self._cluster.host
        host.spawn(
            lambda: recorder.History(state, self, self._sample, lambda: donors), self.address
        )
        self.actor = host.cells[self.address].actor
        host.run_for(0.01)
        return self

    def _sample(self, now_ms):
        return NodeSample(now_ms, "n", 0, 1, 1, 0, 0.0, 0)

    def send(self, message):
        self.messages += 1
        if self.is_down:
            answer = HistoryLost("it died")
        elif isinstance(message, Where):
            answer = Stored(self.store.position(message.revision))
        else:
            answer = Stored(self.store.write(message.batch))
        self._cluster.host.tell(self.address, answer)

    def read(self, message, answer, failed):
        answer(HistoryReading(self._file).range(message))

    def count(self, table):
        return self._file.connection.execute(f"select count(*) from {table}").fetchone()[0]

    @property
    def lag_s(self):
        return self.actor.lag_s(self._cluster.host.clock.now_ms())


class Cluster:
    """One state, whose nodes share a host."""

    def __init__(self, directory, stack):
        self._directory, self._stack = directory, stack
        self.host, self.given, self._events = SimHost(1), Given(), []
        self.given.commit = self.commit
        self.notifies = True
        self.host.spawn(lambda: Replica(self.given.state), addresses.REPLICA)
        self.host.spawn(lambda: Bus(self._events), addresses.EVENT_BUS)

    def node(self, name):
        node = Node(self, self._directory / name, f"/{name}")
        self._stack.enter_context(closing(node.store))
        return node

    def commit(self, txn):
        self.given.state.apply(txn)
        self._events += self.given.state.take_events()
        if self.notifies:
            self.host.tell(addresses.REPLICA, Nudge())

    def finish_job(self, ago_s=0):
        self.given.now = self.host.clock.now_ms() - ago_s * 1000
        job_id = self.given.accept()
        self.given.finish(self.given.claim(job_id))
        self.host.run_for(0.01)
        return job_id

    def evict(self, job_id):
        while txn := job.evict(self.given.state, [job_id], now_ms=self.given.now + 60_000):
            self.commit(txn)


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    monkeypatch.setattr(recorder, "at_node", lambda node, _: f"/{node}")
    with ExitStack() as stack:
        yield Cluster(tmp_path, stack)


@pytest.fixture
def node(cluster):
    return cluster.node("a").start()


def test_a_job_every_minute_is_recorded_twice_an_hour(cluster, node):
    for _ in range(29):
        cluster.finish_job()
        cluster.host.run_for(60)
    assert (node.messages, node.lag_s) == (0, 0)
    cluster.host.run_for(61)
    assert (node.count("jobs"), node.count("node_samples"), node.messages) == (29, 30, 2)
    cluster.finish_job()
    cluster.host.run_for(HALF_HOUR_S - 5)
    assert node.messages == 2
    cluster.host.run_for(10)
    assert (node.count("jobs"), node.messages) == (30, 3)


@pytest.mark.limits("HISTORY_DUE_RECORDS")
def test_many_finished_jobs_are_recorded_at_once(cluster, node, monkeypatch):
    monkeypatch.setattr(limits, "HISTORY_DUE_RECORDS", 5)
    for count in range(1, 12):
        cluster.finish_job()
        assert node.count("jobs") == count // 5 * 5


def test_events_wait_until_they_are_old_or_many(cluster, node):
    def emit(count):
        drafts = (EventDraft("shop:sold", "", {}),) * count
        cluster.commit(Txn((), (), drafts, now_ms=cluster.host.clock.now_ms()))
        cluster.host.run_for(1)

    emit(1)
    assert node.messages == 0
    cluster.host.run_for(HALF_HOUR_S)
    assert node.count("events") == 1
    for _ in range(10):
        emit(limits.HISTORY_BATCH_ROWS // 10)
    assert node.count("events") == 1 + limits.HISTORY_BATCH_ROWS


def test_a_batch_that_succeeded_is_due_before_its_early_eviction():
    given = Given()
    given.finish(given.claim(job_id := given.accept()))
    spec = JobSpec(name="work", type="command", batch=topic.Batch("t", "g", "p", 0, 1, 1))
    assert wait_ms(given.job(job_id), spec) == limits.CONSUMER_KEEP_S * 1000 / 2


def test_an_idle_node_writes_its_samples_once_an_hour(cluster, node):
    cluster.host.run_for(2 * 3600 + 30)
    assert (node.count("node_samples"), node.messages) == (120, 3)


def test_a_query_finds_what_was_waiting(cluster, node):
    cluster.finish_job()
    cluster.host.run_for(330)
    cluster.host.call(node.address, CatchUp())
    assert (node.count("jobs"), node.count("node_samples")) == (1, 5)


def test_a_stop_starts_the_history_only_if_something_has_finished(cluster, node):
    cluster.host.run_for(330)
    cluster.host.call(node.address, CatchUp(if_used=True))
    assert node.messages == 0
    cluster.finish_job()
    cluster.host.call(node.address, CatchUp(if_used=True))
    assert node.count("jobs") == 1


def test_another_node_gets_what_was_waiting(cluster, node):
    cluster.finish_job()
    batch = cluster.host.call(node.address, ReadRange(Position(), runs=True))
    assert batch.position.revision > cluster.given.state.revision


def test_a_start_records_what_a_crash_has_left(cluster):
    cluster.finish_job()
    node = cluster.node("a").start()
    cluster.host.run_for(1)
    assert node.count("jobs") == 1


def test_the_lag_counts_only_overdue_recording(cluster, node):
    node.is_down = True
    cluster.finish_job()
    cluster.host.run_for(HALF_HOUR_S - 1)
    assert node.lag_s == 0
    cluster.host.run_for(101)
    assert node.lag_s == pytest.approx(100, abs=1)
    node.is_down = False
    cluster.host.run_for(2)
    assert (node.lag_s, node.count("jobs")) == (0, 1)


def test_a_node_that_was_away_copies_the_jobs_that_were_evicted_meanwhile(cluster, node):
    job_id = cluster.finish_job()
    cluster.host.run_for(HALF_HOUR_S + 1)
    returned = cluster.node("b")
    returned.is_down = True  # its process is still starting
    returned.start("a")
    cluster.evict(job_id)
    returned.is_down = False
    cluster.host.run_for(5)
    assert (returned.count("jobs"), returned.count("events")) == (1, node.count("events"))


def test_a_node_that_replays_the_end_and_the_eviction_of_a_job_together_copies_it(cluster, node):
    returned = cluster.node("b").start("a")
    cluster.notifies = False
    job_id = cluster.finish_job()
    cluster.host.call(node.address, CatchUp())
    cluster.notifies = True
    cluster.evict(job_id)
    cluster.host.call(returned.address, CatchUp())
    assert (returned.count("jobs"), returned.count("events")) == (1, node.count("events"))


def test_a_node_that_never_saw_an_evicted_job_finish_copies_it(cluster, node):
    gone, _ = cluster.finish_job(), cluster.finish_job()
    cluster.host.call(node.address, CatchUp())
    cluster.evict(gone)
    restarted = cluster.node("b").start("a")  # it has replayed the eviction from its own log
    cluster.host.run_for(5)
    assert (restarted.count("jobs"), restarted.count("events")) == (2, node.count("events"))


def test_a_node_that_falls_behind_its_change_feed_copies_an_evicted_job(cluster, node):
    behind = cluster.node("b").start("a")
    cluster.notifies = False
    job_id = cluster.finish_job()
    cluster.host.call(node.address, CatchUp())
    with cluster.given.state.unfollowed():
        cluster.evict(job_id)
    cluster.host.call(behind.address, CatchUp())
    assert behind.count("jobs") == 1


def test_two_nodes_that_lack_the_same_job_do_not_wait_for_each_other(cluster):
    gone, _ = cluster.finish_job(), cluster.finish_job()
    nodes = cluster.node("a"), cluster.node("b")
    for node, donor in zip(nodes, "ba", strict=True):
        node.is_down = True
        node.start(donor)
    cluster.evict(gone)
    for node in nodes:
        node.is_down = False
    cluster.host.run_for(10)
    assert [node.count("jobs") for node in nodes] == [1, 1]


def test_a_process_that_lives_for_one_batch_applies_the_retention(cluster, node):
    cluster.finish_job()
    cluster.host.call(node.address, CatchUp())
    cluster.host.spawn(lambda: HistoryWriter(node.store), "/writer")
    later_ms = cluster.host.clock.now_ms() + 3 * 86_400_000
    cluster.host.tell("/writer", Write(Batch(Position(), Position(), ()), later_ms))
    cluster.host.run_for(1)
    assert node.count("jobs") == 0
