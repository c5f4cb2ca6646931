"""The fine-tuning recipe moves between machines and pools, and ends with undisturbed weights.

The script, distilgpt2, the home router, Ray and Kubernetes are real. A save has about 1 GB.
"""

from __future__ import annotations

import hashlib
import json
import re
import shutil
import socket
import subprocess
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest
import yaml

from tests.docs.pages import ROOT
from tests.environments.pools.engine import in_network, started
from tests.environments.pools.kubernetes_engine import Kubernetes
from tests.environments.pools.pool_node import pool_node
from tests.environments.pools.ray_engine import Ray
from tests.environments.recipes.training import offline_model, training_python
from tests.integration.containers.engines import running_engine
from tests.integration.containers.local_images import import_image
from tests.integration.node_process import TERMINAL, until
from tests.integration.service.machine import Machine
from tests.integration.service.three_machines import CLOUD, networks
from tests.support.jobctl import Jobctl, Laptop

pytestmark = pytest.mark.timeout(2400)

TEXT = "".join(f"{n} squared is {n * n}.\n" for n in range(110))
STEPS = 39  # three epochs of 95% of the lines, in batches of eight
IMAGE = "training:test"
_PATIENCE_S = 900


@pytest.fixture(scope="module")
def variables():
    """The number of threads affects the rounding, so it is the same everywhere."""
    return offline_model() | {"OMP_NUM_THREADS": "1", "PYTHONUNBUFFERED": "1"}


def write_project(folder):
    (folder / "texts").mkdir(parents=True)
    (folder / "texts" / "a.txt").write_text(TEXT)
    shutil.copy(ROOT / "docs/examples/fine-tune/train.py", folder)


def weights_in(folder):
    return hashlib.sha256((folder / "model" / "model.safetensors").read_bytes()).hexdigest()


@pytest.fixture(scope="module")
def undisturbed(variables, tmp_path_factory):
    """Train in a shell, beside the first test. Return a function that waits for the weights."""
    write_project(folder := tmp_path_factory.mktemp("shell"))
    command, environment = [training_python(), "train.py"], variables | {"HOME": str(folder)}

    def weights():
        assert shell.wait() == 0
        return weights_in(folder)

    with subprocess.Popen(command, cwd=folder, env=environment, start_new_session=True) as shell:
        yield weights
        shell.kill()


class Training:
    """Follows the newest job of the name `train`. `jobctl` returns a command's output."""

    def __init__(self, jobctl):
        self.jobctl = jobctl
        self.steps = 0  # of the jobs that have been resumed

    @property
    def job(self):
        time.sleep(2)  # polling competes with the training for CPU
        return json.loads(self.jobctl("job", "get", "train", "-o", "json", code=0).text)

    def steps_of(self, *flags):
        log = self.jobctl("job", "logs", "train", *flags, code=0).text
        return len(re.findall(r"\{'loss'", log))

    def advance(self, attempt):
        """Wait until an attempt has made two steps, and return the name of its node."""

        def has_advanced():
            job = self.job
            assert job["state"] not in TERMINAL, self.jobctl("job", "logs", "train").text + str(job)
            assert job["attempt"] <= attempt, job
            return job["attempt"] == attempt and self.steps_of(f"--attempt={attempt}") >= 2

        until(has_advanced, _PATIENCE_S)
        shown = self.jobctl("job", "get", "train", code=0).text
        return re.search(r"^node +(\S+)", shown, re.MULTILINE)[1]

    def end(self, state):
        until(lambda: self.job["state"] in TERMINAL, _PATIENCE_S)
        job = self.job
        assert (job["state"], job["warning"]) == (state, None), job
        self.steps += sum(self.steps_of(f"--attempt={n + 1}") for n in range(job["attempt"]))

    def resume(self, *flags):
        self.jobctl("job", "cancel", "train", code=0)
        self.end("cancelled")
        self.jobctl("run", "-d", "--resume", "train", *flags, code=0)


@contextmanager
def forwarded(ports, listener_pid, server_pid):
    """Forward loopback ports into another network, as `ssh -L` does."""

    def pump(source, sink):
        with suppress(OSError):
            while data := source.recv(1 << 20):
                sink.sendall(data)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_WR)

    def relay(client, port):
        with suppress(OSError), client, socket.create_connection(("127.0.0.1", port)) as server:
            (back := threading.Thread(target=pump, args=(server, client), daemon=True)).start()
            pump(client, server)
            back.join()

    def accept(listener, port):
        with suppress(OSError):
            while True:
                arguments = listener.accept()[0], port
                threading.Thread(target=relay, args=arguments, daemon=True).start()

    with ExitStack() as cleanup:
        for port in ports:
            with in_network(listener_pid):
                listener = cleanup.enter_context(socket.create_server(("127.0.0.1", port)))
            cleanup.callback(listener.shutdown, socket.SHUT_RDWR)
            with in_network(server_pid):
                threading.Thread(target=accept, args=(listener, port), daemon=True).start()
        yield


