"""A worker has no byte free, and a client of the voter finds the cause and repairs it."""

from __future__ import annotations

import json
import shutil
from contextlib import contextmanager

import pytest

from jobd.client import Client
from jobd.dev.free_port import free_port
from tests.integration.containers.builds import log_of, project, submit
from tests.integration.containers.conftest import ENGINE
from tests.integration.containers.engines import IMAGE, running_engine
from tests.integration.containers.kills import kill_node_and_supervisor
from tests.integration.containers.variants import variant
from tests.integration.faults.full_disk import fill, fill_to
from tests.integration.job_files.conftest import kept_files
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl

PULLED = "127.0.0.1:5000/pulled:1"


@pytest.fixture(scope="module")
def engine():
    with running_engine(ENGINE, disk_mib=200) as engine:
        yield engine


class Laptop:
    def __init__(self, cloud, address):
        self.cloud, self.address, self.jobctl = cloud, address, Jobctl(cloud.data)

    def says(self, *arguments, code=0):
        ran = self.jobctl(*arguments, code=code)
        return " ".join(ran.both.split())

    @property
    def pc(self):
        return next(e for e in self.cloud.call("GET", "/nodes")["items"] if e["name"] == "pc")

    def conditions(self):
        return {each["type"] for each in self.pc["conditions"]}

    def container(self, script, image=IMAGE, **more):
        command = ["sh", "-c", script]
        return self.cloud.submit(type="container", image=image, command=command, **more)

    def succeeds(self, job):
        ended = self.cloud.ended(job)
        assert ended["state"] == "succeeded", ended


@contextmanager
def machines(folder, data, engine):
    address = f"127.0.0.1:{free_port()}"
    with running(folder / "cloud", "--name=cloud", f"--cluster={address}") as cloud:
        token = cloud.call("POST", "/cluster/join-tokens", {})["token"]
        flags = "--name=pc", f"--join={address}", f"--join-token={token}"
        with running(data, *flags, environment=engine.environment) as pc:
            yield Laptop(cloud, address), pc
    shutil.rmtree(data)


@pytest.mark.thorough
def test_one_command_repairs_a_disk_that_a_volume_has_filled(engine, tmp_path):
    disk = engine.directory / "data"
    with machines(tmp_path, disk / "pc", engine) as (laptop, _):
        laptop.succeeds(laptop.container("touch /c/model", volumes=["hf:/c"]))
        user = laptop.container("echo up; sleep 600", volumes=["busy:/c"])
        until(lambda: "up" in json.dumps(laptop.cloud.logs(user)))
        volume = next(disk.glob("**/volumes/hf/**/model")).parent
        fill(volume).rename(volume / "model")
        until(lambda: "disk_full" in laptop.conditions())
        fill(volume)  # takes the half of the reserve that the node has released
        assert shutil.disk_usage(disk).free == 0

        waiting = laptop.container("true")
        assert "disk_full" in laptop.says("node", "list")
        assert "waiting for space on node pc: its disk has" in laptop.says("job", "why", waiting)
        assert "volume hf" in laptop.says("node", "disk", "pc")
        assert "would delete" in laptop.says("node", "prune", "pc", "--volume=hf", "--dry-run")
        assert laptop.cloud.job(waiting)["state"] == "pending"

        assert "deleted volume hf" in laptop.says("node", "prune", "pc", "--volume=hf")
        laptop.succeeds(waiting)
        until(lambda: not laptop.conditions())
        said = laptop.says("node", "prune", "pc", "--volume=busy", f"--image={IMAGE}", code=1)
        assert said.count(f"is in use by job {user}") == 2
        laptop.cloud.call("POST", f"/jobs/{user}/cancel")
        until(lambda: not engine.containers())


@pytest.mark.thorough
def test_an_engine_with_its_own_full_disk_stops_only_containers(engine, tmp_path):
    (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}\nLABEL only=pulled\n")
    engine.build(PULLED, tmp_path)
    engine.move_to_registry(PULLED)
    with machines(tmp_path, tmp_path / "pc", engine) as (laptop, _):
        binary = {"Content-Type": "application/octet-stream"}
        laptop.cloud.call("PUT", "/secrets/registry", b"jobd:secret", binary)

        def pull():
            laptop.succeeds(laptop.container("true", PULLED, registry_auth="secret/registry"))
            until(lambda: not engine.containers())

        pull()
        with Client(laptop.address, token=laptop.cloud.token) as client:
            assert [e.name for e in client.node_disk(laptop.pc["id"]).disks] == ["data", "engine"]
            assert [e.name for e in client.prune_node(laptop.pc["id"]).items] == [PULLED]
        assert PULLED not in engine.images()

        pull()
        filler = fill_to(engine.directory / "data", 98)
        until(lambda: laptop.conditions() == {"engine_disk_full", "disk_short"})
        until(lambda: PULLED not in engine.images())
        waiting = laptop.container("true")
        laptop.succeeds(laptop.cloud.submit(cmd="true", placement={"node": "pc"}))
        assert "its container engine's disk has" in laptop.says("job", "why", waiting)
        assert "so the node starts no containers" in laptop.says("node", "doctor", "pc", code=1)
        filler.unlink()
        laptop.succeeds(waiting)


@pytest.mark.thorough
def test_the_cache_of_builds_goes_before_any_log(engine, tmp_path):
    disk = engine.directory / "data"
    with machines(tmp_path, disk / "pc", engine) as (laptop, _):
        laptop.succeeds(laptop.container("touch /c/model", volumes=["models:/c"]))
        steps = "COPY . /app\nRUN head -c 30000000 /dev/urandom >/packages\nCMD echo trained"
        jobs = []
        for edit in "12":
            jobs.append(submit(laptop.cloud, project(tmp_path / "app", steps, {"edit": edit})))
            laptop.succeeds(jobs[-1])
        until(lambda: not engine.containers())
        assert laptop.says("node", "disk", "pc").count("cache build") == 1
        filler = fill_to(disk, 97)
        until(lambda: shutil.disk_usage(disk).free > 60_000_000)
        assert all("trained" in log_of(laptop.cloud, job) for job in jobs)
        assert any(disk.glob("**/volumes/models/**/model"))
        filler.unlink()


@pytest.mark.parametrize("flags", [("--cwd=/app",), variant(())])
def test_a_container_keeps_its_secrets_only_until_its_files_fit(engine, tmp_path, flags):
    disk, model = engine.directory / "data", bytes(40_000_000)
    project(tmp_path, f"WORKDIR /app\nCMD head -c {len(model)} /dev/zero >model")
    with running(disk / "alone", environment=engine.environment) as node:
        node.call("PUT", "/secrets/key", b"swordfish", {"Content-Type": "application/octet-stream"})
        filler = fill_to(disk, 60)  # the model fits once, and the disk doesn't get low
        job = node.ended(submit(node, tmp_path, "--checkpoint", "--secret=KEY=key", *flags))
        assert shutil.disk_usage(disk).free > 35_000_000, "a part of the model was copied"
        assert kept_files(node, job["id"])["model"] == model
        assert [notice["code"] for notice in job["notices"]] == ["secrets_in_container"]

        filler.unlink()
        kill_node_and_supervisor(node)  # or the next sweep would be in an hour
        until(lambda: all(name.endswith(".folder") for name in engine.containers()))
        assert kept_files(node, job["id"]) == {"model": model}
        node.call("DELETE", f"/jobs/{job['id']}")
        until(lambda: not engine.containers())
    shutil.rmtree(node.data)
