"""Preemption among unmodified nodes."""

import pytest

from actors.core.job.steering import move_to_front
from actors.core.job.work import load_job
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.spec import Checkpoint, JobSpec
from tests.sim.cluster.servers import CARD, GIB, QUICK, ServerCluster
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.marks import slow_except


def _submit(cluster, name, takes_ms, **more):
    fields = {"gpu": GpuRequest(), "checkpoint": Checkpoint()} | more
    cluster.clients.submit(JobSpec(name=name, type="command", argv=(f"{takes_ms}:0",), **fields))
    cluster.run_for(1)


@pytest.mark.sampled
@pytest.mark.parametrize("seed", slow_except(range(3), 2))
def test_only_one_node_makes_room_for_a_request(seed):
    cluster = ServerCluster(seed, SharedOrder)
    cluster.machines["b"].cards = (CARD,)
    cluster.define("s", gpu=GpuRequest(), priority=95, preempt=True)
    for _ in range(2):
        _submit(cluster, "t", 600_000, kill_grace_ms=100)
    cluster.served(request := cluster.request("s", "a"))
    assert request.waited_s < 2
    assert sorted((job.state, job.n) for job in cluster.jobs("t")) == [
        ("pending", 1),
        ("running", 1),
    ]


@pytest.mark.slow
def test_a_displaced_job_waits_for_its_busy_node_although_another_is_free():
    cluster = ServerCluster(1, SharedOrder)
    _submit(cluster, "t", 600_000, checkpoint=Checkpoint(wait_ms=6_000), kill_grace_ms=100)
    _submit(cluster, "asker", 3_000, priority=60, preempt=True)
    _submit(cluster, "urgent", 600_000, priority=95, preempt=True)
    assert cluster.starts("urgent", 6)
    cluster.machines["b"].cards = (CARD,)
    cluster.run_for(10)
    assert [(job.state, job.n) for job in cluster.jobs("t")] == [("pending", 1)]


@pytest.mark.slow
def test_a_server_lends_its_room_to_a_task_of_a_fan_out():
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", QUICK, gpu=GpuRequest(), priority=95, preempt=True)
    cluster.warm("s")
    _submit(cluster, "plain", 600_000, checkpoint=None)
    _submit(cluster, "sweep", 600_000, tasks=2)
    assert not cluster.starts("plain", 3)
    assert cluster.monitor.truth.count(keys.attempts_of(cluster.id_of("sweep"))) == 1


@pytest.mark.slow
def test_a_training_goes_on_if_an_idle_server_can_make_room():
    cluster, half = ServerCluster(1, SharedOrder), GpuRequest(1, 12 * GIB, "shared")
    cluster.define("s", gpu=half)
    cluster.warm("s")
    _submit(cluster, "t", 600_000, gpu=half)
    cluster.run_for(11)
    _submit(cluster, "asker", 600_000, gpu=half, priority=95, preempt=True)
    assert cluster.run_until(lambda: cluster.jobs("asker")[0].state == "running", 15)
    assert [(job.state, job.n, job.displaced_by) for job in cluster.jobs("t")] == [
        ("running", 1, "")
    ]


@pytest.mark.slow
def test_a_busy_server_and_a_training_make_room_together():
    cluster, half = ServerCluster(1, SharedOrder), GpuRequest(1, 12 * GIB, "shared")
    cluster.define("s", gpu=half)
    cluster.request("s", takes_s=6)
    cluster.run_for(1)
    for name in ("t", "next"):
        _submit(cluster, name, 600_000, gpu=half, kill_grace_ms=100)
    _submit(cluster, "asker", 600_000, priority=95, preempt=True)
    cluster.served()
    assert cluster.starts("asker", 3)
    assert [cluster.jobs(name)[0].n for name in ("t", "next")] == [1, 0]


@pytest.mark.slow
def test_a_server_and_trainings_take_turns_between_games(monkeypatch):
    """The requests fall around the moments at which the server gives way."""
    monkeypatch.setattr("tests.sim.node.supervisor._STALL_S", 0)
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", QUICK, gpu=GpuRequest(), priority=95, preempt=True)
    for name in ("first", "second"):
        _submit(cluster, name, 600_000, kill_grace_ms=100)
    for _ in range(7):
        for _ in range(12):
            cluster.served(request := cluster.request("s"))
            assert request.waited_s < 2
            cluster.run_for(cluster.rng.uniform(0, 2))
        assert cluster.run_until(lambda: cluster.jobs("first")[0].state == "running", 5)
        cluster.set_card(state="yielding", evicts=True, foreign_bytes=9 * GIB)
        cluster.run_for(3)
        assert "another program" in cluster.finish(cluster.request("s"))[0]
        cluster.set_card()
        cluster.run_for(2)
    assert cluster.jobs("first")[0].n > 20
    assert cluster.jobs("second")[0].n == 0


def test_a_server_lends_nothing_past_a_job_that_was_moved_to_the_front():
    cluster = ServerCluster(1, SharedOrder)
    cluster.define("s", QUICK, gpu=GpuRequest(), priority=95, preempt=True)
    cluster.warm("s")
    _submit(cluster, "plain", 600_000, checkpoint=None)
    view = cluster.monitor.truth
    txn = move_to_front(view, load_job(view, cluster.id_of("plain")), cluster.host.clock.now_ms())
    cluster.call(lambda gateway: gateway.hooks._writer.write(lambda: txn))
    _submit(cluster, "t", 600_000)
    assert not cluster.starts("t", 3)
    assert "from the job that is to start next" in cluster.why("t")