@contextmanager
def laptop_with_machines(folder, ray):
    """Run a cloud machine that has the pool, a PC behind a home router, and a rented machine."""
    with networks() as inside, ExitStack() as running:
        cloud, pc = (Machine(folder / name, inside[name]) for name in ("cloud", "pc"))
        laptop, rented = (Machine(folder / name, inside["laptop"]) for name in ("laptop", "rented"))
        installed = cloud.run("jobd", "install", "--public", CLOUD)
        config = yaml.safe_load(cloud.config.read_text())
        config.setdefault("execution", {})["pools"] = {"big": ray.settings()}
        cloud.config.write_text(json.dumps(config))
        voter = running.enter_context(cloud.running(installed))
        running.enter_context(forwarded((8265, 7810), voter.pid, ray.network_pid))
        invite = ("jobctl", "--data", cloud.data, "invite")
        for worker in (pc, rented):
            installed = worker.run(
                "jobd", "install", "--join", cloud.run(*invite, "--node").strip()
            )
            running.enter_context(worker.running(installed))
        laptop.run("jobctl", "login", cloud.run(*invite, "owner", "--scope", "admin").strip())
        laptop.run("jobctl", "secret", "put", "ray", given=ray.secrets()["ray"])
        yield laptop


@pytest.fixture
def ray():
    engine = Ray(cpus=0)  # so that jobs run on its worker
    try:
        engine.start()
        yield engine
    finally:
        engine.stop()


def test_a_training_goes_from_a_pc_to_a_rented_machine_to_ray_and_back(
    variables, undisturbed, ray, tmp_path
):
    with laptop_with_machines(tmp_path, ray) as laptop:
        training = Training(jobctl := Jobctl.on(laptop))
        write_project(laptop.home)
        for node in ("pc", "rented"):
            jobctl("dataset", "push", "texts", "texts", "--node", node, code=0)
        flags = [f"--env={name}={value}" for name, value in variables.items()]
        flags += ["--resumable", "--dataset=texts", "--send=train.py", "--get=model/"]
        jobctl("node", "cordon", "rented", code=0)
        jobctl("run", "-d", "--name=train", *flags, "--", training_python(), "train.py", code=0)
        assert training.advance(1) == "pc"

        jobctl("node", "uncordon", "rented", code=0)
        jobctl("node", "drain", "pc", "--mode=requeue", code=0)
        assert training.advance(2) == "rented"

        jobctl("dataset", "push", "texts", "texts", "--node", "cloud", code=0)
        training.resume("--pool=big")
        training.advance(1)
        ray.lose_worker()
        training.advance(2)

        jobctl("node", "uncordon", "pc", code=0)
        training.resume("--node=pc")
        assert training.advance(1) == "pc"
        training.end("succeeded")
        jobctl("job", "download", "train", code=0)
        assert (training.steps, weights_in(laptop.home)) == (STEPS, undisturbed())


def test_a_training_survives_the_eviction_of_its_pod(variables, undisturbed, tmp_path):
    write_project(project := tmp_path / "project")
    image, model = tmp_path / "image.tar", Path(variables["HF_HUB_CACHE"])
    with running_engine("docker") as docker:
        python = Path(training_python())
        import_image(docker, IMAGE, python=python, environment=variables, data=[model])
        subprocess.run(
            ["docker", "save", "-o", image, IMAGE], env=docker.client_environment, check=True
        )
    with started(Kubernetes()) as cluster, pool_node(tmp_path / "data", cluster) as node:
        cluster.images("import", image)
        image.unlink()

        training = Training(jobctl := Laptop(node, project))
        flags = ["--pool=big", f"--image={IMAGE}", "--resumable", "--send=.", "--get=model/"]
        jobctl("run", "-d", "--name=train", *flags, "--", "python", "train.py", code=0)
        training.advance(1)
        cluster.evict()
        training.advance(2)
        training.end("succeeded")
        jobctl("job", "download", "train", code=0)
        assert (training.steps, weights_in(project)) == (STEPS, undisturbed())
