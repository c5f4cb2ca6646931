"""A PC that sleeps or loses its network continues its job, if no other node could run that job."""

import pytest

from actors import addresses
from actors.model.gpu import Card, GpuRequest
from actors.model.spec import Checkpoint, NodeLost
from tests.sim.cluster.home import PC, Home

pytestmark = pytest.mark.sampled

AGAIN = NodeLost.default(idempotent=True)
AWAY_S = 135  # longer than the default `node_lost.wait`


@pytest.mark.slow
@pytest.mark.parametrize(
    ("how", "duration_s"), [("sleeps", 20), ("is cut off", 20), ("is cut off", 150)]
)
def test_the_first_attempt_succeeds_after_the_pc_returns(how, duration_s):
    home = Home()
    job_id = home.train(duration_s)
    home.leave(how, AWAY_S)
    ended = home.until_ended(job_id, AWAY_S + 40)
    assert (ended.state, ended.n) == ("succeeded", 1)
    assert [event.data["node"] for event in home.told("jobd:node:lost")] == [PC]


def test_a_pc_that_woke_has_the_time_of_the_cluster_and_takes_the_waiting_job():
    home = Home()
    before_s = home.pc.clock.monotonic_s()
    home.leave("sleeps", 30)
    job_id = home.submit(gpu=GpuRequest())
    assert home.pc.clock.monotonic_s() == pytest.approx(before_s)
    ended = home.until_ended(job_id, 45)
    assert ended.state == "succeeded"
    assert abs(ended.since_ms - home.host.true_ms) < 1_000


@pytest.mark.slow
def test_the_cluster_wants_the_pc_once_even_if_its_voters_restart():
    home = Home()
    home.leave("sleeps", 100)
    home.run_for(35)
    assert not home.told("jobd:node:wanted")
    job_id = home.submit(gpu=GpuRequest())
    home.wait(lambda: bool(home.told("jobd:node:wanted")), 3)
    for voter in "ab":
        home.crash(voter, back_s=1)
        home.run_for(15)
    assert home.until_ended(job_id, 60).state == "succeeded"
    assert [event.data["job"] for event in home.told("jobd:node:wanted")] == [job_id]


@pytest.mark.slow
def test_the_attempt_is_given_up_when_the_wait_is_over_and_killed_when_the_pc_wakes():
    home = Home(wait_ms=125_000)
    job_id = home.train(600)
    home.leave("sleeps", 140)
    lost_s = home.now_s
    assert home.until_ended(job_id, 130).reason == "node_lost"
    assert home.now_s - lost_s == pytest.approx(125, abs=1)
    home.wait(lambda: not home.pc.supervisor.spool.intents, 30)


@pytest.mark.slow
def test_a_training_waits_out_a_power_cut_beside_an_idle_gpu():
    home = Home()
    job_id = home.running(argv=("600000:0", "50:0"), gpu=GpuRequest(), checkpoint=Checkpoint())
    home.machines["a"].cards = (Card("GPU-2", 0, "a card", 2**33),)
    home.run_for(2)
    home.pc.crash(power=True)
    home.run_for(AWAY_S)
    home.boot(PC)
    ended = home.until_ended(job_id, 30)
    assert (ended.state, ended.fails) == ("succeeded", 0)
    assert [each.node for each in ended.last] == [PC, PC]


@pytest.mark.slow
def test_the_wait_ends_when_another_node_can_run_the_job():
    home = Home()
    job_id = home.running(
        argv=("600000:0", "50:0"), gpu=GpuRequest(), idempotent=True, node_lost=AGAIN
    )
    home.leave("sleeps", 600)
    home.run_for(5)
    assert home.place(job_id) == PC
    home.machines["a"].cards = (Card("GPU-2", 0, "a card", 2**33),)
    ended = home.until_ended(job_id, 5)
    assert (ended.state, ended.last[-1].node) == ("succeeded", "a")


@pytest.mark.slow
@pytest.mark.parametrize("how", ["sleeps", "restarts"])
def test_the_gpu_stays_booked_during_the_grace_of_an_attempt_that_was_given_up(how, monkeypatch):
    home = Home()
    supervisor = home.pc.supervisor
    terminate, kills = supervisor._terminate, []
    monkeypatch.setattr(supervisor, "_terminate", kills.append)
    job_id = home.running(argv=("600000:0",), gpu=GpuRequest(), node_lost=NodeLost(0, "fail"))
    home.leave(how, 10)
    assert home.until_ended(job_id, 5).reason == "node_lost"
    waiting = home.submit(gpu=GpuRequest())
    home.wait(lambda: bool(kills), 30)
    home.run_for(5)
    assert home.pc.process.actor(addresses.SCHEDULER).room.cards[0].is_exclusive
    assert not home.place(waiting)
    terminate(kills[0])
    assert home.until_ended(waiting, 10).state == "succeeded"
