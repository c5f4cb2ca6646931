"""The patterns of Ray's and Pykka's tutorials on three real nodes, and what failures do to them.

This process is a client of n1. The actors `second` and `third` live in clients of n2 and n3.
"""

import asyncio
import operator
import subprocess
import sys
import time
from contextlib import ExitStack

import pykka
import pytest

import actors
from actors import limits
from actors.errors import Forbidden, Unauthenticated
from actors.model.codec import SCHEMA
from actors.user import process
from tests.cluster.actor_host import Helper, hosting
from tests.cluster.cluster import DEFAULTS, running
from tests.cluster.network import Direct
from tests.integration.node_process import until

JOBS = """
import os, time
import jobd
from jobd.client import Client

@jobd.job
def step(amount):
    Client().get_actor("progress").advance.remote(amount)  # it doesn't wait

def find():
    global progress
    progress = Client().get_actor("progress")

@jobd.job(reuse=True, setup="work:find", placement={"node": "n2"})
def reused(amount):
    time.sleep(0 if amount == 10 else 1.5)  # until the node has rejected the first call's token
    progress.advance.remote(amount).get()
    return os.getpid()

if __name__ == "__main__":
    calls = [step.options(placement={"node": f"n{n}"}).submit(n) for n in (1, 2, 3)]
    assert reused.submit(10).result() == reused.submit(20).result()
    for call in calls:
        call.result()
"""


@actors.remote(max_concurrency=2)
class Progress:
    def __init__(self, goal):
        self.left = goal
        self.finished = asyncio.Event()

    async def advance(self, amount):
        self.left -= amount
        if not self.left:
            self.finished.set()

    async def wait(self):
        await self.finished.wait()
        return "finished"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    parent = tmp_path_factory.mktemp("actors")
    places = [parent / f"n{number}" for number in (1, 2, 3)]
    with running(places, environment=DEFAULTS, network=Direct()) as cluster, ExitStack() as stack:
        for node in cluster.nodes:
            until(lambda node=node: node.call("GET", "/cluster")["level"] == SCHEMA)
        _, n2, n3 = cluster.nodes
        cluster.pids = [
            stack.enter_context(hosting(n2, "second", "twin", token=cluster.token)),
            stack.enter_context(hosting(n3, "third", "twin", token=cluster.token)),
        ]
        yield cluster


@pytest.fixture(autouse=True)
def connected(cluster):
    connect(cluster.nodes[0], cluster.token)
    yield
    process.end()


def connect(node, token):
    actors.disconnect()
    actors.connect(f"tcp://{node.at['cluster']}", token=token)


def error_of(call):
    try:
        call().get(timeout=60)
    except actors.JobdError as error:
        return error
    return None


def test_a_named_actor_is_called_from_any_node(cluster):
    second = actors.get_actor("second")
    assert actors.get([second.add.remote(1) for _ in range(500)]) == list(range(1, 501))
    assert actors.get_actor("third").add_by_name.remote("second", 1).get() == 501
    assert list(second.count.remote(300)) == list(range(300))
    assert not process.process().loop.cells["/door"].actor._visits, "it may be on another machine"
    with pytest.raises(actors.NotFound, match=r"named nobody in default\n.*connect_actors"):
        actors.get_actor("nobody")


def test_a_local_name_wins_and_creation_stays_local():
    with pytest.raises(actors.NotFound, match="several other nodes have one: n2, n3"):
        actors.get_actor("twin")
    own = Helper.options(name="twin", get_if_exists=True).remote()
    assert actors.get_actor("twin") == own
    assert actors.get_actor("second").add_by_name.remote("twin", 5).get() == 5
    assert own.add.remote(1).get() == 1


def test_a_handle_is_an_argument_and_a_result(cluster):
    second, third = actors.get_actor("second"), actors.get_actor("third")
    own = Helper.remote()
    assert second.add_to.remote(own, 3).get() == 3
    child = third.spawn.remote().get()["child"]
    assert child.pid.remote().get() == cluster.pids[1]
    assert second.add_to.remote(other=child, amount=4).get() == 4
    actors.kill(child)
    with pytest.raises(actors.ActorDied, match="killed"):
        child.pid.remote().get()


