"""An actor on a PC that accepts no connections, called from a laptop through the only voter."""

import signal
import subprocess
import sys
from contextlib import ExitStack

import numpy as np
import pytest

import actors
from actors import limits
from actors.user import process
from actors.user.keeping.job_place import job_at
from jobd.dev.free_port import free_port
from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.tunnels.forwards import on_machine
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
def cloud(tmp_path_factory):
    folder = tmp_path_factory.mktemp("actors")
    (machine := Machine(folder)).set(RTX_4090)
    with ExitStack() as stack:
        cloud = on_machine(public_node(folder / "cloud"), "cloud")
        stack.callback(cloud.end)
        cloud.start()
        invite = Jobctl(folder / "cloud")("invite", "--node", code=0).text.strip()
        flags = ("--name=pc", f"--http=127.0.0.1:{free_port()}", "--join", invite)
        pc = on_machine(NodeProcess(folder / "pc", *flags), "pc")
        pc.environment |= machine.environment
        stack.callback(pc.end)
        pc.start()
        yield cloud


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


@pytest.mark.thorough
@pytest.mark.usefixtures("laptop")
def test_an_actor_ends_two_minutes_after_its_laptop_has_vanished(cloud):
    with prompt(f"{PROMPT}os.kill(os.getpid(), {signal.SIGKILL})") as opened:
        job_id = job_at(opened.stdout.readline().decode().split()[-1])
    assert cloud.job(job_id)["state"] == "running"
    until(lambda: cloud.job(job_id)["state"] != "running", limits.ACTOR_OWNER_AWAY_S + 30)
