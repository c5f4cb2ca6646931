"""An actor on a PC that accepts no connections, called from a laptop through the only voter."""

import asyncio
import os
import signal
import subprocess
import sys

import numpy as np
import pytest

import actors
from actors import limits
from actors.user import process
from actors.user.keeping.job_place import job_at
from jobd.client.endpoints import Ops
from jobd.client.failover import Nodes
from jobd.client.tunnels import open_tunnel
from jobd.discovery.choice import Given, discover
from tests.integration.node_process import until
from tests.integration.tunnels.forwards import voter_and_worker
from tests.support.jobctl import Jobctl
from tests.support.nvml.machine import RTX_4090, Machine

PROMPT = """
import numpy as np
import os

@actors.remote(num_gpus=1)
class Model:
    def __init__(self, size):
        self.size = size
    def embed(self, texts):
        return np.ones((len(texts), self.size)), os.environ["CUDA_VISIBLE_DEVICES"]

model = Model.remote(384)
vectors, gpu = actors.get(model.embed.remote(["a text"]))
print(type(vectors).__name__, vectors.shape, gpu, model._address, flush=True)
"""


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("actors")
    (machine := Machine(folder)).set(RTX_4090)
    with voter_and_worker(folder, environment=machine.environment) as both:
        yield both


@pytest.fixture
def cloud(nodes):
    return nodes[0]


@pytest.fixture
def laptop(cloud, tmp_path, monkeypatch):
    """This process and its children have a login, and nothing else of the cluster."""
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    invite = Jobctl(cloud.data)("invite", "laptop", "--scope", "admin", code=0).text.strip()
    subprocess.run([sys.executable, "-m", "jobd.cli", "login", invite], check=True, timeout=60)
    yield
    process.end()


def prompt(program):
    opened = subprocess.Popen(
        [sys.executable, "-m", "jobd", "repl"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    opened.stdin.write(program.encode())
    opened.stdin.close()
    return opened


@pytest.mark.usefixtures("laptop")
def test_a_class_from_the_prompt_runs_on_the_gpu_and_ends_with_the_prompt(cloud):
    with prompt(PROMPT) as opened:
        *said, address = opened.stdout.read().decode().split()
    assert said == ["ndarray", "(1,", "384)", "0"]
    assert cloud.ended(job_at(address))["state"] == "cancelled"


@pytest.mark.usefixtures("laptop")
def test_calls_and_streams_survive_a_restart_of_the_voter(cloud):
    @actors.remote(num_gpus=1)
    class Adder:
        total = 0

        def add(self, values):
            self.total += values.sum()
            return values * self.total

        def count(self):
            yield from range(2000)

    adder, ones = Adder.remote(), np.ones(500_000)
    refs = [adder.add.remote(ones) for _ in range(30)]
    stream = adder.count.remote()
    refs[0].get(timeout=120)
    cloud.kill()
    assert not refs[-1].done
    cloud.start()
    assert [ref.get(timeout=120)[-1] for ref in refs] == [500_000 * n for n in range(1, 31)]
    assert next(stream) == 0
    cloud.kill()
    cloud.start()
    assert list(stream) == list(range(1, 2000))


@pytest.mark.usefixtures("laptop")
def test_calls_and_prints_wait_while_the_pc_sleeps_or_its_node_restarts(nodes, capfd, caplog):
    @actors.remote(num_gpus=1)
    class Talker:
        n = 0

        def talk(self):
            self.n += 1
            print(f"line {self.n}", flush=True)  # noqa: T201
            return self.n, os.getpid()

    cloud, pc = nodes
    talker = Talker.remote()
    _, pid = talker.talk.remote().get(timeout=120)
    for each in (pc.pid, pid):
        os.kill(each, signal.SIGSTOP)
    try:
        asleep = talker.talk.remote()
        until(lambda: "is away" in Jobctl(cloud.data)("job", "why", job_at(talker._address)).both)
    finally:
        for each in (pc.pid, pid):
            os.kill(each, signal.SIGCONT)
    assert asleep.get(timeout=120) == (2, pid)
    pc.kill()
    restarting = talker.talk.remote()
    pc.start()
    assert restarting.get(timeout=120) == (3, pid)
    printed = []
    until(lambda: printed.extend(capfd.readouterr().out.splitlines()) or "line 3" in printed)
    actors.kill(talker)
    assert printed == ["line 1", "line 2", "line 3"]
    assert "incomplete_log" not in caplog.text


@pytest.mark.thorough
@pytest.mark.usefixtures("laptop")
def test_an_actor_ends_two_minutes_after_its_laptop_has_vanished(cloud):
    with prompt(f"{PROMPT}os.kill(os.getpid(), {signal.SIGKILL})") as opened:
        job_id = job_at(opened.stdout.readline().decode().split()[-1])
    assert cloud.job(job_id)["state"] == "running"
    until(lambda: cloud.job(job_id)["state"] != "running", limits.ACTOR_OWNER_AWAY_S + 30)


def test_without_a_place_to_meet_the_link_carries_the_calls(tmp_path, monkeypatch):
    @actors.remote(placement={"node": "pc"})
    class Doubler:
        def double(self, values):
            return 2 * values

    with voter_and_worker(tmp_path) as (voter, _):
        voter.kill()
        del voter.environment["JOBD_CFG_HTTP__PUBLIC"]
        monkeypatch.setenv("JOBD_DATA", str(voter.start().data))
        try:
            doubler, values = Doubler.remote(), np.arange(2_000_000)
            assert (doubler.double.remote(values).get(timeout=120) == 2 * values).all()
            with pytest.raises(actors.JobdError, match="no place to meet"):
                asyncio.run(_open_port(job_at(doubler._address)))
            actors.kill(doubler)
        finally:
            process.end()


async def _open_port(job_id):
    async with open_tunnel(
        Nodes(lambda: discover(Given(), os.environ)), Ops.forward_port(job_id, 80)
    ):
        pass