def test_a_pool_spreads_work_over_the_nodes(cluster):
    pool = actors.ActorPool([actors.get_actor("second"), actors.get_actor("third")])
    squares, pids = zip(*pool.map(lambda each, n: each.square.remote(n), range(20)), strict=True)
    assert (list(squares), set(pids)) == ([n * n for n in range(20)], set(cluster.pids))
    pool.submit(lambda each, n: each.square.remote(n), 7)
    assert pool.get_next()[0] == 49


def test_futures_are_mapped_and_joined():
    second, third = actors.get_actor("second"), actors.get_actor("third")
    two, three = (
        each.square.remote(n).map(operator.itemgetter(0)) for n, each in ((2, second), (3, third))
    )
    both = two.join(three)
    odd, total = both.filter(lambda n: n % 2), both.reduce(operator.add)
    assert pykka.get_all([both, odd, total], timeout=60) == [[4, 9], [9], 13]
    assert second.square.remote(total).get()[0] == 169


def test_jobs_on_all_nodes_report_to_a_progress_actor(cluster, tmp_path, monkeypatch):
    finished = Progress.options(name="progress").remote(36).wait.remote()
    (tmp_path / "work.py").write_text(JOBS)
    monkeypatch.setenv("JOBD_DATA", str(cluster.nodes[0].data))
    subprocess.run([sys.executable, "work.py"], cwd=tmp_path, check=True, timeout=120)
    assert finished.get(timeout=10) == "finished"


def test_a_token_counts_as_it_does_on_the_actor_s_own_node(cluster):
    n1 = cluster.nodes[0]
    second = actors.get_actor("second")
    narrow = n1.call("POST", "/tokens", {"name": "narrow", "only": ["pipeline/any"]})
    connect(n1, narrow["token"])
    with pytest.raises(Forbidden, match="read"):
        actors.get_actor("second")
    assert isinstance(error_of(second.pid.remote), Forbidden)
    reader = n1.call("POST", "/tokens", {"name": "reader", "scopes": ["read"]})
    connect(n1, reader["token"])
    assert actors.get_actor("second").pid.remote().get() == cluster.pids[0]
    with pytest.raises(Forbidden, match="needs the scope run"):
        second.add.remote(1).get()
    with pytest.raises(Forbidden, match="needs the scope run"):
        actors.kill(second)
    cluster.nodes[1].call("DELETE", f"/tokens/{reader['id']}")
    until(lambda: isinstance(error_of(second.pid.remote), Unauthenticated))


def test_the_death_of_an_actor_s_process_ends_its_calls_and_frees_its_name(cluster):
    with hosting(cluster.nodes[1], "mortal", token=cluster.token):
        mortal = actors.get_actor("mortal")
        assert error_of(mortal.die.remote).maybe_executed
    assert not error_of(mortal.pid.remote).maybe_executed
    with pytest.raises(actors.NotFound):
        actors.get_actor("mortal")


@pytest.mark.thorough
def test_a_frozen_node_delays_a_search_only_briefly(cluster):
    cluster.nodes[2].freeze()
    try:
        began_s = time.monotonic()
        with pytest.raises(actors.NotFound, match="a node that didn't respond: n3"):
            actors.get_actor("third")
        assert time.monotonic() - began_s < 2 * limits.SEARCH_S
        assert actors.get_actor("second").pid.remote().get() == cluster.pids[0]
    finally:
        cluster.recover()
    until(lambda: not error_of(lambda: actors.get_actor("third").pid.remote()))


@pytest.mark.thorough
def test_a_handle_and_a_name_outlast_a_restart_of_the_actor_s_node(cluster):
    third = actors.get_actor("third")
    before = third.add.remote(0).get()
    under_way = third.sleep.remote(3)
    cluster.nodes[2].kill()
    assert error_of(lambda: under_way).maybe_executed
    assert "n3" in error_of(third.pid.remote).message
    cluster.nodes[2].launch()

    def is_back():
        error = error_of(third.pid.remote)
        assert error is None or isinstance(error, actors.ActorUnavailable), error
        return error is None

    until(is_back)
    until(lambda: not error_of(lambda: actors.get_actor("third").pid.remote()))
    assert third.add.remote(1).get() == before + 1
