"""scripts/Dockerfile, built on a blank Debian and run with the commands of its guide."""

from __future__ import annotations

import json
import subprocess

import pytest

from tests.docs.pages import ROOT
from tests.environments.install.archives import archive
from tests.environments.install.images import import_base, relayed_registries
from tests.integration.containers.engines import running_engine
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    folder = tmp_path_factory.mktemp("image")
    with running_engine("docker") as engine:
        import_base(engine, folder)
        with relayed_registries(engine) as hosts:
            options = ["--network=host", *(f"--add-host={host}" for host in hosts)]
            options += ["--build-arg=BASE=debian:test", "--build-arg=EXTRAS=s3 python"]
            options.append(f"--file={ROOT / 'scripts' / 'Dockerfile'}")
            command = ["docker", "build", "--tag=jobd", *options, archive(folder).parent]
            subprocess.run(command, env=engine.client_environment, check=True)
        yield engine


class Container:
    def __init__(self, engine):
        self.docker = engine.docker
        inside = ("docker", "exec", "jobd", "jobctl")
        self.jobctl = Jobctl(engine.client_environment, program=inside)

    def start(self):
        """Create the container anew, with the same volume, and wait until it is healthy."""
        options = ("--name=jobd", "--hostname=jobd", "--stop-timeout=45", "--volume=jobd:/data")
        self.docker("run", "--detach", *options, "--health-interval=1s", "jobd")
        until(lambda: self.state()["Health"]["Status"] == "healthy", 120)

    def state(self):
        state = json.loads(self.docker("inspect", "--format={{json .State}}", "jobd"))
        assert state["Running"], self.docker("logs", "jobd")
        return state

    def job(self, name):
        return json.loads(self.jobctl("job", "get", name, "-o", "json", code=0).text.strip())

    def keep_busy(self, name):
        self.jobctl("job", "create", name, "sleep 600", code=0)
        until(lambda: self.job(name)["state"] == "running", 60)


@pytest.fixture
def container(engine):
    started = Container(engine)
    started.start()
    yield started
    engine.remove("jobd")


def test_jobs_run_without_root_and_with_the_extras(container):
    code = "import os, botocore, uv; print(os.getuid(), os.access(uv.find_uv_bin(), os.X_OK))"
    assert container.jobctl("run", "--", "python", "-c", code, code=0).text.strip() == "1000 True"


def test_the_api_and_the_metrics_are_open_to_the_container_s_network(engine, container):
    template = "{{.NetworkSettings.Networks.bridge.IPAddress}}"
    address = engine.docker("inspect", f"--format={template}", "jobd")
    for url in (f"http://{address}:8080/readyz", f"http://{address}:9090/metrics"):
        fetch = ("busybox", "wget", "-Y", "off", "-qO", "/dev/null", "--header=Host: localhost")
        subprocess.run(engine.inside(*fetch, url), check=True)


def test_orphans_are_reaped(container):
    orphan = container.docker("exec", "jobd", "sh", "-c", "sleep 0.2 >&- 2>&- & echo $!")
    until(lambda: orphan not in container.docker("exec", "jobd", "ls", "/proc").split(), 60)


def test_a_stop_cancels_the_jobs_and_the_volume_keeps_them(engine, container):
    container.keep_busy("stopped")
    engine.docker("stop", "jobd")
    assert engine.exit_code("jobd") == 0
    engine.remove("jobd")
    container.start()
    assert container.job("stopped")["state"] == "cancelled"


def test_the_jobs_of_a_killed_container_are_lost(engine, container):
    container.keep_busy("killed")
    engine.remove("jobd")
    container.start()
    job = until(lambda: (job := container.job("killed"))["state"] != "running" and job, 60)
    assert job["reason"] == "node_lost"
