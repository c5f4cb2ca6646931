"""Who holds a pool, when it changes hands, and what becomes of its attempts."""

from __future__ import annotations

import pytest

from actors.core import job
from actors.core.cluster import hold, node_state, pool_lease, session
from actors.core.cluster.pool_lease import Standing
from actors.core.job.attempt.launch import in_pool
from actors.core.store.txn import Txn
from actors.core.supervisor.launch import Launch
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from actors.model.restore import Restore
from actors.model.secret import Secret
from actors.model.spec import NodeLost, Placement
from tests.unit.jobs.given import Given

POOL, HERE = "big", "ray http://head:8265"
RUNNING = job.HeldAttempt("running")


class Cluster(Given):
    """Nodes `a`, `b` and `c` with the pool at these places. Node `a` holds it."""

    def __init__(self, b=HERE, c=HERE, wait_ms=0):
        super().__init__()
        self.places, self.wait_ms = {"a": HERE, "b": b, "c": c}, wait_ms
        for node in self.places:
            self.start(node)
        self.move("a")

    def start(self, node):
        pools = {POOL: self.places[node]} if self.places[node] else {}
        profile = NodeProfile(1, Resources(), (), wait_ms=self.wait_ms, pools=pools)
        record = NodeRecord(node.upper(), profile=profile)
        number = self.state.revision
        self.commit(session.open_session(self.state, node, number, "", self.now, record=record))

    def lose(self, node):
        self.commit(session.end_session(self.state, node, "lost", self.now))

    def next(self, node, **standing):
        me = Standing(node, self.places[node], **standing)
        return pool_lease.next_move(self.state, POOL, me, self.now)

    def move(self, node, **standing):
        return self.commit(self.next(node, **standing).txn)

    @property
    def lease(self):
        return self.state.get(keys.pool(POOL))

    def run(self, **spec):
        node = self.lease.record.node
        return self.claim(
            self.accept(placement=Placement(pool=POOL), **spec),
            node=node,
            session_revision=self.state.get(keys.session(node)).revision,
            pool=POOL,
            epoch=self.lease.revision,
        )

    def action(self, attempt, held, epoch=None):
        epoch = self.lease.revision if epoch is None else epoch
        return job.slot_action(self.state, attempt, held, "s1", now_ms=self.now, epoch=epoch)

    def last(self, attempt):
        return self.record(keys.attempt_parts(attempt)[0]).last[-1]


def test_no_node_takes_a_pool_during_the_hold_of_a_restore():
    cluster = Cluster()
    cluster.lose("a")
    cluster.now += 3_600_000
    cluster.commit(Txn((), ((keys.RESTORE, encode(Restore({}, awaited=()))),)))
    assert cluster.next("b") is None
    cluster.commit(hold.release(cluster.state, 5))
    assert cluster.next("b") is not None


@pytest.mark.slow
def test_a_takeover_adopts_a_thousand_attempts_with_one_write():
    cluster = Cluster()
    attempts = {key: cluster.state.get(key) for key in [cluster.run() for _ in range(1000)]}
    cluster.lose("a")
    txn = cluster.next("b").txn
    assert len(txn.ops) == 1
    assert txn.events[0].data == {
        "pool": POOL,
        "node": "b",
        "name": "B",
        "previous": "a",
        "reason": "lost",
        "attempts": 1000,
    }
    assert cluster.commit(txn) == ["jobd:pool:taken_over"]
    assert pool_lease.attempts_in(cluster.state, POOL) == attempts  # with their fencing tokens
    assert [node_state.running_on(cluster.state, node) for node in "ab"] == [0, 1000]


def test_the_history_of_an_adopted_attempt_names_both_nodes():
    cluster = Cluster()
    attempt = cluster.run()
    cluster.lose("a")
    cluster.move("b")
    cluster.finish(attempt, "failed", detail="exit code 3")
    last = cluster.last(attempt)
    assert (last.node, last.detail) == ("b", "exit code 3 (adopted from node A)")


def test_a_holder_that_restarts_in_time_keeps_its_epoch():
    cluster = Cluster()
    before = cluster.lease
    cluster.lose("a")
    late = cluster.next("b").txn
    cluster.start("a")
    assert cluster.conflicts(late)
    assert [cluster.next(node) for node in "abc"] == [None] * 3
    assert cluster.lease == before


def test_standbys_take_turns_and_a_cordoned_node_comes_last():
    cluster = Cluster()
    cluster.lose("a")
    assert [cluster.next(node).after_ms for node in "bc"] == [0, pool_lease.TURN_MS]
    cluster.commit(node_state.cordon(cluster.state, "b", now_ms=cluster.now))
    assert [cluster.next(node).after_ms for node in "bc"] == [pool_lease.TURN_MS, 0]


@pytest.mark.parametrize("is_cancelled", [False, True])
def test_an_attempt_is_not_given_up_while_a_standby_is_up(is_cancelled):
    cluster = Cluster(c=None)
    attempt = cluster.run(node_lost=NodeLost(0, "fail"))
    if is_cancelled:
        cluster.commit(job.cancel(cluster.state, keys.attempt_parts(attempt)[0], "", cluster.now))
    cluster.lose("a")
    assert job.due_at(cluster.state, attempt) is None
    cluster.lose("b")
    assert job.due_at(cluster.state, attempt) == cluster.now


