"""`node disk` shows the engine's data, and `node prune` deletes it only by name."""

import json
import subprocess

import pytest

from tests.integration.containers.engines import IMAGE
from tests.integration.node_process import until

WRITE = "head -c 2000000 /dev/urandom >"


def run(node, jobctl, verb, *flags):
    ran = jobctl("node", verb, node.call("GET", "/status")["node"], *flags, "-o", "json", code=0)
    return json.loads(ran.out)["items"]


@pytest.mark.thorough
def test_the_files_in_a_running_container_are_listed_with_its_job(node, jobctl):
    command = ["sh", "-c", f"{WRITE} /layer; {WRITE} out; echo written; sleep 600"]
    job = node.submit(type="container", image=IMAGE, command=command, artifacts=["out"])
    until(lambda: "written" in json.dumps(node.logs(job)))
    (item,) = (each for each in run(node, jobctl, "disk") if each["kind"] == "container")
    assert item["in_use_by"] == f"job {job}" and item["size_bytes"] >= 4_000_000
    node.call("POST", f"/jobs/{job}/cancel")


@pytest.mark.thorough
def test_a_kept_folder_is_measured_beside_the_other_data_of_the_engine(node, jobctl):
    command = ["sh", "-c", f"{WRITE} core; seq 5000 | xargs touch; exit 1"]  # slow to measure
    job = node.submit(type="container", image=IMAGE, command=command, artifacts=["out"])
    node.ended(job)
    for arguments in (["disk"], ["prune", f"--folder={job}"]):
        (item,) = (each for each in run(node, jobctl, *arguments) if each["name"] == job)
        assert item["size_bytes"] >= 2_000_000


def test_the_build_cache_is_deleted_only_by_name(engine, node, jobctl, tmp_path):
    def cached_bytes():
        items = run(node, jobctl, "disk")
        return sum(e["size_bytes"] for e in items if (e["kind"], e["name"]) == ("cache", "build"))

    (tmp_path / "data").write_bytes(bytes(2_000_000))
    (tmp_path / "Dockerfile").write_text("FROM scratch\nCOPY data /\n")
    build = ["/usr/bin/docker", "build", "--tag=built:1", tmp_path]
    subprocess.run(build, env=engine.client_environment | {"DOCKER_BUILDKIT": "1"}, check=True)
    run(node, jobctl, "prune")
    assert cached_bytes() >= 2_000_000
    run(node, jobctl, "prune", "--build-cache")
    assert cached_bytes() == 0 and "built:1" in engine.images()