def test_without_a_standby_an_attempt_waits_for_its_holder_and_is_not_requeued():
    cluster = Cluster(b=None, c=None, wait_ms=3_600_000)
    plain, repeatable = cluster.run(), cluster.run(node_lost=NodeLost(0, "requeue"))
    cluster.lose("a")
    assert job.due_at(cluster.state, plain) == cluster.now + 3_600_000
    assert job.due_at(cluster.state, repeatable) is None
    cluster.commit(node_state.drain(cluster.state, "a", "requeue", by_ms=0, now_ms=cluster.now))
    assert cluster.due(repeatable) == ["jobd:job:retrying"]


def test_a_node_with_another_place_waits_until_the_attempts_are_given_up():
    cluster = Cluster(b="ray http://other:8265", c=None)
    attempt = cluster.run(node_lost=NodeLost(5000, "requeue"))
    cluster.lose("a")
    assert cluster.next("b") is None
    cluster.due(attempt)
    cluster.move("b")
    assert (cluster.lease.record.node, cluster.lease.record.place) == ("b", "ray http://other:8265")


def test_a_drained_holder_passes_the_pool_on_instead_of_stopping_its_jobs():
    cluster = Cluster()
    attempt = cluster.run()
    cluster.commit(node_state.drain(cluster.state, "a", "requeue", by_ms=0, now_ms=cluster.now))
    assert cluster.action(attempt, RUNNING) == job.Leave()
    assert cluster.next("a", is_handing_over=True).after_ms > cluster.next("a").after_ms
    cluster.move("a")
    assert (cluster.lease.record.node, cluster.lease.record.reason) == ("b", "cordoned")


def test_a_drain_stops_the_jobs_of_a_pool_that_no_other_node_has():
    cluster = Cluster(b=None, c=None)
    attempt = cluster.run()
    cluster.commit(node_state.drain(cluster.state, "a", "requeue", by_ms=0, now_ms=cluster.now))
    assert cluster.next("a") is None
    assert cluster.action(attempt, RUNNING) == job.SendKill("drained")


def test_a_pool_that_cant_be_used_goes_round_all_nodes_more_slowly_after_the_first():
    cluster, seen = Cluster(), []
    for node in "abc":
        seen.append((cluster.next(node, has_problem=True).after_ms, cluster.lease.record.node))
        cluster.move(node, has_problem=True)
    again = pool_lease.UNREACHABLE_AGAIN_MS
    assert seen == [(pool_lease.UNREACHABLE_MS, "a"), (again, "b"), (again, "c")]
    assert cluster.lease.record.node == "a"


def test_a_holder_keeps_an_unusable_pool_only_for_the_attempts_that_it_started():
    cluster = Cluster()
    cluster.run()
    assert cluster.next("a", has_problem=True) is None
    cluster.lose("a")
    cluster.move("b")
    assert cluster.next("b", has_problem=True).cause == "unreachable"


def test_a_pool_that_no_node_has_any_more_loses_its_attempts_and_then_its_lease():
    cluster = Cluster(b=None, c=None)
    attempt = cluster.run()
    cluster.places["a"] = None
    cluster.start("a")
    assert cluster.move("a") == []
    assert cluster.next("b") is None
    assert cluster.due(attempt) == ["jobd:job:failed"]
    assert cluster.last(attempt).detail == "no node holds pool big any more"
    cluster.move("b")
    assert cluster.lease is None


def test_a_cancel_during_a_takeover_adopts_the_attempt_before_killing_it():
    cluster = Cluster()
    attempt, old = cluster.run(), cluster.lease.revision
    cluster.lose("a")
    cluster.commit(job.cancel(cluster.state, keys.attempt_parts(attempt)[0], "why", cluster.now))
    cluster.move("b")
    assert cluster.action(attempt, RUNNING, epoch=old) == job.Leave()
    assert cluster.action(attempt, None) == job.SendStart(adopts=True)
    assert cluster.action(attempt, job.HeldAttempt("left")) == job.SendStart(adopts=True)
    assert cluster.action(attempt, RUNNING) == job.SendKill("cancelled: why")


def test_a_launch_tells_the_pool_the_cluster_schema_version():
    cluster = Cluster()
    attempt = cluster.run()
    for level in (SCHEMA - 1, SCHEMA):
        cluster.commit(Txn((), ((keys.LEVEL, encode(Level(level))),)))
        launch = in_pool(Launch(argv=("true",)), cluster.state, attempt, cluster.now, adopts=False)
        assert launch.pool.level == level


def test_an_adopted_attempt_is_followed_without_its_log_if_its_secret_has_changed():
    cluster = Cluster()

    def launch():
        return in_pool(Launch(argv=("true",)), cluster.state, attempt, cluster.now, adopts=True)

    def store_secret():
        cluster.now += 1
        cluster.commit(Txn((), ((keys.secret("key"), encode(Secret(1, b"", b"", cluster.now))),)))

    store_secret()
    attempt = cluster.run(secrets={"KEY": "key"})
    assert not launch().pool.has_other_secrets
    store_secret()
    assert launch().pool.has_other_secrets
    cluster.commit(Txn((), ((keys.secret("key"), None),)))
    assert launch().pool.has_other_secrets
